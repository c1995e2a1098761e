#include "common/weights/weights_download.h"

#include <algorithm>
#include <utility>

#include "common/model/episodes/trajectory.h"
#include "common/model/messages/protocol.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"

namespace warpsmith {
namespace {

constexpr Duration kReportInterval = std::chrono::milliseconds(500);
constexpr Duration kRelayConnectTimeout = std::chrono::seconds(5);
constexpr Duration kLongestWait = std::chrono::milliseconds(50);
constexpr Duration kWaitToConnect = std::chrono::milliseconds(3);

}  // namespace

WeightsDownload::WeightsDownload(Options options, Transport& learner, WeightsAssembly& assembly)
    : options_(std::move(options)),
      learner_(learner),
      assembly_(assembly),
      weights_(assembly.announcement()),
      reports_(options_.relay != nullptr),
      source_(reports_ ? nullptr : &learner),
      last_heard_(SystemClock().Now()) {
  if (reports_) options_.relay->Offer(weights_.run, weights_.version, assembly.received());
}

Result<bool> WeightsDownload::Advance() {
  const TimePoint now = SystemClock().Now();
  if (now - last_heard_ > options_.silence)
    return Fail(ErrorCode::kTimeout, "the learner at " + weights_.endpoint +
                                         " does not respond: check that it is reachable from "
                                         "here (--weights-address of the learner)");
  const bool reported = !reports_ || now < next_report_ || SendReport();
  const bool requested = RequestChunks();
  if (requested) last_connected_ = now;
  if (relay_ && now - last_connected_ > kRelayConnectTimeout) RejectRelay("it cannot be reached");
  const Duration wait =
      reported && requested ? std::min(kLongestWait, options_.repeat) : kWaitToConnect;
  ASSIGN_OR_RETURN(bool arrived, Receive(learner_, relay_ ? Duration::zero() : wait));
  if (relay_ && !arrived) {
    ASSIGN_OR_RETURN(arrived, Receive(*relay_, wait));
  }
  if (!arrived) return false;
  last_heard_ = SystemClock().Now();
  if (reports_) options_.relay->Wake();
  // The learner would otherwise take this puller for dead.
  if (reports_ && assembly_.complete()) SendReport();
  return true;
}

bool WeightsDownload::SendReport() {
  const ChunkRequest request{
      .run = weights_.run,
      .version = weights_.version,
      .offset = weights_.size_bytes,
      .relay = RelayReport{options_.relay->address(), assembly_.received()->verified_bytes,
                           static_cast<uint32_t>(checksums_.size()), rejected_endpoint_}};
  if (!learner_.Send({"", Encode(WeightsRequest(request))})) return false;
  next_report_ = SystemClock().Now() + kReportInterval;
  return true;
}

bool WeightsDownload::RequestChunks() {
  if (source_ == nullptr) return true;
  for (const ChunkRequest& request : assembly_.Due(SystemClock().Now(), options_.repeat)) {
    if (!source_->Send({"", Encode(WeightsRequest(request))})) return false;
    assembly_.Asked(request, SystemClock().Now());
  }
  return true;
}

Result<bool> WeightsDownload::Receive(Transport& from, Duration wait) {
  const bool from_relay = &from != &learner_;
  const auto fail = [&](const Error& error) -> Result<bool> {
    if (!from_relay) return tl::unexpected(error);
    RejectRelay(error.message);
    return false;
  };
  const std::optional<Envelope> envelope = from.Receive(wait);
  if (!envelope) return false;
  const Result<WeightsReply> reply = Decode<WeightsReply>(envelope->bytes);
  if (!reply) return fail(reply.error());
  const auto is_ours = [&](const auto* message) {
    return message != nullptr && message->run == weights_.run &&
           message->version == weights_.version;
  };
  if (is_ours(std::get_if<ChunkGone>(&*reply)))
    return fail({ErrorCode::kNotFound, std::string(from_relay ? "it" : "the learner") +
                                           " no longer keeps these weights"});
  if (const auto* plan = std::get_if<RelayPlan>(&*reply); is_ours(plan) && !from_relay && reports_)
    RETURN_IF_ERROR(Follow(*plan));
  const auto* chunk = std::get_if<Chunk>(&*reply);
  if (!is_ours(chunk)) return false;
  if (const Status same =
          CheckProtocol("puller", from_relay ? "relay" : "learner", chunk->protocol_version);
      !same)
    return fail(same.error());
  Result<bool> taken = assembly_.Take(SystemClock().Now(), *chunk, envelope->attachment.view);
  if (!taken && taken.error().code == ErrorCode::kCorrupt) return fail(taken.error());
  return taken;
}

Status WeightsDownload::Follow(const RelayPlan& plan) {
  const size_t chunks = assembly_.chunk_count();
  if (checksums_.size() < chunks) {
    if (plan.first_checksum != checksums_.size() || plan.checksums.empty()) return {};
    checksums_.insert(checksums_.end(), plan.checksums.begin(), plan.checksums.end());
    last_heard_ = SystemClock().Now();
    if (checksums_.size() < chunks) {
      next_report_ = {};
      return {};
    }
    RETURN_IF_ERROR(assembly_.Expect(checksums_));
  }
  const std::string& endpoint = plan.source.endpoint;
  // The learner replaces a relay that makes no progress, so waiting for one needs no timeout.
  if (!endpoint.empty()) last_heard_ = SystemClock().Now();
  const bool rejected = !endpoint.empty() && endpoint == rejected_endpoint_;
  if (!rejected && (source_ == nullptr || endpoint != source_endpoint_)) UseSource(plan.source);
  return {};
}

void WeightsDownload::UseSource(const RelayAddress& source) {
  LogInfo("weights_source", {{"run", weights_.run},
                             {"version", ToString(weights_.version)},
                             {"from", source.endpoint.empty() ? "learner" : source.endpoint},
                             {"offset", assembly_.received()->verified_bytes.load()}});
  assembly_.AskAgain();
  relay_.reset();
  source_ = &learner_;
  source_endpoint_ = source.endpoint;
  if (source.endpoint.empty()) return;
  std::optional<ClientKeys> keys;
  if (options_.keys) keys = ClientKeys{options_.keys->name, options_.keys->own, source.public_key};
  auto connected = DealerTransport::Connect(source.endpoint, MakeRoutingId("weights"), keys,
                                            options_.held_bytes);
  if (!connected) return RejectRelay(connected.error().message);
  relay_ = *std::move(connected);
  last_connected_ = SystemClock().Now();
  source_ = relay_.get();
}

void WeightsDownload::RejectRelay(const std::string& why) {
  LogWarn("relay_rejected", {{"relay", source_endpoint_}, {"why", why}});
  rejected_endpoint_ = source_endpoint_;
  source_ = nullptr;
  relay_.reset();
  next_report_ = {};
}

}  // namespace warpsmith
