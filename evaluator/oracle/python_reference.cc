#include "evaluator/oracle/python_reference.h"

#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/net/frame_socket.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "common/suite/task_shapes.h"
#include "common/wire/known.h"
#include "evaluator/oracle/torch_cache.h"
#include "evaluator/oracle/torch_values.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"

namespace warpsmith {
namespace {

// The supervisor replaces a silent oracle sooner.
constexpr Duration kPythonReferenceLimit = std::chrono::minutes(10);
constexpr int kReferenceRunnerDescriptor = 3;

class PythonReference {
 public:
  PythonReference(OracleDevice& device, Subprocess runner, FrameSocket socket)
      : device_(device), runner_(std::move(runner)), socket_(std::move(socket)) {}

  Result<Values> Run(const Task& task, const Dims& dims, const Values& inputs, bool in_fp64) {
    auto results = LoadAndRun(task, dims, inputs, in_fp64);
    if (!results) Release();  // The process may have ended, and a new one needs the case again.
    return results;
  }

  void Release() {
    if (!module_.direct) return;
    module_ = {};
    (void)Ask(module_, {});
    for (Exchange& exchange : exchanges_)
      for (const OracleBuffer& buffer : std::exchange(exchange, {}).buffers)
        device_.Release(buffer);
    device_.RetireLent();  // They have held expected values, so no candidate may get them.
  }

  [[nodiscard]] double last_us() const { return last_us_; }

 private:
  // These buffers are shared with the process: the inputs, and then the outputs.
  struct Exchange {
    std::vector<OracleBuffer> buffers;
    Values views;
  };

  Result<Values> LoadAndRun(const Task& task, const Dims& dims, const Values& inputs,
                            bool in_fp64) {
    RETURN_IF_ERROR(Load(task, dims));
    const uint32_t set = in_fp64 ? 1 : 0;
    if (exchanges_.at(set).buffers.empty()) RETURN_IF_ERROR(Share(set));
    const Values& views = exchanges_.at(set).views;
    for (size_t i = 0; i < inputs.size(); ++i) CopyInto(views, i, inputs, i);
    RETURN_IF_ERROR(device_.Synchronize());
    ASSIGN_OR_RETURN(const Done done, Ask(RunPlan{.sets = {set}, .timed = !in_fp64}, {}));
    last_us_ = done.run_us.empty() ? 0 : done.run_us.front();
    std::vector<at::Tensor> results;
    for (size_t i = inputs.size(); i < views.size(); ++i)
      results.push_back(TensorOf(views, i).clone());
    return MakeValues(std::move(results));
  }

  Status Load(const Task& task, const Dims& dims) {
    if (!task.problem) return Fail(ErrorCode::kInvalidInput, "python_reference needs a problem");
    ASSIGN_OR_RETURN(const RecordRequest request, MakeRecordRequest(task, dims, device_.facts()));
    LoadModule module{.plan = {.precision = Precision::kFull, .direct_case = RequestLine(request)},
                      .direct = DirectProgram{.problem = *task.problem}};
    for (const AddressedBuffer& buffer : request.buffers)
      module.plan.buffers.push_back(buffer.spec);
    if (module == module_) return {};
    Release();
    module_ = std::move(module);
    RETURN_IF_ERROR(Ask(module_, {}));
    return {};
  }

  // Set 0 has the task's own types, and set 1 has fp64 in place of the floating-point ones.
  Status Share(uint32_t set) {
    Exchange& exchange = exchanges_.at(set);
    BindBuffers binding{.set = set};
    std::vector<TensorView> views;
    std::vector<int> fds;
    device_.RetireLent();  // A runner may still map what it had before.
    for (BufferSpec spec : module_.plan.buffers) {
      if (set == 1 && IsFloating(spec.dtype)) spec.dtype = Dtype::kFloat64;
      ASSIGN_OR_RETURN(
          const OracleBuffer buffer,
          AllocateBuffer(device_, BytesOf(spec), Access::kReadWrite, Placement::kAligned256));
      exchange.buffers.push_back(buffer);
      binding.buffers.push_back(buffer.handle);
      views.push_back(ViewOfBuffer(buffer.data, spec));
      if (buffer.fd >= 0) fds.push_back(buffer.fd);
    }
    exchange.views = ViewOf(views, device_.facts().kind, device_.facts().index);
    RETURN_IF_ERROR(Ask(binding, fds));
    return {};
  }

  Result<Done> Ask(const ToRunner& message, std::span<const int> fds) {
    RETURN_IF_ERROR(socket_.Send(Encode(message), fds, kPythonReferenceLimit));
    for (;;) {
      ASSIGN_OR_RETURN(const Frame frame, socket_.Receive(kPythonReferenceLimit));
      ASSIGN_OR_RETURN(FromRunner answer, DecodeKnown<FromRunner>(frame.bytes));
      if (auto* done = std::get_if<Done>(&answer)) return std::move(*done);
      if (const auto* failed = std::get_if<Failed>(&answer))
        return Fail(
            IsInfrastructure(failed->outcome) ? ErrorCode::kInternal : ErrorCode::kInvalidInput,
            "the reference failed: " + Describe(failed->outcome));
    }
  }

  OracleDevice& device_;
  Subprocess runner_;
  FrameSocket socket_;
  LoadModule module_;
  std::array<Exchange, 2> exchanges_;
  double last_us_ = 0;
};

// It is never destroyed, because the runner ends with this process.
PythonReference* python_reference = nullptr;

}  // namespace

Status EnablePythonReferences(OracleDevice& device) {
  ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
  ASSIGN_OR_RETURN(Subprocess runner,
                   Subprocess::Start({.argv = {ProgramDirectory() / "warpsmith-runner", "--direct",
                                               "--device", ToString(device.facts().kind), "--index",
                                               std::to_string(device.facts().index), "--fd",
                                               std::to_string(kReferenceRunnerDescriptor)},
                                      .fds = {{kReferenceRunnerDescriptor, ends.second.fd()}},
                                      .stdout_path = "/dev/null"}));
  python_reference =
      std::make_unique<PythonReference>(device, std::move(runner), std::move(ends.first)).release();
  return {};
}

Result<Values> RunPythonReference(const Task& task, const Dims& dims, const Values& inputs,
                                  bool in_fp64) {
  if (python_reference == nullptr)
    return Fail(ErrorCode::kInternal, "a reference in Python needs the setting `allow_direct`");
  return python_reference->Run(task, dims, inputs, in_fp64);
}

double LastPythonReferenceUs() { return python_reference ? python_reference->last_us() : 0; }

void ReleasePythonReference() {
  if (python_reference != nullptr) python_reference->Release();
}

}  // namespace warpsmith
