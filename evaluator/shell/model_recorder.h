// Records Python candidates in two phases. ExtensionSources executes a solution to learn what
// it passes to `load_inline`. The caller compiles that text with the form `modelNew`, and the
// recorder from Open then traces `forward` for each case. Every call runs in a fresh sandboxed
// process.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "common/base/clock.h"
#include "common/model/tasks/task.h"
#include "evaluator/core/evaluation_steps.h"
#include "evaluator/shell/fork_server.h"
#include "evaluator/shell/recorder.h"
#include "schema/plan.h"

namespace warpsmith {

// Thread-safe. Construction starts no process.
class ModelRecorders {
 public:
  struct Options {
    std::filesystem::path log_directory;
    std::vector<int> cores;
    Duration limit{};  // It bounds the solution's code in each process.
  };

  explicit ModelRecorders(const Options& options)
      : limit_(options.limit), server_({options.log_directory, options.cores}) {}

  // Returns the extensions' sources as file sections, or an empty string if there is none. A
  // solution may load them as late as in `forward`, which runs at the sizes of `first_case`. The
  // outcome is Rejected if a ModelNew's task has no problem, and CompileError if the file raises an
  // exception.
  [[nodiscard]] std::variant<std::string, Outcome> ExtensionSources(
      const Task& task, const std::string& solution, const RecordRequest& first_case);

  // The recorder must not outlive this object.
  [[nodiscard]] std::unique_ptr<Recorder> Open(SharedTask task, std::string solution,
                                               std::shared_ptr<const CompiledCandidate> compiled);

 private:
  class ModelRecorder;

  // Returns the process's line. `library` is null in the first phase.
  std::variant<std::string, Outcome> Run(const Task& task, const std::string& solution,
                                         const RecordRequest& request, const std::string* library);

  const Duration limit_;
  ForkServer server_;
};

}  // namespace warpsmith
