// Records a plain launcher. Each case runs the candidate's host program in a new process, which
// warpsmith-recorder has put into the launcher sandbox.
#pragma once

#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "evaluator/shell/recorder.h"
#include "schema/plan.h"

namespace warpsmith {

class LauncherRecorder : public Recorder {
 public:
  struct Options {
    std::filesystem::path program;  // This is the path of warpsmith-recorder.
    std::vector<int> cores;         // If it is empty, the process inherits its affinity.
    Duration limit{};               // This is the wall-clock limit. The CPU limit is half of it.
  };

  LauncherRecorder(Options options, std::shared_ptr<const CompiledCandidate> compiled)
      : options_(std::move(options)), compiled_(std::move(compiled)) {}

  RecordResult Record(const RecordRequest& request) override;

 private:
  const Options options_;
  const std::shared_ptr<const CompiledCandidate> compiled_;
};

}  // namespace warpsmith
