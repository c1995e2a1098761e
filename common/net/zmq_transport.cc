#include "common/net/zmq_transport.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <thread>
#include <vector>
#include <zmq.hpp>

#include "common/base/check.h"
#include "common/base/parse.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/base/unique_fd.h"
#include "common/net/key_revocation.h"
#include "common/net/local_admission.h"
#include "common/net/this_host.h"

namespace warpsmith {
namespace {

constexpr int kLingerMs = 300;
constexpr int kHandshakeMs = 5000;
constexpr int kMostReceived = 1000;  // messages a peer; then TCP slows the other side down
constexpr char kMonitor[] = "inproc://monitor";
// How often a socket looks at what its connections hold.
constexpr Duration kLook = std::chrono::milliseconds(50);

void SetCommonOptions(zmq::socket_t& socket) {
  socket.set(zmq::sockopt::linger, kLingerMs);
  socket.set(zmq::sockopt::maxmsgsize, kMaxMessageBytes);
  socket.set(zmq::sockopt::handshake_ivl, kHandshakeMs);
  socket.set(zmq::sockopt::sndhwm, 0);  // bounded by bytes instead
  socket.set(zmq::sockopt::rcvhwm, kMostReceived);
  socket.set(zmq::sockopt::immediate, true);
  // A pulled cable is noticed by ZeroMQ's own heartbeats, and by TCP's.
  socket.set(zmq::sockopt::heartbeat_ivl, 5000);
  socket.set(zmq::sockopt::heartbeat_timeout, 15000);
  socket.set(zmq::sockopt::tcp_keepalive, 1);
  socket.set(zmq::sockopt::tcp_keepalive_idle, 60);
  socket.set(zmq::sockopt::tcp_keepalive_intvl, 10);
  socket.set(zmq::sockopt::tcp_keepalive_cnt, 3);
}

tl::unexpected<Error> AddressError(const char* verb, const std::string& endpoint,
                                   const zmq::error_t& error) {
  const std::string what = fmt::format("{} {}: {}", verb, endpoint, error.what());
  switch (error.num()) {
    case EADDRINUSE:
      return Fail(ErrorCode::kExhausted,
                  what + "; stop the program that uses it, or choose another address");
    case EACCES:
      return Fail(ErrorCode::kInvalidInput, what + "; choose an address that this user may use");
    case EINVAL:
    case EPROTONOSUPPORT:
    case ENOCOMPATPROTO:
    case EADDRNOTAVAIL:
    case ENODEV:
    case ENOENT:
    case ENAMETOOLONG:
      return Fail(ErrorCode::kInvalidInput,
                  what + "; write tcp://host:port or ipc:///path, with an address of this machine");
    case EMFILE:
      return Fail(ErrorCode::kExhausted, what + "; raise the limit of open files (ulimit -n)");
    default: return Fail(ErrorCode::kInternal, what);
  }
}

tl::unexpected<Error> NeedsKeys(const std::string& endpoint) {
  return Fail(ErrorCode::kInvalidInput,
              endpoint +
                  " is reachable from other machines and requires encryption: create keys with "
                  "`warpsmith keys create DIRECTORY` and pass this program's key with --keys or "
                  "WARPSMITH_KEYS (docs/security.md)");
}

// ZeroMQ itself takes "80a" for 80, stops at a NUL, and knows more ways to other machines than
// keys and guard look at.
Status CheckAddress(const std::string& endpoint) {
  if ((!endpoint.starts_with("tcp://") && !endpoint.starts_with("ipc://")) ||
      endpoint.find('\0') != std::string::npos)
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("`{}` is not an address; write tcp://host:port or ipc:///path", endpoint));
  const std::string port = endpoint.substr(endpoint.rfind(':') + 1);
  if (!endpoint.starts_with("tcp://") || port == "*" || ParseWhole<uint16_t>(port)) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{}: `{}` is not a port; write tcp://host:port", endpoint, port));
}

// ZeroMQ itself says of a broken key what it says of a wrong address.
Status CheckKeys(std::initializer_list<std::string> keys) {
  uint8_t bytes[32];
  for (const std::string& key : keys)
    if (key.size() != 40 || ::zmq_z85_decode(bytes, key.c_str()) == nullptr)
      return Fail(ErrorCode::kCorrupt,
                  "this program's key file, or peers.toml beside it, holds an invalid key: copy "
                  "both again from the folder of `warpsmith keys`");
  return {};
}

// What the backlog follows is handed over, and counts until libzmq lets go of it. The rest is small
// and copied: that takes allocations less. `keep` gives the same bytes for good.
zmq::message_t MessageOf(std::string_view bytes, const std::string& peer, SendBacklog& backlog,
                         const auto& keep) {
  const size_t weight = backlog.Weigh(bytes.size());
  if (weight == 0) return zmq::message_t(bytes.data(), bytes.size());
  struct Kept {
    SendBacklog::Entry entry;
    SharedBytes bytes;
  };
  auto* kept = new Kept{{backlog, peer, weight}, keep()};
  return zmq::message_t(
      const_cast<char*>(kept->bytes.view.data()), kept->bytes.view.size(),
      [](void*, void* own) { delete static_cast<Kept*>(own); }, kept);
}

SharedBytes BytesOf(zmq::message_t&& message) {
  auto kept = std::make_shared<const zmq::message_t>(std::move(message));
  return {kept->to_string_view(), std::move(kept)};
}

bool UsesIpv6(const std::string& endpoint) {
  return endpoint.starts_with("tcp://") && NeedsIpv6(HostOf(endpoint));
}

std::string PrefixOf(const std::string& name) { return name + "/"; }

// libzmq removes the socket file of another program that still listens, and takes its place.
bool SomebodyListensAt(const std::string& endpoint) {
  if (!endpoint.starts_with("ipc:///")) return false;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const std::string path = endpoint.substr(6);
  if (path.size() >= sizeof address.sun_path) return false;
  std::memcpy(address.sun_path, path.c_str(), path.size() + 1);
  UniqueFd probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  return ::connect(probe.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

// Decides which peers may connect (ZAP, https://rfc.zeromq.org/spec/27), on a thread of its own.
// With keys it admits the cluster's keys, and without any the programs of this process's user.
class Doorkeeper {
 public:
  // The server must not listen yet, because libzmq admits every peer while no handler is bound.
  Doorkeeper(zmq::context_t& context, std::optional<ServerKeys> keys)
      : keys_(std::move(keys)), asked_(context, zmq::socket_type::router) {
    asked_.set(zmq::sockopt::linger, 0);
    asked_.bind("inproc://zeromq.zap.01");
  }

  // `endpoint` is the address that the server has bound.
  void Start(const std::string& endpoint) {
    if (!keys_) local_.emplace(endpoint);
    // Like ZeroMQ's own threads this one leaves signals to the program's.
    sigset_t all, before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    thread_ = std::thread([this] { Serve(); });
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }
  // The context has been shut down, which ends the thread's wait.
  ~Doorkeeper() {
    if (thread_.joinable()) thread_.join();
  }

 private:
  // Its frames are the sender, a delimiter, the version, the request's id, the domain, the address,
  // the identity, the mechanism and the credentials.
  using Request = std::vector<std::string>;

  void Serve() {
    try {
      for (;;) {
        const std::vector<Request> requests = AwaitRequests();
        // One look at the connections serves all of a burst's requests.
        const bool only_owners = local_ && local_->CloseOtherUsersConnections();
        for (const Request& request : requests)
          Answer(request, only_owners ? "" : UserOfKey(request));
      }
    } catch (const zmq::error_t& error) {
      CHECK(error.num() == ETERM, error.what());
    }
    asked_.close();
  }

  std::vector<Request> AwaitRequests() {
    std::vector<Request> requests;
    zmq::message_t part;
    while (
        asked_.recv(part, requests.empty() ? zmq::recv_flags::none : zmq::recv_flags::dontwait)) {
      Request& request = requests.emplace_back(1, part.to_string());
      while (part.more() && asked_.recv(part)) request.push_back(part.to_string());
    }
    return requests;
  }

  std::optional<std::string> UserOfKey(const Request& request) const {
    if (!keys_ || request.size() != 9 || request[7] != "CURVE" || request[8].size() != 32)
      return std::nullopt;
    char text[41] = "";
    ::zmq_z85_encode(text, reinterpret_cast<const uint8_t*>(request[8].data()), 32);
    const std::optional<PeerIdentity> who = keys_->admit(text);
    if (!who) return std::nullopt;
    return fmt::format("{}/{}/{}/{}", ToString(who->role), who->name, who->tenant, text);
  }

  // A peer without a `user` is refused.
  void Answer(const Request& request, const std::optional<std::string>& user) {
    CHECK(request.size() > 3, "libzmq sends whole requests");
    // 300: not now. Whoever hears 400 never tries again, and its key may be let in a minute later.
    const std::string answer[] = {
        request[0],       "", "1.0", request[3], user ? "200" : "300", user ? "OK" : "not admitted",
        user.value_or("")};
    for (const std::string& frame : answer)
      asked_.send(zmq::buffer(frame), zmq::send_flags::sndmore);
    asked_.send(zmq::message_t(), zmq::send_flags::none);  // no metadata
  }

  const std::optional<ServerKeys> keys_;
  std::optional<LocalAdmission> local_;
  zmq::socket_t asked_;
  std::thread thread_;
};

// Reads what the Doorkeeper has attached to the connection.
std::optional<PeerIdentity> IdentityFrom(zmq::message_t& message, std::string& public_key) {
  const char* user = ::zmq_msg_gets(message.handle(), "User-Id");
  if (user == nullptr) return std::nullopt;
  std::string_view rest = user;
  const auto next = [&] { return std::string(TakeLine(rest, '/')); };
  const auto role = ParseRole(next());
  if (!role) return std::nullopt;
  PeerIdentity who{*role, next(), next()};
  public_key = rest;
  return who;
}

}  // namespace

bool IsOfThisMachine(const std::string& endpoint) {
  if (const auto several = EndpointsOf(endpoint); several.size() > 1)
    return std::ranges::all_of(several, IsOfThisMachine);
  constexpr std::string_view kTcp = "tcp://";
  if (!endpoint.starts_with(kTcp)) return true;  // a socket's path, or no address: ZeroMQ says so
  const std::string host = HostOf(endpoint);
  return host == "localhost" || host == "[::1]" || host == "lo" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos);
}

struct ZmqTransport::Socket {
  explicit Socket(zmq::socket_type type, ConnectionLimits limits = {}, BacklogLimits unsent = {})
      : is_router(type == zmq::socket_type::router),
        guard(limits),
        backlog(unsent),
        socket(context, type),
        monitor(context, ZMQ_PAIR) {
    CHECK(wake.valid(), "a transport starts with descriptors to spare");
    SetCommonOptions(socket);
    // Unbounded, because a full monitor would block libzmq's own thread.
    monitor.set(zmq::sockopt::rcvhwm, 0);
    monitor.set(zmq::sockopt::linger, 0);
    const int watched = ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_CONNECTED | ZMQ_EVENT_DISCONNECTED |
                        ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                        ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
    CHECK(::zmq_socket_monitor(socket.handle(), kMonitor, watched) == 0, "a socket can be watched");
    monitor.connect(kMonitor);
  }

