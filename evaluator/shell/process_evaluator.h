// The real Evaluator: candidates are compiled in sandboxed compiler children and judged by an
// oracle child with its runner children, one lane a device. Used by the worker and by `warpsmith
// eval`.
//
// Threads: Submit and Devices from any thread; `done` is called on a compiler's or a lane's thread
// and must not block. Destruction ends every child process, and calls what is still waiting with
// Infrastructure(worker_lost).
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "devices/device/clock_lock.h"
#include "evaluator/evaluator.h"
#include "evaluator/shell/cores.h"
#include "evaluator/shell/resource_plan.h"

namespace warpsmith {

// Where the children's programs are; the defaults stand beside the running program.
struct ChildPrograms {
  std::filesystem::path compiler;  // warpsmith-compiler
  std::filesystem::path oracle;    // warpsmith-oracle
  std::filesystem::path runner;    // warpsmith-runner
  std::filesystem::path recorder;  // warpsmith-recorder

  static ChildPrograms Installed();
};

// What bounds a child; waiting is never charged to a candidate.
struct EvaluationLimits {
  Duration compile = std::chrono::seconds(12);
  int compiler_uses = 500;                      // requests before a compiler is replaced
  size_t cache_bytes = 256ull << 20;            // compiled candidates kept in memory
  uint64_t cache_file_bytes = 1ull << 30;       // and in cache_directory
  Duration record = std::chrono::seconds(20);   // Host code may take this long for one case.
  size_t recording_cache_bytes = 128ull << 20;  // This bounds the recordings kept in memory.
  size_t log_bytes = 64 << 10;                  // of compiler's and program's output in a record
  Duration oracle_start = std::chrono::seconds(90);
  Duration runner_start = std::chrono::seconds(30);
  Duration oracle_silence = std::chrono::seconds(180);  // outside stages; then it is hung
  int deaths_to_quarantine = 3;  // of oracles in a row, without an evaluation between
  Duration restart_backoff = std::chrono::milliseconds(100);  // doubles with each death
  Duration quarantine = std::chrono::seconds(60);
  Duration death = std::chrono::seconds(10);  // what SIGKILL may take; past it the device is held
};

struct ProcessEvaluatorOptions {
  std::string device = "auto";              // auto, cuda, host: auto takes every GPU, else the host
  int compilers = 0;                        // With 0, the cores decide (resource_plan.h).
  std::filesystem::path log_directory;      // children's stderr; empty: this process's stderr
  std::filesystem::path scratch_directory;  // compilers' private folders; empty: the system's
  std::filesystem::path cache_directory;    // what was compiled, for later and for others; or empty
  ChildPrograms programs = ChildPrograms::Installed();
  EvaluationLimits limits;
  std::filesystem::path baselines;  // compiled references (tools/baselines), or empty
  int baseline_builders = 0;        // packages that are built into `baselines` at once
  std::vector<int> reserved_gpus;   // Their indices are skipped, unless there is no other GPU.
  MakeClockLock clock_lock;         // for devices that have a UUID; none: clocks are observed
  bool allow_direct = false;  // Tasks may ask for direct execution, and have references in Python.
  // It is needed for TaskQuery::kGenerate. The generator is dropped when it is idle.
  std::function<GenerateKernel()> open_generator = {};
  // A worker sets this, to lower its children's limits until all of them fit its cgroup at once. A
  // command that evaluates its user's own candidates keeps the usual limits.
  bool fits_cgroup = false;
  // A trainer or a model server may run beside a worker. Its host device then takes one core, on
  // which load does not change the times.
  bool shares_machine = false;
  uint64_t memory_bytes = 0;  // If it is not 0, it replaces this share of the node's memory.
  NodeShare node_share = {};
  std::filesystem::path system_root = "/";  // This folder holds /dev, /proc and /sys.
};

// A worker writes this file into its `log` folder once its devices have started.
inline constexpr const char* kDevicesReadyFile = "devices-ready";

// Returns whether this machine has NVIDIA GPUs for this process, whether or not they are usable.
[[nodiscard]] bool HasGpus();

// Returns the indices below `count` that are not reserved, or all of them if that leaves none.
std::vector<int> UnreservedDevices(int count, const std::vector<int>& reserved);

class ProcessEvaluator : public Evaluator {
 public:
  using Options = ProcessEvaluatorOptions;

  // Waits until each lane's oracle is up. kMissing: no such device here, with the reason that its
  // oracle gave; kInvalidInput: an unknown device word.
  static Result<std::unique_ptr<ProcessEvaluator>> Start(Options options);
  ~ProcessEvaluator() override;

  std::vector<DeviceFacts> Devices() const override;
  void Submit(EvaluationOrder order, std::function<void(Evaluation)> done) override;
  void PrepareBaseline(SharedTask task, int device_index, const std::vector<std::string>& baselines,
                       bool holdout, const std::function<void(Status)>& done) override;

  // Has a candidate that is right compiled for a lane's device: Correct{}, or what stands in the
  // way. Blocks.
  Outcome TryCompiler(int device_index);

  // Returns why each GPU that is present could not be used.
  [[nodiscard]] const std::vector<std::string>& UnusableGpus() const;

  // Returns the numbers of compilers and recorders, and the children's memory limits.
  [[nodiscard]] const ResourcePlan& Resources() const;

  // Process ids of all children alive now, for tests and diagnosis.
  std::vector<int> ChildPids() const;

 private:
  struct Impl;
  explicit ProcessEvaluator(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace warpsmith
