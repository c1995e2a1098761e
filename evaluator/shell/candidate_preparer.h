// Does everything that an evaluation needs before it takes a device slot: it determines the
// candidate's form, compiles it, and records its host code. It needs no device. Thread-safe.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/model/tasks/task.h"
#include "evaluator/shell/case_recorder.h"
#include "evaluator/shell/compiler_pool.h"
#include "evaluator/shell/earlier_solutions.h"
#include "evaluator/shell/launcher_recorder.h"
#include "evaluator/shell/model_recorder.h"
#include "evaluator/shell/recorder_pool.h"

namespace warpsmith {

struct PrepareOrder {
  std::string text;
  SharedTask task;
  DeviceFacts device;
  std::vector<size_t> cases;     // These are indices of the listed cases to record.
  std::optional<uint64_t> seed;  // With the evaluation's seed, its unlisted case is recorded too.
  bool fresh = false;            // A confirmation never reads a cache.
  bool without_tf32 = false;  // Triton kernels multiply at full precision, whatever they ask for.
  bool direct = false;        // A Python candidate is neither compiled nor recorded.
  bool counts_work = false;   // This is as in CompileRequest.
};

struct PreparedCandidate {
  CandidateForm form = CandidateForm::kPlan;
  SharedCompileResult result;
  double ms = 0;  // This is the time of compiling and recording.
  PrerecordedCases recorded;
  // If set, it replaces the order's task. It has the host cases that the host code accepts.
  SharedTask resized_task;
  // It records further cases, and must not be used after the preparer's destruction. It is null for
  // a written plan.
  std::shared_ptr<CaseRecorder> recorder;
};

class CandidatePreparer {
 public:
  using Done = std::function<void(PreparedCandidate)>;

  // `recorder` is the path of warpsmith-recorder.
  [[nodiscard]] static Result<std::unique_ptr<CandidatePreparer>> Start(
      const CompilerPool::Options& options, const std::filesystem::path& recorder);
  ~CandidatePreparer() { Stop(); }

  // Calls `done` once, on any thread.
  void Submit(PrepareOrder order, Done done);

  // Ends the orders that are waiting with Infrastructure(worker_lost). A later order must be a
  // Python form, and ends likewise. The recorders of prepared candidates still work.
  void Stop();

  CompilerPool& compilers() { return *compilers_; }

 private:
  struct Job;

  CandidatePreparer(const CompilerPool::Options& options, const std::filesystem::path& recorder);
  // Runs a ModelNew to collect the sources of its extensions.
  std::variant<std::string, Outcome> ExtensionSources(const PrepareOrder& order);
  void CompileExtensions(const std::shared_ptr<Job>& job);
  // Compiles only the device code, and takes the host code from the job's earlier solution.
  void CompileEdit(const std::shared_ptr<Job>& job);
  void Compile(const std::shared_ptr<Job>& job, std::string text);
  void Record(Job& job);
  void RecordAcceptedSizes(Job& job);
  void CheckOwnSizes(Job& job);
  // A recorder may call this after Stop.
  void CompileUnlessStopped(CompileOrder order, const std::function<void(CompileDone)>& done);

  const LauncherRecorder::Options launcher_options_;
  ModelRecorders models_;
  LruCache<std::string> extension_sources_;
  RecordingCache recordings_;
  EarlierSolutions earlier_;
  RecorderPool recorders_;
  std::mutex stop_mutex_;  // It orders CompileUnlessStopped and the end of `compilers_`.
  std::unique_ptr<CompilerPool> compilers_;
};

}  // namespace warpsmith
