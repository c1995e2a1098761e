#include "coordinator/shell/loop.h"

#include <algorithm>
#include <utility>

#include "common/runtime/log.h"
#include "common/wire/codec.h"

namespace warpsmith {
namespace {

constexpr Duration kLongestWait = std::chrono::seconds(1);
// A deadline that is overdue by so much comes before messages that still wait.
constexpr Duration kLatestDeadline = std::chrono::seconds(1);
constexpr int kMessagesARound = 256;
constexpr size_t kBytesARound = 64 << 20;  // and the message that goes beyond

// Whether what was said is for the sender's role to say. Without keys all peers are of this
// machine.
bool MaySay(const std::optional<PeerIdentity>& sender, const ToCoordinator& message) {
  if (!sender) return true;
  if (std::holds_alternative<WorkerMessage>(message)) return sender->role == Role::kWorker;
  if (std::holds_alternative<LearnerMessage>(message)) return sender->role == Role::kLearner;
  if (std::holds_alternative<ClientCall>(message)) return MayActAs(sender->role, Role::kClient);
  return true;  // what nobody knows is dropped anyway
}

// What changes the work of others.
bool IsForOperators(const ClientRequest& request) {
  return std::holds_alternative<PauseRun>(request) ||
         std::holds_alternative<SetPriority>(request) ||
         std::holds_alternative<SetQuota>(request) || std::holds_alternative<DeleteRun>(request) ||
         std::holds_alternative<CancelSuite>(request) ||
         std::holds_alternative<RestartRun>(request) ||
         std::holds_alternative<DrainWorker>(request) ||
         std::holds_alternative<CordonWorker>(request);
}

}  // namespace

CoordinatorLoop::CoordinatorLoop(CoordinatorSettings settings, Snapshot snapshot,
                                 CoordinatorParts parts)
    : parts_(parts), core_(std::move(settings), std::move(snapshot), parts.clock.Now()) {}

void CoordinatorLoop::Run(const std::function<bool()>& stop) {
  while (!stop()) {
    const auto deadline = core_.NextDeadline();
    Duration wait = kLongestWait;
    if (deadline) wait = std::clamp(*deadline - parts_.clock.Now(), Duration{}, kLongestWait);
    taken_bytes_ = 0;
    bool more = TakeMessage(wait);
    for (int i = 1; more && i < kMessagesARound && taken_bytes_ < kBytesARound; ++i)
      more = TakeMessage(Duration{});
    TakeInbox();
    Step();
    strangers_.Look(parts_.clock.Now(), parts_.transport.counters());
    // After a long sleep of ours, what others said meanwhile comes before what they seem to owe.
    const TimePoint now = parts_.clock.Now();
    if (deadline && *deadline + (more ? kLatestDeadline : Duration{}) <= now) {
      events_.push_back(TimePassed{});
      Step();
    }
    if (parts_.metrics) parts_.metrics->Turned(now, core_);
  }
}

void CoordinatorLoop::TakeInbox() {
  for (CoordinatorInbox::Item& item : parts_.inbox.Take()) {
    std::visit(
        [&](auto& what) {
          if constexpr (std::is_same_v<std::decay_t<decltype(what)>, Event>) {
            events_.push_back(std::move(what));
          } else {
            Step();  // an answer never overtakes what was stored before it
            Do(what);
          }
        },
        item);
  }
}

bool CoordinatorLoop::TakeMessage(Duration wait) {
  auto envelope = parts_.transport.Receive(wait);
  if (!envelope) return false;
  taken_bytes_ += envelope->bytes.size();
  auto message = Decode<ToCoordinator>(envelope->bytes);
  if (!message) {
    ++corrupt_;
    const TimePoint now = parts_.clock.Now();
    if (corrupt_ == 1 || now - corrupt_logged_ >= std::chrono::seconds(1)) {
      LogWarn("message_dropped",
              {{"peer", envelope->peer}, {"why", message.error().message}, {"dropped", corrupt_}});
      corrupt_logged_ = now;
    }
    // It cannot read this, but its codec reads which version we speak, and tells its people.
    if (IsOfAnotherFormat(envelope->bytes))
      (void)Send(envelope->peer, CoordinatorToWorker(Refused{message.error().message}));
    return true;
  }
  std::string& peer = envelope->peer;
  if (!MaySay(envelope->sender, *message)) {
    LogWarn("message_refused", {{"peer", peer}, {"role", ToString(envelope->sender->role)}});
    return true;
  }
  if (auto* worker = std::get_if<WorkerMessage>(&*message)) {
    events_.emplace_back(WorkerSaid{WorkerId(std::move(peer)), std::move(*worker)});
  } else if (auto* learner = std::get_if<LearnerMessage>(&*message)) {
    events_.emplace_back(LearnerSaid{std::move(peer), std::move(*learner)});
  } else if (auto* client = std::get_if<ClientCall>(&*message)) {
    if (envelope->sender && envelope->sender->role != Role::kOperator &&
        IsForOperators(client->request)) {
      LogWarn("request_refused", {{"peer", peer}, {"role", ToString(envelope->sender->role)}});
      (void)Send(peer, ClientAnswer{client->id, RequestFailed{ToString(ErrorCode::kInvalidInput),
                                                              "only an operator may do this: name "
                                                              "an operator's key in "
                                                              "WARPSMITH_KEYS"}});
      return true;
    }
    events_.emplace_back(ClientAsked{ClientId(std::move(peer)), std::move(*client)});
  } else {
    LogWarn("message_unrecognized", {{"peer", peer}});
  }
  return true;
}

void CoordinatorLoop::Step() {
  if (events_.empty()) return;
  const TimePoint now = parts_.clock.Now();
  if (parts_.metrics)
    for (const Event& event : events_) parts_.metrics->See(now, event);
  for (Effect& effect : core_.Step(now, std::span(events_))) {
    if (parts_.metrics) parts_.metrics->See(now, effect);
    std::visit([&](auto& what) { Do(what); }, effect);
  }
  events_.clear();
}

void CoordinatorLoop::Do(SendWorker& effect) {
  (void)Send(effect.worker.value(), std::move(effect.message));
}

void CoordinatorLoop::Do(SendLearner& effect) {
  const Status sent = Send(effect.peer, std::move(effect.message));
  if (!sent && sent.error().code == ErrorCode::kUnavailable)
    parts_.inbox.Post(Event(LearnerGone{effect.peer}));
}

void CoordinatorLoop::Do(AnswerClient& effect) {
  const uint64_t id = effect.answer.id;
  const Status sent = Send(effect.client.value(), std::move(effect.answer));
  // Too large: who asks is not left waiting for an answer that never comes.
  if (!sent && sent.error().code == ErrorCode::kInvalidInput)
    (void)Send(
        effect.client.value(),
        ClientAnswer{id, RequestFailed{ToString(ErrorCode::kExhausted),
                                       "the answer is too large to send: " + sent.error().message +
                                           "; the coordinator's store.sqlite holds it"}});
}

Status CoordinatorLoop::Send(const std::string& peer, const FromCoordinator& message) {
  // A peer that is away misses it: whatever matters is asked for, or sent, again.
  const Status sent = parts_.transport.Send({peer, Encode(message)});
  if (!sent)
    Log(sent.error().code == ErrorCode::kUnavailable ? LogLevel::kDebug : LogLevel::kWarn,
        "send_failed", {{"peer", peer}, {"why", sent.error().message}});
  return sent;
}

void CoordinatorLoop::Do(LogLine& effect) { Log(effect); }

}  // namespace warpsmith