  // Before the monitor's other end goes with the context.
  ~Socket() {
    ::zmq_socket_monitor(socket.handle(), nullptr, 0);
    if (doorkeeper) context.shutdown();
  }

  // Before it binds.
  void Admit(std::optional<ServerKeys> keys) {
    if (keys) {
      socket.set(zmq::sockopt::curve_server, true);
      socket.set(zmq::sockopt::curve_secretkey, keys->own.secret_key);
      revocation.emplace(*keys);
    }
    socket.set(zmq::sockopt::zap_domain, "warpsmith");
    doorkeeper.emplace(context, std::move(keys));
  }

  // A dealer's. What was not sent yet goes with the old connection, as with any that breaks.
  void Connect(const std::string& to) {
    if (client_keys) {
      socket.set(zmq::sockopt::curve_serverkey, client_keys->server_key);
      socket.set(zmq::sockopt::curve_publickey, client_keys->own.public_key);
      socket.set(zmq::sockopt::curve_secretkey, client_keys->own.secret_key);
    }
    for (const std::string& one : EndpointsOf(to)) {
      socket.set(zmq::sockopt::ipv6, UsesIpv6(one));
      socket.connect(one);
    }
    has_alternatives = EndpointsOf(to).size() > 1;
    endpoint = to;
  }

