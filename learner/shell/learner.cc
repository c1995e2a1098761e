#include "learner/shell/learner.h"

#include "common/model/messages/protocol.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "learner/shell/run_reporter.h"

namespace warpsmith {

Learner::Learner(LearnerOptions options, Transport& transport, const Clock& clock,
                 WeightsTable& weights, MakeQueue make_queue, MakeTrainer make_trainer,
                 Executor executor, Executor ask_queue)
    : options_(std::move(options)),
      transport_(transport),
      clock_(clock),
      weights_(weights),
      make_queue_(std::move(make_queue)),
      make_trainer_(std::move(make_trainer)),
      executor_(std::move(executor)),
      queue_(transport, clock, std::move(ask_queue), options_.read_limit),
      found_(options_.directory),
      link_(options_, transport, clock),
      driver_(options_, transport, clock, weights, link_, executor_) {}

Status Learner::Turn(Duration wait) {
  if (auto envelope = transport_.Receive(busy_ ? Duration{} : wait)) {
    auto message = Decode<FromCoordinator>(envelope->bytes);
    auto* to_learner = message ? std::get_if<CoordinatorToLearner>(&*message) : nullptr;
    if (to_learner) {
      RETURN_IF_ERROR(Handle(std::move(*to_learner)));
    } else {
      LogWarn("message_refused",
              {{"why", message ? "not for a learner" : message.error().message}});
    }
  }
  busy_ = driver_.TakeFinished(runs_);
  busy_ |= queue_.Poll(runs_);
  if (options_.transfers != nullptr)
    while (auto reply = options_.transfers->NextReply()) link_.Say(*std::move(reply));
  weights_.Sweep();
  for (auto& [id, run] : runs_) driver_.Advance(*run);
  SayWhatIsDue();
  if (options_.metrics)
    options_.metrics->Turned(clock_.Now(), link_.registered(), queue_.problem(), runs_);
  return driver_.fatal();
}

void Learner::SaveBeforeStopping() {
  for (const auto& [id, run] : runs_)
    executor_([trainer = run->trainer] { trainer->SaveLastSteps(); });
}

Status Learner::Handle(CoordinatorToLearner message) {
  const auto handle = [&](auto& m) -> Status {
    if constexpr (std::is_void_v<decltype(On(std::move(m)))>)
      On(std::move(m));
    else
      return On(std::move(m));
    return {};
  };
  return std::visit(handle, message);
}

Status Learner::On(const Refused& message) {
  return Fail(ErrorCode::kInvalidInput, DescribeRefusal("learner", message));
}

void Learner::On(const Unknown&) { link_.RegisterAgain(); }

void Learner::On(const Unrecognized& message) {
  LogWarn("message_unrecognized", {{"number", message.number}});
}

void Learner::On(RelayedRequest message) {
  if (options_.transfers != nullptr) options_.transfers->Submit(std::move(message));
}

void Learner::On(const HeartbeatReply&) {}

void Learner::On(const ClusterFacts& /*message*/) {}

Status Learner::On(const WelcomeLearner& message) {
  const std::optional<WelcomeLearner> last = link_.welcome();
  RETURN_IF_ERROR(link_.OnWelcome(message));
  // A coordinator that lost its store: whatever we hold goes on under the new number.
  if (last && last->incarnation != message.incarnation) runs_.clear();
  if (!queue_.has_queue() || !last || last->redis != message.redis) {
    ASSIGN_OR_RETURN(auto queue, make_queue_(message.redis));
    queue_.Use(std::move(queue));
  }
  for (auto& [id, run] : runs_) {  // it may know nothing of what was said before
    run->next_announcement = {};
    run->next_taken = {};
    run->next_refusal = {};
    run->next_validation_request = {};
    for (auto& [version, report] : run->reports) report.next = {};
  }
  return {};
}

Status Learner::On(const TrainRun& message) {
  if (!link_.welcome()) return {};
  auto known = runs_.find(message.run);
  if (known != runs_.end()) {
    Run& run = *known->second;
    if (run.order.spec == message.spec && run.order.stream == message.stream) {
      run.next_announcement = {};  // it did not hear us
      return {};
    }
    LogWarn("run_opened_again", {{"run", message.run}});
  }
  RETURN_IF_ERROR(found_.Admit(message.run, link_.welcome()->incarnation));
  auto run = std::make_unique<Run>();
  run->order = message;
  run->number = next_order_++;
  run->gate = ValidationGate(message.spec);
  run->trainer =
      std::make_shared<RunTrainer>(message, link_.welcome()->incarnation,
                                   found_.FolderOf(message.run), options_.keep, make_trainer_);
  Run& added = *(runs_[message.run] = std::move(run));
  added.task_fetch.emplace(message, options_.repeat);
  driver_.Advance(added);
  return {};
}

void Learner::On(const CloseRun& message) {
  const auto run = runs_.find(message.run);
  if (run == runs_.end()) return;  // TrainRun comes first, and both come again
  run->second->end_seq = message.end_seq;
  if (run->second->intake) run->second->intake->Close(message.end_seq);
}

void Learner::On(OpenGroups message) {
  const auto run = runs_.find(message.run);
  if (run != runs_.end() && run->second->intake)
    run->second->intake->SetOpenGroups(std::move(message));
}

void Learner::On(const AckCheckpoint& message) {
  const auto run = runs_.find(message.run);
  if (run == runs_.end()) return;
  if (run->second->reports.erase(message.version) > 0)
    run->second->trainer->folder().Acknowledged(message.version);
}

void Learner::On(const RetryStep& message) {
  const auto run = runs_.find(message.run);
  if (run != runs_.end()) driver_.RetryStep(*run->second, message.failure);
}

void Learner::On(const ForgetRun& message) {
  weights_.Drop(message.run);
  const auto known = runs_.find(message.run);
  if (known == runs_.end()) {
    found_.Forget(message.run);
    return;
  }
  LogInfo("run_forgotten", {{"run", message.run}});
  // After what is under way: the executor keeps the order.
  executor_([trainer = known->second->trainer] {
    if (auto status = trainer->Finish(); !status)
      LogWarn("finish_not_marked", {{"why", status.error().message}});
  });
  runs_.erase(known);
}

void Learner::On(StepsPage message) {
  const auto run = runs_.find(message.id.run);
  if (run == runs_.end() || !run->second->fetch) return;
  run->second->fetch->Take(std::move(message));
}

void Learner::On(TaskPacksPage message) {
  const auto run = runs_.find(message.run);
  if (run != runs_.end() && run->second->task_fetch)
    run->second->task_fetch->Take(std::move(message));
}

void Learner::On(const WeightsValidated& message) {
  const auto found = runs_.find(message.run);
  if (found == runs_.end()) return;
  Run& run = *found->second;
  const auto request = run.ValidationRequest();
  if (!request || message.version != request->version) return;
  run.verdict = message;
  if (run.state == Run::State::kUnkept) run.state = Run::State::kReady;
}

void Learner::SayWhatIsDue() {
  link_.SendDue(found_.states(), runs_);
  if (!link_.registered()) return;
  const RunReporter reporter{
      .send = [this](const LearnerMessage& message) { return link_.Say(message); },
      .welcome = *link_.welcome(),
      .queue_problem = queue_.problem(),
      .now = clock_.Now(),
      .repeat = options_.repeat};
  for (auto& [id, run] : runs_) reporter.SendDue(*run);
}

}  // namespace warpsmith
