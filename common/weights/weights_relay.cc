#include "common/weights/weights_relay.h"

#include <set>

#include "common/net/this_host.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/router_watch.h"
#include "common/wire/codec.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxWaitingRequests = 4096;
constexpr BacklogLimits kRelayBacklog{.of_one = 2 * size_t{kMaxChunkBytes}, .of_all = 256 << 20};

}  // namespace

Result<std::unique_ptr<WeightsRelay>> WeightsRelay::Start(const std::string& endpoint,
                                                          std::optional<ServerKeys> keys) {
  const bool local = IsOfThisMachine(endpoint);
  const std::string host = local ? "" : HostOf(endpoint);
  if (!local && (host.empty() || host == "0.0.0.0" || host == "[::]" || host == "*"))
    return Fail(
        ErrorCode::kInvalidInput,
        endpoint + ": name this host as the other pullers reach it, as in tcp://gpu-4:7414");
  const auto port_of = [](const std::string& address) {
    return address.substr(address.rfind(':'));
  };
  RelayAddress address{.public_key = keys ? keys->own.public_key : ""};
  const char* everywhere = !local && NeedsIpv6(host) ? "tcp://[::]" : "tcp://0.0.0.0";
  std::string bound = local ? endpoint : everywhere + port_of(endpoint);
  // ZeroMQ binds no host name.
  if (bound.starts_with("tcp://localhost:")) bound = "tcp://127.0.0.1" + port_of(endpoint);
  ASSIGN_OR_RETURN(auto router, RouterTransport::Bind(bound, std::move(keys), {}, kRelayBacklog));
  address.endpoint = local ? router->endpoint() : "tcp://" + host + port_of(router->endpoint());
  return std::unique_ptr<WeightsRelay>(new WeightsRelay(std::move(router), std::move(address)));
}

WeightsRelay::WeightsRelay(std::unique_ptr<Transport> router, RelayAddress address)
    : router_(std::move(router)),
      address_(std::move(address)),
      thread_([this](const std::stop_token& stop) { Serve(stop); }) {}

WeightsRelay::~WeightsRelay() {
  thread_.request_stop();
  router_->Wake();
}

void WeightsRelay::Offer(RunId run, PolicyVersion version,
                         std::weak_ptr<const ReceivedWeights> weights) {
  const std::lock_guard lock(mutex_);
  std::erase_if(offers_, [](const auto& offer) { return offer.second.expired(); });
  offers_[{run, version}] = std::move(weights);
}

void WeightsRelay::Serve(const std::stop_token& stop) {
  RouterWatch watch("pullers");
  std::set<Waiting> waiting;  // A retransmitted request appears once.
  while (!stop.stop_requested()) {
    watch.Look(SystemClock().Now(), router_->counters());
    if (const auto envelope = router_->Receive(std::chrono::seconds(1))) {
      const auto decoded = Decode<WeightsRequest>(envelope->bytes);
      const auto* request = decoded ? std::get_if<ChunkRequest>(&*decoded) : nullptr;
      if (request != nullptr && waiting.size() < kMaxWaitingRequests)
        waiting.insert(
            {request->offset, request->bytes, request->run, request->version, envelope->peer});
    }
    // A chunk that arrives during this pass must not overtake an earlier one.
    std::set<std::string> blocked;
    std::erase_if(waiting, [&](const Waiting& request) {
      if (!blocked.contains(request.peer) && Answer(request)) return true;
      blocked.insert(request.peer);
      return false;
    });
  }
}

bool WeightsRelay::Answer(const Waiting& request) {
  std::shared_ptr<const ReceivedWeights> weights;
  {
    const std::lock_guard lock(mutex_);
    const auto offer = offers_.find({request.run, request.version});
    if (offer != offers_.end()) weights = offer->second.lock();
  }
  WeightsReply reply = ChunkGone{request.run, request.version};
  SharedBytes attachment;
  const uint64_t size = weights ? weights->files.size_bytes() : 0;
  if (request.offset < size && request.bytes <= kMaxChunkBytes) {
    if (std::min(size, request.offset + request.bytes) > weights->verified_bytes) return false;
    if (auto bytes = weights->files.Read(request.offset, request.bytes)) {
      // The puller has the checksum from the learner.
      reply = Chunk{request.run, request.version, request.offset};
      attachment = SharedBytes::Of(*std::move(bytes));
    }
  }
  // A puller that misses the reply asks again.
  (void)router_->Send({request.peer, Encode(reply), {}, std::move(attachment)});
  return true;
}

}  // namespace warpsmith