  // ZeroMQ itself tries again with the same key for ever.
  void TryNextServerKey() {
    if (!client_keys || !client_keys->next_server_key) return;
    const std::string next = client_keys->next_server_key(client_keys->server_key);
    if (next == client_keys->server_key || !CheckKeys({next})) return;
    client_keys->server_key = next;
    for (const std::string& one : EndpointsOf(endpoint)) socket.disconnect(one);
    Connect(endpoint);
  }

  void CountEvents(TimePoint now) {
    counted = now;
    bool cut_off = false;
    zmq::message_t event, address;
    while (monitor.recv(event, zmq::recv_flags::dontwait)) {
      uint16_t kind = 0;
      int32_t fd = 0;
      if (event.size() >= sizeof kind + sizeof fd) {
        std::memcpy(&kind, event.data(), sizeof kind);
        std::memcpy(&fd, event.data<char>() + sizeof kind, sizeof fd);
      }
      if (kind & ZMQ_EVENT_DISCONNECTED) guard.Disconnected(fd);
      if (kind & ZMQ_EVENT_DISCONNECTED && revocation) revocation->Disconnected(fd);
      if (event.more()) (void)monitor.recv(address, zmq::recv_flags::none);
      if (kind & (ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_CONNECTED)) {
        guard.Accepted(fd, now);
        ++counters.connections;
        connected = true;
      } else if (kind & ZMQ_EVENT_DISCONNECTED) {
        ++counters.disconnections;
      } else {
        ++counters.failed_handshakes;
      }
      // One connection may end with several events.
      if (!(kind & (ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_CONNECTED)) && std::exchange(connected, false))
        cut_off = true;
    }
    if (cut_off) TryNextServerKey();
  }

