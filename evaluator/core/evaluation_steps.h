// The work that an evaluation asks of compilers, recorders and device slots, and their answers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/model/tasks/task.h"
#include "schema/child.h"

namespace warpsmith {

class CaseRecorder;  // The core only passes it from a recorder's answer to a device slot.

constexpr const char* kModelNeedsProblem =
    "this task was not imported from a KernelBench problem, so it takes no ModelNew: write a "
    "launcher, a launch plan or a Python function `solve`, or import the problem with "
    "`warpsmith import kernelbench`";

using SharedCompileResult = std::variant<std::shared_ptr<const CompiledCandidate>, Outcome>;

struct CompileOrder {
  std::string text;
  DeviceKind device_kind = DeviceKind::kHost;
  std::string architecture;
  std::string toolkit;                        // with its version: part of the cache's key
  bool fresh = false;                         // never from the cache: a confirmation
  CandidateForm form = CandidateForm::kPlan;  // With kModelNew, the text holds extensions.
  std::optional<TritonKernel> triton;         // If set, it is compiled in place of the text.
  std::string launched_kernels = {};          // This is as in CompileRequest.
  bool counts_work = false;                   // This is too.
};

struct CompileDone {
  SharedCompileResult result;
  double ms = 0;          // 0: it was in the cache
  double charged_ms = 0;  // This leaves out the compiler's waits for the machine.
};

struct SolutionSources {
  std::string python;
  std::string extensions;  // This is what the Python passes to `load_inline`.
};

// These recordings accompany an evaluation to its device slot.
struct PrerecordedCases {
  std::vector<RecordedCase> cases;
  std::optional<Outcome> failure;      // This is the outcome of the first listed case that failed.
  std::vector<std::string> operators;  // These are the timed ATen operators of all listed cases.
  std::string output;                  // This is the first output that the host code printed.
  std::vector<KernelInfo> triton_kernels;  // Each name appears once, as in its last listed case.
  std::vector<Dims> without_kernel;        // These listed cases launch no kernel.
  std::vector<Dtype> triton_types;         // Triton kernels have values of these narrow types.
  bool uses_tf32 = false;                  // A Triton kernel multiplies float32 matrices in TF32.
  bool library_steps = false;  // A listed case has a library step, which may be a setup step.
};

// The inputs of running a candidate's host code.
struct PrepareOrder {
  std::string text;
  SharedTask task;
  DeviceFacts device;
  std::vector<size_t> cases;     // These are indices of the listed cases to record.
  std::optional<uint64_t> seed;  // With the evaluation's seed, its unlisted case is recorded too.
  bool fresh = false;            // A confirmation never reads a cache.
  bool without_tf32 = false;  // Triton kernels multiply at full precision, whatever they ask for.
};

struct PreparedCandidate {
  CandidateForm form = CandidateForm::kPlan;
  SharedCompileResult result;
  double ms = 0;  // This is the time of compiling and recording.
  PrerecordedCases recorded;
  // If set, it replaces the order's task. It has the host cases that the host code accepts.
  SharedTask resized_task;
  // It records further cases, and must not outlive the SequenceRunner. A written plan has none.
  std::shared_ptr<CaseRecorder> recorder;
};

// Runs a Python solution to collect the sources of its extensions.
struct CollectExtensions {
  PrepareOrder order;
};
struct ExtensionsCollected {
  std::variant<std::string, Outcome> sources;
  std::optional<SolutionSources> earlier;  // This solution differs only in its device code.
  std::string triton;                      // This is Triton's version, if the solution uses it.
  double ms = 0;
};

// Records the order's cases. The answer is `prepared`, completed.
struct RecordHostCode {
  PrepareOrder order;
  PreparedCandidate prepared;
  SolutionSources host;     // This host code runs.
  bool is_earlier = false;  // `host` is an earlier solution, which stands for the candidate.
};

struct BuildBaselines {
  SharedTask task;
  DeviceFacts device;
  std::vector<std::string> baselines;
  bool holdout = false;
};
struct BaselinesBuilt {};

struct LaneOrder {
  SharedTask task;
  std::shared_ptr<const CompiledCandidate> compiled;
  Depth depth = Depth::kScreen;
  uint64_t seed = 0;
  std::optional<Trial> failed_on;
  bool profile = false;
  std::vector<int64_t> look;
  std::vector<std::string> baselines;
  bool holdout = false;
  ExtraFigures extra;
  uint32_t only_case = 0;
  bool baselines_only = false;
  bool prepare_only = false;
  bool is_second_try = false;
  bool library_steps = false;  // The candidate needs a runner with PyTorch.
  std::vector<RecordedCase> recorded;
  std::shared_ptr<CaseRecorder> recorder;  // The lane's thread records further cases with it.
  // Once, on the lane's thread; must not block. With the GPU's state where its clock was locked.
  std::function<void(EvaluateReply, std::optional<GpuState>)> done;
};

struct DeviceReplied {
  EvaluateReply reply;
  std::optional<GpuState> gpu;
};

struct EvaluationEnded {
  Evaluation record;
  PreparedCandidate prepared;  // Only an order that is `compile_only` has it.
};

}  // namespace warpsmith
