#include "coordinator/shell/port.h"

#include <algorithm>
#include <utility>

#include "common/model/messages/client_requests.h"
#include "common/model/messages/protocol.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"

namespace warpsmith {
namespace {

// So long a deadline waits for messages that came before it.
constexpr Duration kLatestDeadline = std::chrono::seconds(1);
constexpr int kMessagesARound = 256;
constexpr size_t kBytesARound = 16 << 20;  // and the message that goes beyond

// Whether what was said is for the sender's role to say. Without keys all peers are of this
// machine.
bool MaySay(const std::optional<PeerIdentity>& sender, const ToCoordinator& message) {
  if (!sender) return true;
  if (std::holds_alternative<WorkerMessage>(message)) return sender->role == Role::kWorker;
  if (std::holds_alternative<LearnerMessage>(message)) return sender->role == Role::kLearner;
  if (std::holds_alternative<ClientCall>(message) || std::holds_alternative<TenantCall>(message))
    return MayActAs(sender->role, Role::kClient);
  return true;  // what nobody knows is dropped anyway
}

// Null: it is no message.
const std::string* ReceiverOf(const Effect& effect) {
  if (const auto* send = std::get_if<SendWorker>(&effect)) return &send->worker.value();
  if (const auto* send = std::get_if<SendLearner>(&effect)) return &send->peer;
  if (const auto* send = std::get_if<AnswerClient>(&effect)) return &send->client.value();
  return nullptr;
}

}  // namespace

void CoordinatorPort::Send(Effects effects) {
  if (std::ranges::none_of(effects, ReceiverOf)) return;
  {
    const std::scoped_lock lock(mutex_);
    outbox_.push_back(std::move(effects));
  }
  transport_.Wake();
}

void CoordinatorPort::AskTime() {
  {
    const std::scoped_lock lock(mutex_);
    time_asked_ = true;
  }
  transport_.Wake();
}

void CoordinatorPort::Turn(Duration patience) {
  std::vector<Effects> given;
  {
    const std::scoped_lock lock(mutex_);
    given.swap(outbox_);
    if (std::exchange(time_asked_, false) && !time_owed_) time_owed_ = clock_.Now();
  }
  SendAll(given);

  if (time_owed_ || !round_.empty()) patience = {};
  bool drained = false;
  for (size_t messages = 0, bytes = 0; messages < kMessagesARound && bytes < kBytesARound;
       ++messages) {
    std::optional<Envelope> envelope = transport_.Receive(std::exchange(patience, {}));
    drained = !envelope;
    if (drained) break;
    bytes += envelope->bytes.size();
    Hear(*envelope);
  }
  const TimePoint now = clock_.Now();
  if (time_owed_ && (drained || now - *time_owed_ >= kLatestDeadline)) {
    time_owed_.reset();
    round_.emplace_back(TimePassed{});
  }
  if (!round_.empty()) inbox_.PostRound(round_);
  watch_.Look(now, transport_.counters());
}

// ---- out

void CoordinatorPort::SendAll(std::vector<Effects>& given) {
  std::vector<std::pair<std::string_view, Effect*>> messages;
  for (Effects& effects : given)
    for (Effect& effect : effects)
      if (const std::string* peer = ReceiverOf(effect)) messages.emplace_back(*peer, &effect);
  // What goes to one peer in a row takes one system call there and here.
  std::ranges::stable_sort(messages, {}, [](const auto& message) { return message.first; });
  for (const auto& [peer, effect] : messages)
    std::visit([&](auto& what) { Deliver(what); }, *effect);
}

void CoordinatorPort::Deliver(SendWorker& effect) {
  std::optional<GrantUnsent> grant;
  if (const auto* assign = std::get_if<AssignJob>(&effect.message))
    grant = {effect.worker, assign->job, assign->fence};
  const Status sent = Deliver(effect.worker.value(), std::move(effect.message));
  if (grant && !sent && sent.error().code == ErrorCode::kUnavailable)
    round_.emplace_back(*std::move(grant));
}

void CoordinatorPort::Deliver(SendLearner& effect) {
  const Status sent = Deliver(effect.peer, std::move(effect.message));
  if (!sent && sent.error().code == ErrorCode::kUnavailable)
    round_.emplace_back(LearnerGone{effect.peer});
}

void CoordinatorPort::Deliver(AnswerClient& effect) {
  const uint64_t id = effect.answer.id;
  const Status sent = Deliver(effect.client.value(), std::move(effect.answer));
  // Too large: who asks is not left waiting for an answer that never comes.
  if (!sent && sent.error().code == ErrorCode::kInvalidInput)
    (void)Deliver(
        effect.client.value(),
        ClientAnswer{id, RequestFailed{ToString(ErrorCode::kExhausted),
                                       "the answer is too large to send: " + sent.error().message +
                                           "; the coordinator's store holds it"}});
}

Status CoordinatorPort::Deliver(const std::string& peer, const FromCoordinator& message) {
  // A peer that is away misses it: whatever matters is asked for, or sent, again.
  const Status sent = transport_.Send({peer, Encode(message)});
  if (!sent)
    Log(sent.error().code == ErrorCode::kUnavailable ? LogLevel::kDebug : LogLevel::kWarn,
        "send_failed", {{"peer", peer}, {"why", sent.error().message}});
  return sent;
}

// ---- in

void CoordinatorPort::Hear(Envelope& envelope) {
  auto message = Decode<ToCoordinator>(envelope.bytes);
  if (!message) return Drop(envelope, message.error());
  std::string& peer = envelope.peer;
  if (!MaySay(envelope.sender, *message))
    return LogWarn("message_refused", {{"peer", peer}, {"role", ToString(envelope.sender->role)}});
  if (auto* worker = std::get_if<WorkerMessage>(&*message)) {
    round_.emplace_back(WorkerSaid{WorkerId(std::move(peer)), std::move(*worker)});
  } else if (auto* learner = std::get_if<LearnerMessage>(&*message)) {
    round_.emplace_back(LearnerSaid{std::move(peer), std::move(*learner)});
  } else if (auto* call = std::get_if<ClientCall>(&*message)) {
    Hear({ClientId(std::move(peer)), std::move(*call)}, envelope.sender);
  } else if (auto* bound = std::get_if<TenantCall>(&*message)) {
    Hear({ClientId(std::move(peer)), std::move(bound->call), std::move(bound->tenant)},
         envelope.sender);
  } else {
    LogWarn("message_unrecognized", {{"peer", peer}});
  }
}

void CoordinatorPort::Hear(ClientAsked asked, const std::optional<PeerIdentity>& sender) {
  // A gateway's HTTP clients retry after kUnavailable, so they outlast an upgrade.
  const bool is_gateway = !asked.call.author.empty();
  if (const Status same = CheckProtocol("coordinator", is_gateway ? "gateway" : "client",
                                        asked.call.protocol_version);
      !same) {
    const ErrorCode code = is_gateway ? ErrorCode::kUnavailable : same.error().code;
    (void)Deliver(asked.client.value(),
                  ClientAnswer{asked.call.id, RequestFailed{ToString(code), same.error().message}});
    return;
  }
  const auto refuse = [&](const std::string& why) {
    const std::string& peer = asked.client.value();
    LogWarn("request_refused", {{"peer", peer}, {"role", ToString(sender->role)}});
    (void)Deliver(
        peer, ClientAnswer{asked.call.id, RequestFailed{ToString(ErrorCode::kInvalidInput), why}});
  };
  if (sender) {
    if (sender->role != Role::kOperator && IsForOperators(asked.call.request))
      return refuse("only an operator may do this: name an operator's key in WARPSMITH_KEYS");
    if (asked.tenant.empty()) asked.tenant = sender->tenant;
    if (!sender->tenant.empty() && asked.tenant != sender->tenant)
      return refuse("the key " + sender->name + " is bound to another tenant than the token");
    asked.key = sender->name;
    if (sender->role != Role::kOperator) asked.call.as_submitter = true;
  }
  round_.emplace_back(std::move(asked));
}

void CoordinatorPort::Drop(const Envelope& envelope, const Error& error) {
  const TimePoint now = clock_.Now();
  if (++corrupt_ == 1 || now - corrupt_logged_ >= std::chrono::seconds(1)) {
    LogWarn("message_dropped",
            {{"peer", envelope.peer}, {"why", error.message}, {"dropped", corrupt_.load()}});
    corrupt_logged_ = now;
  }
  // It cannot read this, but its codec reads which version we speak, and tells its people.
  if (IsOfAnotherFormat(envelope.bytes))
    (void)Deliver(envelope.peer, CoordinatorToWorker(Refused{error.message}));
}

}  // namespace warpsmith