  // Whatever signals come: a message that was begun and not ended would swallow the next.
  bool PutFrame(zmq::message_t frame, bool more) {
    const int flags = ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0);
    while (::zmq_msg_send(frame.handle(), socket.handle(), flags) < 0) {
      if (errno == EAGAIN || errno == EHOSTUNREACH) return false;
      if (errno != EINTR) throw zmq::error_t();
    }
    return true;
  }

  // False: the peer is not connected.
  bool Put(Envelope&& envelope) {
    if (is_router && !PutFrame(zmq::message_t(envelope.peer.data(), envelope.peer.size()), true))
      return false;
    const auto put = [&](std::string_view bytes, bool more, const auto& keep) {
      return PutFrame(MessageOf(bytes, envelope.peer, backlog, keep), more);
    };
    const SharedBytes& attachment = envelope.attachment;
    const bool two = !attachment.view.empty();
    return put(envelope.bytes, two, [&] { return SharedBytes::Of(std::move(envelope.bytes)); }) &&
           (!two || put(attachment.view, false, [&] { return attachment; }));
  }

  // Only one of a dealer's servers is active. A frozen predecessor keeps its connection open, and
  // would get every other message until the heartbeats time out.
  void Prefer(int fd) {
    if (fd == active.fd() && active.IsOpen()) return;
    active.Close();
    active = ConnectionHandle(fd);
  }

  // The next message that is here already and has the form of ours.
  std::optional<Envelope> Take() {
    zmq::message_t part;
    while (socket.recv(part, zmq::recv_flags::dontwait)) {
      Envelope envelope;
      bool well_formed = true;
      if (is_router) {
        envelope.peer = part.to_string();
        well_formed = part.more() && socket.recv(part, zmq::recv_flags::dontwait);
      }
      envelope.bytes = part.to_string();
      std::string public_key;
      envelope.sender = IdentityFrom(part, public_key);
      const int fd = ::zmq_msg_get(part.handle(), ZMQ_SRCFD);
      if (has_alternatives) Prefer(fd);
      guard.Delivered(fd, part.size(),
                      envelope.sender ? envelope.sender->name : std::string_view());
      if (envelope.sender)
        well_formed = well_formed && envelope.peer.starts_with(PrefixOf(envelope.sender->name));
      if (!is_router && part.more() && socket.recv(part, zmq::recv_flags::dontwait) &&
          !part.more()) {
        guard.Delivered(fd, part.size(), {});
        envelope.attachment = BytesOf(std::move(part));
        return envelope;
      }
      well_formed = well_formed && !part.more();
      while (part.more() && socket.recv(part, zmq::recv_flags::dontwait)) {
      }
      if (revocation && envelope.sender && !revocation->Allows(fd, public_key, *envelope.sender))
        continue;
      if (well_formed) return envelope;
      ++counters.malformed;
    }
    return std::nullopt;
  }

  // How long the next wait may last.
  Duration LookAround(TimePoint now) {
    if (revocation) revocation->Look(now);
    if (guard.connections() == 0) return Duration::max();
    if (now >= next_look) {
      // After a long sleep of ours much has come, and is taken first.
      if (now - next_look < std::chrono::seconds(1)) guard.Look(now);
      next_look = now + kLook;
    }
    return next_look - now;
  }

