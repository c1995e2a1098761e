#include "common/client/client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/base/random.h"
#include "common/client/up_marker.h"
#include "common/model/messages/protocol.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/runtime/keyring.h"
#include "common/wire/codec.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

constexpr const char* kLocalCluster = "runs/current";
constexpr const char* kAddressFile = "runs/current/address";
constexpr Duration kRepeat = std::chrono::seconds(2);         // of a request that nobody answered
constexpr Duration kConnect = std::chrono::milliseconds(50);  // between tries while not connected

// Returns whether `address` is that of a coordinator that a live `warpsmith up` keeps running.
bool UpSupervises(const std::string& address) {
  return ReadFile(kAddressFile, 4096).value_or("") == address + "\n" && UpIsRunning(kLocalCluster);
}

Error StillStarting() {
  return {ErrorCode::kUnavailable,
          "`warpsmith up` is still starting the cluster: try again in a few seconds"};
}

}  // namespace

Result<std::string> CoordinatorAddress(const std::string& flag) {
  if (!flag.empty()) return flag;
  if (const char* set = std::getenv("WARPSMITH_COORDINATOR"); set && *set) return std::string(set);
  if (const char* url = std::getenv("WARPSMITH_URL"); url && *url && !UpIsRunning(kLocalCluster)) {
    if (IsGatewayAddress(url)) return std::string(url);
    return Fail(ErrorCode::kInvalidInput, "WARPSMITH_URL must start with https:// or http://");
  }
  if (auto text = ReadFile(kAddressFile, 4096)) {
    const auto end = text->find_last_not_of(" \r\n");
    text->resize(end == std::string::npos ? 0 : end + 1);
    if (!text->empty()) return std::move(*text);
  }
  if (UpIsRunning(kLocalCluster)) return tl::unexpected(StillStarting());
  return Fail(ErrorCode::kNotFound,
              fmt::format("no coordinator is known: start one with `warpsmith up`, or name it with "
                          "--coordinator ADDRESS or WARPSMITH_COORDINATOR, or its gateway with "
                          "WARPSMITH_URL (there is no {} here)",
                          kAddressFile));
}

Error ErrorOf(const RequestFailed& failed) {
  for (const auto code :
       {ErrorCode::kInvalidInput, ErrorCode::kNotFound, ErrorCode::kMissing,
        ErrorCode::kUnavailable, ErrorCode::kExhausted, ErrorCode::kCorrupt, ErrorCode::kTimeout})
    if (failed.code == ToString(code)) return {code, failed.why};
  return {ErrorCode::kInternal, failed.why};
}

Result<std::unique_ptr<Transport>> DialCoordinator(const std::string& address,
                                                   const std::string& key_file) {
  ASSIGN_OR_RETURN(const auto keyring, OpenKeyring(key_file, Role::kClient));
  std::optional<ClientKeys> keys;
  if (keyring) {
    ASSIGN_OR_RETURN(keys, keyring->ConnectTo(Role::kCoordinator));
  }
  auto transport = DealerTransport::Connect(address, MakeRoutingId("client"), keys);
  if (!transport) return Wrap(transport.error(), "coordinator " + address);
  return std::move(*transport);
}

Result<Client> Client::Connect(const std::string& flag) {
  ASSIGN_OR_RETURN(std::string address, CoordinatorAddress(flag));
  if (IsGatewayAddress(address)) {
    Client client(nullptr, address);
    ASSIGN_OR_RETURN(client.gateway_, GatewayConnection::Open(address));
    return client;
  }
  const char* key_file = std::getenv("WARPSMITH_KEYS");
  ASSIGN_OR_RETURN(auto transport, DialCoordinator(address, key_file ? key_file : ""));
  ASSIGN_OR_RETURN(const auto keyring, OpenKeyring(key_file ? key_file : "", Role::kClient));
  Client client(std::move(transport), std::move(address));
  client.has_bound_key_ = keyring && !keyring->who().tenant.empty();
  return client;
}

Result<ClientReply> Client::Call(const ClientRequest& request, Duration timeout) {
  if (gateway_) {
    ASSIGN_OR_RETURN(ClientReply reply, gateway_->Call(request, timeout));
    if (const auto* failed = std::get_if<RequestFailed>(&reply))
      return tl::unexpected(ErrorOf(*failed));
    return reply;
  }
  using Steady = std::chrono::steady_clock;
  const uint64_t id = next_id_++;
  const std::string bytes = Encode(ToCoordinator{ClientCall{id, request}});
  const TimePoint began = Steady::now();
  const TimePoint deadline = began + timeout;
  TimePoint send_at = began;
  for (TimePoint now = send_at; now < deadline; now = Steady::now()) {
    if (now >= send_at) {
      const auto sent = transport_->Send({.peer = "", .bytes = bytes});
      if (!sent && sent.error().code != ErrorCode::kUnavailable)
        return Wrap(sent.error(), "this request cannot be sent (it includes the run's suites)");
      connected_ = connected_ || sent.has_value();
      // A coordinator that starts again is waited for, one that never was there is not.
      if (!connected_ && now - began >= nobody_) {
        if (UpSupervises(address_))
          return Fail(
              ErrorCode::kUnavailable,
              fmt::format("the coordinator at {} does not accept this client: `warpsmith up` may "
                          "be restarting it, or it requires a client key in WARPSMITH_KEYS",
                          address_));
        return Fail(
            ErrorCode::kUnavailable,
            fmt::format(
                "no coordinator is listening at {}: start one (warpsmith up), or name another with "
                "--coordinator ADDRESS; if it requires keys, name a client key in WARPSMITH_KEYS",
                address_));
      }
      send_at = now + (sent ? kRepeat : kConnect);
    }
    const auto envelope = transport_->Receive(std::min(send_at, deadline) - now);
    if (!envelope) continue;
    auto message = Decode<FromCoordinator>(envelope->bytes);
    if (!message) return Wrap(message.error(), "answer of " + address_);
    auto* answer = std::get_if<ClientAnswer>(&*message);
    if (!answer || answer->id != id) continue;  // of an earlier call, repeated
    RETURN_IF_ERROR(CheckProtocol("client", "coordinator", answer->protocol_version));
    if (const auto* failed = std::get_if<RequestFailed>(&answer->reply))
      return tl::unexpected(ErrorOf(*failed));
    return std::move(answer->reply);
  }
  return Fail(ErrorCode::kUnavailable,
              fmt::format("no answer from the coordinator at {} within {:.0f} s: is it running "
                          "(warpsmith up), and is the address right?",
                          address_, std::chrono::duration<double>(timeout).count()));
}

Result<RunId> ChosenRun(Client& client, std::optional<uint64_t> named) {
  if (named) return RunId(*named);
  ASSIGN_OR_RETURN(const auto cluster, client.Ask<ClusterStatus>(GetCluster{}));
  RunId newest;
  for (const auto& run : cluster.runs) newest = std::max(newest, run.run);
  if (cluster.runs.empty())
    return Fail(ErrorCode::kNotFound,
                "no run was submitted yet: start one with `warpsmith run FILE`");
  return newest;
}

std::string SubmissionKey(const std::string& word) {
  return fmt::format("{}-{:016x}{:016x}", word, SecretSeed(), SecretSeed());
}

}  // namespace warpsmith
