#include "evaluator/oracle/oracle_server.h"

#include <utility>

#include "common/wire/known.h"
#include "devices/device/runner_device.h"
#include "evaluator/oracle/evaluate.h"
#include "evaluator/oracle/python_reference.h"
#include "evaluator/oracle/torch_cache.h"

namespace warpsmith {
namespace {

constexpr Duration kForever = std::chrono::hours(24 * 365);
constexpr Duration kSendTimeout = std::chrono::seconds(60);

}  // namespace

Status OracleServer::Tell(const FromOracle& message) {
  return supervisor_.Send(Encode(message), {}, kSendTimeout);
}

Status OracleServer::TakeIn(Duration timeout) {
  ASSIGN_OR_RETURN(Frame frame, supervisor_.Receive(timeout));
  ASSIGN_OR_RETURN(ToOracle message, DecodeKnown<ToOracle>(frame.bytes));
  if (auto* given = std::get_if<GiveTask>(&message)) {
    tasks_[given->number] = std::move(given->task);
    return {};
  }
  if (auto* request = std::get_if<EvaluateRequest>(&message)) {
    if (request->task_number > 0) {
      const auto known = tasks_.find(request->task_number);
      if (known == tasks_.end())
        return Fail(ErrorCode::kCorrupt, "a task is given before it is named");
      request->task = known->second;
    }
    requests_.push_back(std::move(*request));
    return {};
  }
  if (auto* recorded = std::get_if<RecordedCase>(&message)) {
    recorded_ = std::move(*recorded);
    return {};
  }
  if (frame.fds.size() != 1)
    return Fail(ErrorCode::kCorrupt, "a runner is attached by exactly one descriptor");
  const auto& attached = std::get<RunnerAttached>(message);
  spare_ = AttachedRunner{.id = attached.runner,
                          .socket = FrameSocket(std::move(frame.fds[0])),
                          .library = attached.library,
                          .direct = attached.direct};
  return {};
}

Result<AttachedRunner> OracleServer::NextRunner() {
  while (!spare_) RETURN_IF_ERROR(TakeIn(kForever));
  AttachedRunner runner = std::move(*spare_);
  spare_.reset();
  runner.socket.StayAwake(AwakeFor(device_.facts().kind));
  return runner;
}

Result<RecordedCase> OracleServer::AskSupervisorToRecord(const RecordRequest& request) {
  recorded_.reset();
  RETURN_IF_ERROR(Tell(request));
  while (!recorded_) RETURN_IF_ERROR(TakeIn(kForever));
  return *std::exchange(recorded_, std::nullopt);
}

Status OracleServer::Serve() {
  const auto tell = [this](const FromOracle& message) {
    if (std::holds_alternative<DiscardRunner>(message)) device_.RetireLent();
    return Tell(message);
  };
  RunnerLink link(
      tell, [this] { return NextRunner(); }, options_);
  const AskForRecording ask = [this](const RecordRequest& request) {
    return AskSupervisorToRecord(request);
  };
  Judge judge(device_, link, baselines_, ask, preparation_, timing_attempts_);
  OracleReady ready{device_.facts()};
  ready.device.evaluator = release_;
  Status state = Tell(ready);
  while (state) {
    if (requests_.empty()) {
      state = TakeIn(kForever);
      continue;
    }
    const EvaluateRequest request = std::move(requests_.front());
    requests_.pop_front();
    const EvaluateReply reply = judge.Evaluate(request);
    // The reply ends this evaluation's turn on the device, so the memory is returned first.
    ReleasePythonReference();
    TrimTorchCache(device_.facts());
    state = Tell(reply);
  }
  if (state.error().code == ErrorCode::kUnavailable) return {};
  return state;
}

}  // namespace warpsmith