  // Right after Take has found nothing: only then does a socket's descriptor tell of what is new
  // (ZMQ_FD in zmq_getsockopt(3)). zmq_poll, which may be called at any time, takes a dozen system
  // calls for it.
  void Sleep(Duration longest) {
    pollfd items[] = {{socket.get(zmq::sockopt::fd), POLLIN, 0},
                      {wake.get(), POLLIN, 0},
                      {monitor.get(zmq::sockopt::fd), POLLIN, 0}};
    const auto seconds = std::chrono::floor<std::chrono::seconds>(longest);
    const timespec limit{seconds.count(), std::chrono::nanoseconds(longest - seconds).count()};
    sleeps = true;
    const bool looked = !woken && ::ppoll(items, std::size(items), &limit, nullptr) >= 0;
    sleeps = false;
    if (!looked) return;
    if (eventfd_t count; items[1].revents != 0) ::eventfd_read(wake.get(), &count);
    counted = items[2].revents != 0 ? TimePoint{} : std::chrono::steady_clock::now();
  }

  bool is_router;
  std::optional<ClientKeys> client_keys;  // of a dealer
  std::string endpoint;                   // that it connects to
  bool connected = false;                 // as far as events tell
  bool has_alternatives = false;          // The dealer has several endpoints.
  ConnectionHandle active;                // Its last message came from this connection.
  std::optional<KeyRevocation> revocation;
  ConnectionGuard guard;
  SendBacklog backlog;  // outlives the context, whose threads let go of messages
  TimePoint next_look{};
  TimePoint counted{};  // events, last
  zmq::context_t context{1};
  std::optional<Doorkeeper> doorkeeper;  // of a router
  zmq::socket_t socket;
  zmq::socket_t monitor;
  UniqueFd wake{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::atomic<bool> woken = false;   // and no Receive has ended for it yet
  std::atomic<bool> sleeps = false;  // else `woken` is looked at before it does
  TransportCounters counters;
};

ZmqTransport::ZmqTransport(std::unique_ptr<Socket> socket) : socket_(std::move(socket)) {}
ZmqTransport::~ZmqTransport() = default;

Status ZmqTransport::Send(Envelope envelope) {
  CHECK(socket_->is_router != envelope.peer.empty(),
        "a router names the receiver, a dealer does not");
  CHECK(socket_->is_router || envelope.attachment.view.empty(), "a dealer attaches nothing");
  const size_t bytes = envelope.bytes.size() + envelope.attachment.view.size();
  if (bytes > static_cast<size_t>(kMaxMessageBytes))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("a message of {} bytes is over the limit of {}", bytes, kMaxMessageBytes));
  if (!socket_->backlog.HasRoom(envelope.peer, bytes)) {
    ++socket_->counters.unsent_full;
    return Fail(ErrorCode::kUnavailable, "the send queue to the peer is full");
  }
  try {
    if (socket_->Put(std::move(envelope))) return {};
    ++socket_->counters.unsent_away;
    return Fail(ErrorCode::kUnavailable, "the peer is not connected");
  } catch (const zmq::error_t& error) {
    return Fail(ErrorCode::kInternal, fmt::format("zmq_send: {}", error.what()));
  }
}

std::optional<Envelope> ZmqTransport::Receive(Duration timeout) {
  TimePoint now = std::chrono::steady_clock::now();
  const TimePoint deadline = now + timeout;
  for (;; now = std::chrono::steady_clock::now()) {
    try {
      // Not for each message of a flood: finding none takes system calls.
      if (now - socket_->counted >= std::chrono::microseconds(200)) socket_->CountEvents(now);
      const Duration look = socket_->LookAround(now);
      if (auto envelope = socket_->Take()) return envelope;

      // Also while strangers come and go all the time.
      if (socket_->woken.exchange(false) || now >= deadline) return std::nullopt;
      socket_->Sleep(std::min(deadline - now, look));
    } catch (const zmq::error_t& error) {
      CHECK(error.num() == EINTR, error.what());  // anything else: a socket used wrongly
    }
  }
}

void ZmqTransport::Wake() {
  if (!socket_->woken.exchange(true) && socket_->sleeps) ::eventfd_write(socket_->wake.get(), 1);
}

std::string ZmqTransport::endpoint() const {
  return socket_->socket.get(zmq::sockopt::last_endpoint);
}

TransportCounters ZmqTransport::counters() const {
  TransportCounters counters = socket_->counters;
  counters.turned_away = socket_->guard.turned_away();
  return counters;
}

