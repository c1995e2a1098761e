// Performs the effects of evaluations (evaluator/core/evaluation_sequence.h) on the compilers, the
// recorders and a device slot. It owns the first two, and their caches. Thread-safe.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "evaluator/core/evaluation_sequence.h"
#include "evaluator/shell/case_recorder.h"
#include "evaluator/shell/compiler_pool.h"
#include "evaluator/shell/earlier_solutions.h"
#include "evaluator/shell/launcher_recorder.h"
#include "evaluator/shell/model_recorder.h"
#include "evaluator/shell/recorder_pool.h"

namespace warpsmith {

class BaselineBuilder;
class Lane;

class SequenceRunner {
 public:
  struct Job {
    EvaluationSequence sequence;
    std::function<void(EvaluationEnded)> done;  // It is called once, on any thread.
    Lane* lane = nullptr;  // An order that is `compile_only` needs neither of these two.
    BaselineBuilder* baselines = nullptr;
  };

  // `recorder` is the path of warpsmith-recorder.
  [[nodiscard]] static Result<std::unique_ptr<SequenceRunner>> Start(
      const CompilerPool::Options& options, const std::filesystem::path& recorder);
  ~SequenceRunner() { Stop(); }

  void Submit(Job job);

  // From now on, compiling and recording end with Infrastructure(worker_lost). The recorders of
  // prepared candidates still work.
  void Stop();

  CompilerPool& compilers() { return *compilers_; }

 private:
  // A job has one effect under way, so only one thread uses it at a time.
  using SharedJob = std::shared_ptr<Job>;

  SequenceRunner(const CompilerPool::Options& options, const std::filesystem::path& recorder);
  void Perform(const SharedJob& job, EvaluationSequence::Effect effect);
  template <typename... Deferred>
  void PerformOrDefer(const SharedJob& job, EvaluationSequence::Effect effect);

  // These two block on a recorder's process.
  ExtensionsCollected Collect(PrepareOrder order);
  PreparedCandidate Record(RecordHostCode step);
  void Compile(CompileOrder order, const std::function<void(CompileDone)>& done);

  const LauncherRecorder::Options launcher_options_;
  ModelRecorders models_;
  LruCache<std::string> extension_sources_;
  RecordingCache recordings_;
  EarlierSolutions earlier_;
  RecorderPool recorders_;
  std::mutex stop_mutex_;  // It orders Compile and the end of `compilers_`.
  std::unique_ptr<CompilerPool> compilers_;
};

}  // namespace warpsmith
