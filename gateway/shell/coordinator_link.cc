#include "gateway/shell/coordinator_link.h"

#include <utility>

#include "common/client/client.h"
#include "common/model/messages/protocol.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

constexpr Duration kRepeat = std::chrono::seconds(2);         // of a question without an answer
constexpr Duration kConnect = std::chrono::milliseconds(50);  // between tries while not connected
constexpr Duration kLook = std::chrono::milliseconds(50);     // for what is to be said again

}  // namespace

GatewayLink::GatewayLink(std::unique_ptr<Transport> transport, std::string address)
    : transport_(std::move(transport)),
      address_(std::move(address)),
      thread_([this](std::stop_token stop) { Run(stop); }) {}

GatewayLink::~GatewayLink() {
  thread_.request_stop();
  transport_->Wake();
  thread_.join();
}

void GatewayLink::Ask(const Visitor& author, std::vector<ClientRequest> questions, Duration limit,
                      std::function<void(Answers)> done) {
  {
    const std::scoped_lock lock(mutex_);
    asked_.push_back({author, std::move(questions), limit, std::move(done)});
  }
  transport_->Wake();
}

void GatewayLink::Run(std::stop_token stop) {
  TimePoint next_look = std::chrono::steady_clock::now();
  while (!stop.stop_requested()) {
    std::vector<Asked> asked;
    {
      const std::scoped_lock lock(mutex_);
      asked.swap(asked_);
    }
    for (Asked& talk : asked) Begin(std::move(talk));
    const TimePoint now = std::chrono::steady_clock::now();
    if (now >= next_look) {
      LookThrough(now);
      next_look = now + kLook;
    }
    const Duration idle = open_.empty() ? std::chrono::seconds(1) : next_look - now;
    if (const auto envelope = transport_->Receive(idle)) Hear(envelope->bytes);
  }
}

void GatewayLink::Begin(Asked asked) {
  const TimePoint now = std::chrono::steady_clock::now();
  const auto talk = std::make_shared<Talk>();
  talk->done = std::move(asked.done);
  talk->missing = asked.questions.size();
  talk->answers.resize(asked.questions.size());
  if (talk->missing == 0) return talk->done({});
  for (size_t i = 0; i < asked.questions.size(); ++i) {
    const uint64_t id = next_id_++;
    ClientCall call{id, std::move(asked.questions[i]), asked.author.name,
                    asked.author.access < AccessLevel::kOperator};
    const std::string& tenant = asked.author.tenant;
    Question question{
        .bytes = Encode(tenant.empty() ? ToCoordinator(std::move(call))
                                       : ToCoordinator(TenantCall{tenant, std::move(call)})),
        .talk = talk,
        .place = i,
        .deadline = now + asked.limit};
    Send(open_.emplace(id, std::move(question)).first->second, now);
  }
}

// A message that is refused for its length is answered by the next look through all.
void GatewayLink::Send(Question& question, TimePoint now) {
  const Status sent = transport_->Send({.peer = "", .bytes = question.bytes});
  question.send_at = now + (sent ? kRepeat : kConnect);
  if (sent || sent.error().code == ErrorCode::kUnavailable) return;
  Answer(question, tl::unexpected(sent.error()));
  question.talk = nullptr;
}

void GatewayLink::LookThrough(TimePoint now) {
  for (auto entry = open_.begin(); entry != open_.end();) {
    Question& question = entry->second;
    if (question.talk && now >= question.deadline) {
      Answer(question,
             Fail(ErrorCode::kUnavailable, "no answer from the coordinator at " + address_ +
                                               ": check that it is running, and that this gateway "
                                               "has a key if it requires one"));
      question.talk = nullptr;
    }
    if (question.talk && now >= question.send_at) Send(question, now);
    entry = question.talk ? std::next(entry) : open_.erase(entry);
  }
}

void GatewayLink::Hear(const std::string& bytes) {
  auto message = Decode<FromCoordinator>(bytes);
  auto* answer = message ? std::get_if<ClientAnswer>(&*message) : nullptr;
  if (answer == nullptr) {
    LogWarn("message_dropped",
            {{"why", message ? "no answer to a client" : message.error().message}});
    return;
  }
  const auto found = open_.find(answer->id);
  if (found == open_.end()) return;  // it was repeated
  const Question question = std::move(found->second);
  open_.erase(found);
  if (!question.talk) return;
  // HTTP clients retry an unavailable gateway, so they outlast an upgrade.
  if (const Status same = CheckProtocol("gateway", "coordinator", answer->protocol_version); !same)
    Answer(question, Fail(ErrorCode::kUnavailable, same.error().message));
  else if (const auto* failed = std::get_if<RequestFailed>(&answer->reply))
    Answer(question, tl::unexpected(ErrorOf(*failed)));
  else
    Answer(question, std::move(answer->reply));
}

void GatewayLink::Answer(const Question& question, Result<ClientReply> answer) {
  Talk& talk = *question.talk;
  talk.answers[question.place] = std::move(answer);
  if (--talk.missing == 0) talk.done(std::move(talk.answers));
}

}  // namespace warpsmith