Result<std::unique_ptr<RouterTransport>> RouterTransport::Bind(const std::string& endpoint,
                                                               std::optional<ServerKeys> keys,
                                                               ConnectionLimits limits,
                                                               BacklogLimits backlog) {
  RETURN_IF_ERROR(CheckAddress(endpoint));
  if (EndpointsOf(endpoint).size() > 1)
    return Fail(ErrorCode::kInvalidInput, endpoint + ": a server listens on one address");
  if (!keys && !IsOfThisMachine(endpoint)) return NeedsKeys(endpoint);
  if (keys) RETURN_IF_ERROR(CheckKeys({keys->own.secret_key}));
  if (SomebodyListensAt(endpoint))
    return AddressError("bind", endpoint, [] {
      errno = EADDRINUSE;
      return zmq::error_t();
    }());
  auto socket = std::make_unique<Socket>(zmq::socket_type::router, limits, backlog);
  try {
    // A peer that comes back on a new connection takes over from its old one, which may hang for
    // long.
    socket->socket.set(zmq::sockopt::router_handover, true);
    socket->socket.set(zmq::sockopt::router_mandatory, true);
    socket->socket.set(zmq::sockopt::backlog, 4096);  // after a restart all come at once
    socket->Admit(std::move(keys));
    socket->socket.set(zmq::sockopt::ipv6, UsesIpv6(endpoint));
    socket->socket.bind(endpoint);
    const std::string bound = socket->socket.get(zmq::sockopt::last_endpoint);
    socket->guard.Listen(bound);
    socket->doorkeeper->Start(bound);
  } catch (const zmq::error_t& error) {
    return AddressError("bind", endpoint, error);
  }
  return std::unique_ptr<RouterTransport>(new RouterTransport(std::move(socket)));
}

Result<std::unique_ptr<DealerTransport>> DealerTransport::Connect(
    const std::string& endpoint, const std::string& routing_id,
    const std::optional<ClientKeys>& keys, std::optional<size_t> held_bytes) {
  // With keys the id has an end that nobody can guess: a router hands over what is for this peer to
  // whoever comes with the same id, before it looks at any name.
  const std::string id =
      keys ? fmt::format("{}{}-{:016x}", PrefixOf(keys->name), routing_id, SecretSeed())
           : routing_id;
  CHECK(!id.empty() && id.size() <= 255 && id[0] != '\0', "a routing id that ZeroMQ takes");
  for (const std::string& one : EndpointsOf(endpoint)) RETURN_IF_ERROR(CheckAddress(one));
  if (!keys && !IsOfThisMachine(endpoint)) return NeedsKeys(endpoint);
  if (keys)
    RETURN_IF_ERROR(CheckKeys({keys->server_key, keys->own.public_key, keys->own.secret_key}));
  auto socket = std::make_unique<Socket>(zmq::socket_type::dealer,
                                         ConnectionLimits{.held_bytes = held_bytes.value_or(0)});
  if (held_bytes) socket->guard.Dial(endpoint);
  try {
    socket->socket.set(zmq::sockopt::routing_id, id);
    socket->socket.set(zmq::sockopt::reconnect_ivl, 100);
    socket->socket.set(zmq::sockopt::reconnect_ivl_max, 2000);
    if (endpoint.find(',') != std::string::npos) {
      // The connection to a frozen leader must end before its standby takes over.
      socket->socket.set(zmq::sockopt::reconnect_ivl_max, 500);
      socket->socket.set(zmq::sockopt::heartbeat_ivl, 1000);
      socket->socket.set(zmq::sockopt::heartbeat_timeout, 3000);
    }
    // Also while nobody calls Receive.
    if (held_bytes)
      socket->socket.set(zmq::sockopt::rcvhwm,
                         1 + static_cast<int>(*held_bytes / kMaxMessageBytes));
    socket->client_keys = keys;
    socket->Connect(endpoint);
  } catch (const zmq::error_t& error) {
    return AddressError("connect to", endpoint, error);
  }
  return std::unique_ptr<DealerTransport>(new DealerTransport(std::move(socket)));
}

CurveKeys MakeCurveKeys() {
  char public_key[41], secret_key[41];
  CHECK(::zmq_curve_keypair(public_key, secret_key) == 0, "libzmq is built with CURVE");
  return {public_key, secret_key};
}

std::string MakeRoutingId(const std::string& word) {
  char host[65] = "host";
  ::gethostname(host, sizeof host - 1);
  return fmt::format("{}-{}-{}-{:016x}", word, host, ::getpid(), SecretSeed());
}

}  // namespace warpsmith
