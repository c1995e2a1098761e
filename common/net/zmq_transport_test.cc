#include "common/net/zmq_transport.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <filesystem>
#include <thread>

#include "common/base/random.h"
#include "common/net/testing_stranger.h"
#include "tests/support/other_user.h"
#include "tests/support/reserved_port.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;
using testing::StartsWith;

constexpr Duration kPatience = seconds(30);
// A receive that misses its wake-up waits for this long, so its test times out.
constexpr Duration kNever = std::chrono::hours(1);

// Says `bytes` until somebody is connected to hear it.
bool SayUntilHeard(Transport& transport, const Envelope& envelope) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (std::chrono::steady_clock::now() < deadline) {
    if (transport.Send(envelope)) return true;
    std::this_thread::sleep_for(milliseconds(2));
  }
  return false;
}

std::unique_ptr<RouterTransport> Coordinator(const std::string& endpoint = "tcp://127.0.0.1:*") {
  auto router = RouterTransport::Bind(endpoint);
  EXPECT_TRUE(router) << router.error().message;
  return router ? std::move(*router) : nullptr;
}

std::unique_ptr<DealerTransport> Worker(const Transport& coordinator, const std::string& id) {
  auto dealer =
      DealerTransport::Connect(dynamic_cast<const RouterTransport&>(coordinator).endpoint(), id);
  EXPECT_TRUE(dealer) << dealer.error().message;
  return dealer ? std::move(*dealer) : nullptr;
}

// One message each way. What strangers say may come in between: nothing that decodes.
void ExpectConversation(RouterTransport& coordinator, DealerTransport& worker,
                        const std::string& id, const std::string& bytes = "hello") {
  ASSERT_TRUE(SayUntilHeard(worker, {"", bytes}));
  std::optional<Envelope> heard;
  do ASSERT_TRUE(heard = coordinator.Receive(kPatience));
  while (heard->peer != id);
  EXPECT_EQ(heard->bytes, bytes);
  ASSERT_TRUE(coordinator.Send({id, "re: " + bytes}));
  auto answer = worker.Receive(kPatience);
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->peer, "");
  EXPECT_EQ(answer->bytes, "re: " + bytes);
}

TEST(ZmqTransport, AnAddressInUseIsExhaustedAndNamed) {
  auto first = Coordinator();
  auto second = RouterTransport::Bind(first->endpoint());
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().code, ErrorCode::kExhausted);
  EXPECT_THAT(second.error().message, HasSubstr(first->endpoint()));
  EXPECT_THAT(second.error().message, HasSubstr("choose another address"));
}

TEST(ZmqTransport, APathThatSomebodyListensAtIsNotTaken) {
  const std::string path = "/tmp/zmq-transport-test-" + std::to_string(::getpid());
  auto first = Coordinator("ipc://" + path);
  EXPECT_EQ(RouterTransport::Bind("ipc://" + path).error().code, ErrorCode::kExhausted);
  auto worker = Worker(*first, "w1");
  ExpectConversation(*first, *worker, "w1");
  worker.reset();
  first.reset();
  // What a killed coordinator leaves behind is no obstacle.
  ASSERT_EQ(::access(path.c_str(), F_OK), 0);
  EXPECT_TRUE(RouterTransport::Bind("ipc://" + path));
  ::unlink(path.c_str());
}

TEST(ZmqTransport, WhatIsNoAddressIsRefused) {
  for (const std::string& endpoint :
       {std::string(), std::string("localhost:7070"), std::string("tcp://"),
        std::string("tcp://192.0.2.1:7070"), std::string("carrier://pigeon"),
        "ipc:///tmp/" + std::string(200, 'x')}) {
    auto router = RouterTransport::Bind(endpoint);
    ASSERT_FALSE(router) << endpoint;
    EXPECT_EQ(router.error().code, ErrorCode::kInvalidInput) << router.error().message;
  }
  for (const std::string& endpoint : {std::string("nonsense"), std::string("ws://192.0.2.1:7070"),
                                      std::string("tcp://127.0.0.1:70") + '\0' + ":1"}) {
    const auto dealer = DealerTransport::Connect(endpoint, "w");
    ASSERT_FALSE(dealer) << endpoint;
    EXPECT_THAT(dealer.error().message, HasSubstr("is not an address"));
  }
  for (const char* port : {"80a", "", "-1", "65536"})
    EXPECT_EQ(RouterTransport::Bind(std::string("tcp://127.0.0.1:") + port).error().code,
              ErrorCode::kInvalidInput)
        << port;
}

// Sends until the router receives a message, or until the time has passed.
std::optional<Envelope> Reach(Transport& dealer, Transport& router,
                              Duration patience = std::chrono::seconds(30)) {
  for (const TimePoint end = SystemClock().Now() + patience; SystemClock().Now() < end;) {
    dealer.Receive({});
    (void)dealer.Send({"", "hello"});
    if (auto heard = router.Receive(std::chrono::milliseconds(10))) return heard;
  }
  return std::nullopt;
}

TEST(ZmqTransport, ConnectsOverIpv6) {
  const UniqueFd probe(::socket(AF_INET6, SOCK_STREAM, 0));
  const sockaddr_in6 loopback{.sin6_family = AF_INET6, .sin6_addr = in6addr_loopback};
  if (::bind(probe.get(), reinterpret_cast<const sockaddr*>(&loopback), sizeof loopback) != 0)
    GTEST_SKIP() << "this machine has no IPv6 loopback address";
  const auto router = *RouterTransport::Bind("tcp://[::1]:*");
  EXPECT_TRUE(Reach(**DealerTransport::Connect(router->endpoint(), "w"), *router));
}

TEST(ZmqTransport, ADealerLeavesAFrozenServerForItsSuccessor) {
  const auto frozen = *RouterTransport::Bind("tcp://127.0.0.1:*");
  const ReservedPort port;
  const std::string standby = port.endpoint();
  const auto dealer = *DealerTransport::Connect(frozen->endpoint() + "," + standby, "w");
  const auto converse = [&](Transport& router) {
    ASSERT_TRUE(Reach(*dealer, router));
    ASSERT_TRUE(router.Send({"w", "welcome"}));
    ASSERT_TRUE(dealer->Receive(std::chrono::seconds(30)));
  };
  converse(*frozen);
  const auto successor = *RouterTransport::Bind(standby);
  converse(*successor);
  while (frozen->counters().disconnections == 0) frozen->Receive(std::chrono::milliseconds(10));
}

TEST(ZmqTransport, ARevokedKeyLosesItsOpenConnection) {
  const CurveKeys server = MakeCurveKeys(), own = MakeCurveKeys();
  const PeerIdentity who{Role::kClient, "alice", "vision"};
  std::atomic<bool> revoked = false;
  using Admitted = std::map<std::string, PeerIdentity>;
  const auto router = *RouterTransport::Bind(
      "tcp://127.0.0.1:*",
      ServerKeys{server,
                 [&](const std::string&) { return revoked ? std::nullopt : std::optional(who); },
                 [&] {
                   return revoked ? Admitted() : Admitted{{own.public_key, who}};
                 }});
  const auto dealer = *DealerTransport::Connect(router->endpoint(), "c",
                                                ClientKeys{"alice", own, server.public_key});
  const auto heard = Reach(*dealer, *router);
  ASSERT_TRUE(heard);
  EXPECT_EQ(heard->sender, who);
  revoked = true;
  while (router->counters().disconnections == 0) router->Receive(std::chrono::milliseconds(10));
  EXPECT_FALSE(Reach(*dealer, *router, std::chrono::milliseconds(300)));
}

TEST(ZmqTransport, SendingToNobodyIsUnavailableAtOnce) {
  auto coordinator = Coordinator();
  EXPECT_EQ(coordinator->Send({"w9", "x"}).error().code, ErrorCode::kUnavailable);
  auto lonely = DealerTransport::Connect("tcp://127.0.0.1:1", "w1");
  EXPECT_EQ((*lonely)->Send({"", "x"}).error().code, ErrorCode::kUnavailable);
  for (const TransportCounters& counters : {coordinator->counters(), (*lonely)->counters()}) {
    EXPECT_EQ(counters.unsent_away, 1u);
    EXPECT_EQ(counters.unsent_full, 0u);
  }
}

TEST(ZmqTransport, AWorkerThatWentAwayIsUnavailable) {
  auto coordinator = Coordinator();
  auto worker = Worker(*coordinator, "w1");
  ExpectConversation(*coordinator, *worker, "w1");
  worker.reset();
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  Status sent;
  while ((sent = coordinator->Send({"w1", "x"})) && std::chrono::steady_clock::now() < deadline)
    coordinator->Receive(milliseconds(2));
  ASSERT_FALSE(sent);
  EXPECT_EQ(sent.error().code, ErrorCode::kUnavailable);
}

TEST(ZmqTransport, StrangersDisturbNobody) {
  auto coordinator = Coordinator();
  auto worker = Worker(*coordinator, "w1");
  ExpectConversation(*coordinator, *worker, "w1");

  Random random(1);
  std::string noise(1 << 20, '\0');
  for (char& c : noise) c = static_cast<char>(random.Bits());
  Stranger browser(coordinator->endpoint()), noisy(coordinator->endpoint()),
      half(coordinator->endpoint()), silent(coordinator->endpoint());
  browser.Say("GET / HTTP/1.1\r\nHost: warpsmith\r\n\r\n");
  noisy.Say(noise);
  half.Say(std::string("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0NU", 14));
  {
    Stranger hasty(coordinator->endpoint());
    hasty.Say(std::string("\xff\0\0\0\0", 5));
  }
  // A ZeroMQ 3 greeting and then a frame of 2^62 bytes.
  Stranger greedy(coordinator->endpoint());
  std::string greeting = std::string("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0NULL", 16);
  greeting.resize(64);
  greedy.Say(greeting + std::string("\x02\x40\0\0\0\0\0\0\0", 9));

  for (int i = 0; i < 20; ++i)
    ExpectConversation(*coordinator, *worker, "w1", "jobs go on " + std::to_string(i));
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  auto lost = [&] {
    return coordinator->counters().failed_handshakes + coordinator->counters().disconnections;
  };
  while (lost() < 2 && std::chrono::steady_clock::now() < deadline)
    coordinator->Receive(milliseconds(5));
  EXPECT_GE(lost(), 2u) << "closed connections are counted";
}

TEST(ZmqTransport, WithoutKeysAnotherUserIsNotAdmitted) {
  if (!AsOtherUser::IsPossible()) GTEST_SKIP() << "only root can act as another user";
  auto coordinator = Coordinator();
  std::unique_ptr<DealerTransport> others;
  {
    const AsOtherUser other;  // libzmq's threads inherit the user.
    others = Worker(*coordinator, "other");
  }
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (coordinator->counters().disconnections < 2) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    ASSERT_FALSE(others->Send({"", "cancel the run"}));
    ASSERT_FALSE(coordinator->Receive(milliseconds(5)));
  }
  auto worker = Worker(*coordinator, "w1");
  ExpectConversation(*coordinator, *worker, "w1");
  EXPECT_FALSE(coordinator->Send({"other", "a job"}));
}

TEST(ZmqTransport, WhatHalfMessagesHoldIsBoundedAndWhoeverHoldsMostGoes) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {.held_bytes = 4 << 20});
  auto worker = Worker(*router, "w1");
  ExpectConversation(*router, *worker, "w1");
  Stranger small(router->endpoint());
  small.SayHalf(1 << 20);
  std::deque<Stranger> large;
  for (int i = 0; i < 5; ++i) large.emplace_back(router->endpoint()).SayHalf(2 << 20);
  const auto closed = [&] {
    return std::ranges::count_if(large, [](Stranger& stranger) { return stranger.IsClosed(); });
  };
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (closed() < 4 && std::chrono::steady_clock::now() < deadline) {
    ExpectConversation(*router, *worker, "w1", "jobs go on");
    router->Receive(milliseconds(5));
  }
  EXPECT_GE(closed(), 4);
  EXPECT_GE(router->counters().turned_away, 4u);
}

TEST(ZmqTransport, WhatIsTakenIsNotHeld) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {.held_bytes = 8 << 20});
  auto worker = Worker(*router, "w1");
  for (int i = 0; i < 40; ++i)
    ExpectConversation(*router, *worker, "w1", std::string(1 << 20, 'x') + std::to_string(i));
  EXPECT_EQ(router->counters().turned_away, 0u);
}

TEST(ZmqTransport, WhoDistrustsItsServerHangsUpOnHalfAMessageThatHoldsTooMuch) {
  const Listener listener;
  auto worker = *DealerTransport::Connect(listener.endpoint, "w1", {}, 1 << 20);
  Stranger server(listener);
  server.SayHalf(2 << 20);
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!server.IsClosed() && std::chrono::steady_clock::now() < deadline)
    worker->Receive(milliseconds(5));
  EXPECT_EQ(worker->counters().turned_away, 1u);
}

TEST(ZmqTransport, AttachmentsThatAreTakenAreNotHeld) {
  auto router = Coordinator();
  auto worker = *DealerTransport::Connect(router->endpoint(), "w1", {}, 4 << 20);
  ExpectConversation(*router, *worker, "w1");
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(router->Send({"w1", "chunk", {}, SharedBytes::Of(std::string(1 << 20, 'x'))}));
    ASSERT_TRUE(worker->Receive(kPatience));
  }
  worker->Receive(milliseconds(120));
  EXPECT_EQ(worker->counters().turned_away, 0u);
}

void AwaitConnections(RouterTransport& router, uint64_t count) {
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (router.counters().connections < count && std::chrono::steady_clock::now() < deadline)
    router.Receive(milliseconds(2));
}

TEST(ZmqTransport, SoManyConnectionsAndNoMore) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {.connections = 2});
  auto first = Worker(*router, "w1"), second = Worker(*router, "w2");
  AwaitConnections(*router, 2);
  ExpectConversation(*router, *first, "w1");
  ExpectConversation(*router, *second, "w2");
  Stranger third(router->endpoint());
  AwaitConnections(*router, 3);
  EXPECT_TRUE(third.IsClosed());
  ExpectConversation(*router, *first, "w1");
  ExpectConversation(*router, *second, "w2");
  EXPECT_EQ(router->counters().turned_away, 1u);
}

TEST(ZmqTransport, WhoTakesAllConnectionsAndSaysNothingLocksNobodyOut) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {.connections = 6});
  auto early = Worker(*router, "w1");
  AwaitConnections(*router, 1);
  ExpectConversation(*router, *early, "w1");
  Stranger slow(router->endpoint(), "127.0.0.2");
  std::deque<Stranger> crowd;
  for (int i = 0; i < 20; ++i) crowd.emplace_back(router->endpoint()).Say("\xff");
  auto late = Worker(*router, "w2");  // from the crowd's own address
  AwaitConnections(*router, 23);
  EXPECT_EQ(router->counters().turned_away, 17u);
  EXPECT_TRUE(crowd.front().IsClosed());
  EXPECT_FALSE(slow.IsClosed());
  ExpectConversation(*router, *late, "w2");
  ExpectConversation(*router, *early, "w1");
}

// A program of this machine that means another socket.
TEST(ZmqTransport, StrangersOnAUnixSocketDisturbNobody) {
  const std::string path = "/tmp/zmq-strangers-test-" + std::to_string(::getpid());
  auto router = Coordinator("ipc://" + path);
  auto worker = Worker(*router, "w1");
  ExpectConversation(*router, *worker, "w1");
  for (const std::string& noise : {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(1 << 20, 'x'),
                                   std::string("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0NU", 14)}) {
    const int fd = ::socket(AF_UNIX, SOCK_STREAM, 0);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    ASSERT_EQ(::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    (void)!::send(fd, noise.data(), noise.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    ExpectConversation(*router, *worker, "w1", "jobs go on");
    ::close(fd);
  }
  ::unlink(path.c_str());
}

TEST(ZmqTransport, AMessageOverTheLimitIsNotSent) {
  auto coordinator = Coordinator();
  auto worker = Worker(*coordinator, "w1");
  ExpectConversation(*coordinator, *worker, "w1");
  const std::string huge(static_cast<size_t>(kMaxMessageBytes) + 1, 'x');
  EXPECT_EQ(worker->Send({"", huge}).error().code, ErrorCode::kInvalidInput);
  ExpectConversation(*coordinator, *worker, "w1", std::string("a\0b", 3));
}

TEST(ZmqTransport, APeerThatReadsNothingIsRefusedMoreInsteadOfFillingMemory) {
  for (const size_t bytes : {1 << 10, 64 << 10}) {
    auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {}, {.of_one = 4 << 20});
    auto deaf = Worker(*router, "w1"), other = Worker(*router, "w2");
    ExpectConversation(*router, *deaf, "w1");
    // Its side takes a thousand, and the kernel some megabytes.
    const size_t most = 1000 + (128 << 20) / bytes;
    size_t sent = 0;
    Status status;
    while (sent < most && (status = router->Send({"w1", std::string(bytes, 'x')}))) ++sent;
    ASSERT_FALSE(status) << bytes;
    EXPECT_EQ(status.error().code, ErrorCode::kUnavailable);
    EXPECT_EQ(router->counters().unsent_full, 1u);
    EXPECT_EQ(router->counters().unsent_away, 0u);
    ExpectConversation(*router, *other, "w2");
    for (; sent > 0; --sent) ASSERT_TRUE(deaf->Receive(kPatience));
    ExpectConversation(*router, *deaf, "w1", "it reads again");
  }
}

TEST(ZmqTransport, WhatWaitedForAPeerGoesWithIt) {
  auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", {}, {}, {.of_all = 16 << 20});
  auto worker = Worker(*router, "w2");
  ExpectConversation(*router, *worker, "w2");
  {
    Stranger deaf(router->endpoint());
    deaf.GreetAsTheDealerW1();
    deaf.Say(std::string("\0\1x", 3));
    ASSERT_TRUE(router->Receive(kPatience));
    while (router->Send({"w1", std::string(kMaxMessageBytes, 'x')})) {
    }
    EXPECT_FALSE(router->Send({"w2", std::string(2 << 20, 'x')}));
    ExpectConversation(*router, *worker, "w2", "small ones pass");
  }
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!router->Send({"w2", std::string(kMaxMessageBytes, 'x')})) {
    ASSERT_LT(std::chrono::steady_clock::now(), deadline);
    router->Receive(milliseconds(5));
  }
  const auto largest = worker->Receive(kPatience);
  ASSERT_TRUE(largest);
  EXPECT_EQ(std::ssize(largest->bytes), kMaxMessageBytes);
}

TEST(ZmqTransport, AnAttachmentComesWithItsMessageAndIsLetGoOfThen) {
  auto coordinator = Coordinator();
  auto worker = Worker(*coordinator, "w");
  ExpectConversation(*coordinator, *worker, "w");
  std::weak_ptr<const void> kept;
  for (const size_t size : {0, 1, 3'000'000}) {
    Envelope envelope{"w", "head", {}, SharedBytes::Of(std::string(size, 'a'))};
    kept = envelope.attachment.keeper;
    ASSERT_TRUE(coordinator->Send(std::move(envelope)));
    const auto heard = worker->Receive(kPatience);
    ASSERT_TRUE(heard);
    EXPECT_EQ(heard->bytes, "head");
    EXPECT_EQ(heard->attachment.view, std::string(size, 'a'));
  }
  coordinator.reset();
  EXPECT_TRUE(kept.expired());
}

TEST(ZmqTransport, WakeEndsAReceiveThatWaitsOrTheNextOne) {
  auto coordinator = Coordinator();
  coordinator->Wake();
  EXPECT_FALSE(coordinator->Receive(kNever));
  std::jthread other([&] {
    std::this_thread::sleep_for(milliseconds(10));
    coordinator->Wake();
  });
  EXPECT_FALSE(coordinator->Receive(kNever));
}

TEST(ZmqTransport, NothingIsMissedByWhoIsJustFallingAsleep) {
  constexpr int kRounds = 3000;
  auto coordinator = Coordinator();
  auto worker = Worker(*coordinator, "w1");
  ASSERT_TRUE(SayUntilHeard(*worker, {"", "here"}));
  ASSERT_TRUE(coordinator->Receive(kPatience));
  std::atomic<int> heard = 0;
  std::jthread other([&] {
    for (int i = 0; i < kRounds; ++i) {
      while (heard < i) std::this_thread::yield();
      i % 3 == 0 ? (void)coordinator->Send({"w1", "news"}) : worker->Wake();
    }
  });
  for (int i = 0; i < kRounds; ++i) {
    EXPECT_EQ(worker->Receive(kNever).has_value(), i % 3 == 0);
    ++heard;
  }
}

TEST(ZmqTransport, AReceiveOfNothingEnds) { EXPECT_FALSE(Coordinator()->Receive(milliseconds(3))); }

TEST(ZmqTransport, AWorkerFindsACoordinatorThatStartsLaterAndOneThatStartsAgain) {
  const ReservedPort port;
  const std::string endpoint = port.endpoint();
  auto worker = *DealerTransport::Connect(endpoint, "w1");
  EXPECT_FALSE(worker->Send({"", "too early"}));
  for (int life = 0; life < 2; ++life) {
    auto coordinator = Coordinator(endpoint);
    ASSERT_TRUE(coordinator);
    ExpectConversation(*coordinator, *worker, "w1");
    coordinator.reset();
    while (worker->Send({"", "anyone?"})) std::this_thread::sleep_for(milliseconds(2));
  }
}

TEST(ZmqTransport, ManyWorkersAreToldApart) {
  auto coordinator = Coordinator();
  std::vector<std::unique_ptr<DealerTransport>> workers;
  for (int i = 0; i < 20; ++i) workers.push_back(Worker(*coordinator, "w" + std::to_string(i)));
  for (int i = 0; i < 20; ++i)
    ExpectConversation(*coordinator, *workers[static_cast<size_t>(i)], "w" + std::to_string(i));
}

// A router that admits one worker, and what that one connects with.
struct Cluster {
  CurveKeys coordinator = MakeCurveKeys(), worker = MakeCurveKeys();
  std::unique_ptr<RouterTransport> router = *RouterTransport::Bind(
      "tcp://127.0.0.1:*",
      ServerKeys{coordinator, [this](const std::string& key) -> std::optional<PeerIdentity> {
                   if (key != worker.public_key) return std::nullopt;
                   return PeerIdentity{Role::kWorker, "gpu-7"};
                 }});
  std::unique_ptr<DealerTransport> Connect(const ClientKeys& keys) const {
    return *DealerTransport::Connect(router->endpoint(), "w1", keys);
  }
};

TEST(ZmqTransport, WithKeysBothSidesKnowWhoTheyTalkTo) {
  Cluster cluster;
  auto worker = cluster.Connect({"gpu-7", cluster.worker, cluster.coordinator.public_key});
  ASSERT_TRUE(SayUntilHeard(*worker, {"", "hello"}));
  const auto heard = cluster.router->Receive(kPatience);
  ASSERT_TRUE(heard);
  EXPECT_EQ(heard->bytes, "hello");
  EXPECT_THAT(heard->peer, StartsWith("gpu-7/w1"));
  EXPECT_EQ(heard->sender, (PeerIdentity{Role::kWorker, "gpu-7"}));
  ASSERT_TRUE(cluster.router->Send({heard->peer, "welcome"}));
  EXPECT_EQ(worker->Receive(kPatience)->bytes, "welcome");
}

TEST(ZmqTransport, StrangersAndImpostorsAreNotHeard) {
  Cluster cluster;
  const std::string& server = cluster.coordinator.public_key;
  const auto stranger = cluster.Connect({"gpu-7", MakeCurveKeys(), server});
  const auto misled = cluster.Connect({"gpu-7", cluster.worker, MakeCurveKeys().public_key});
  const auto in_plain_text = *DealerTransport::Connect(cluster.router->endpoint(), "gpu-7/w2");
  const auto another = cluster.Connect({"gpu-8", cluster.worker, server});
  ASSERT_TRUE(SayUntilHeard(*another, {"", "under another's name"}));
  while (cluster.router->counters().malformed == 0)
    ASSERT_FALSE(cluster.router->Receive(milliseconds(10)));
  EXPECT_FALSE(cluster.router->Receive(milliseconds(300)));
  EXPECT_EQ(cluster.router->counters().malformed, 1u);
  for (const auto* refused : {&stranger, &misled, &in_plain_text}) {
    EXPECT_FALSE((*refused)->Send({"", "hello"}));
    EXPECT_FALSE((*refused)->Receive(milliseconds(1)));
  }
}

TEST(ZmqTransport, WhoIsLetInLaterNeedNotStartAgain) {
  std::atomic<bool> listed = false;
  const CurveKeys coordinator = MakeCurveKeys(), worker = MakeCurveKeys();
  const auto admit = [&](const std::string&) -> std::optional<PeerIdentity> {
    if (!listed) return std::nullopt;
    return PeerIdentity{Role::kWorker, "gpu-7"};
  };
  const auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", ServerKeys{coordinator, admit});
  const auto dealer = *DealerTransport::Connect(
      router->endpoint(), "w1", ClientKeys{"gpu-7", worker, coordinator.public_key});
  while (dealer->counters().failed_handshakes == 0) (void)dealer->Receive(milliseconds(10));
  listed = true;
  EXPECT_TRUE(SayUntilHeard(*dealer, {"", "hello"}));
}

TEST(ZmqTransport, AServersKeyChangesUnderWhoeverIsConnected) {
  const CurveKeys before = MakeCurveKeys(), after = MakeCurveKeys(), worker = MakeCurveKeys();
  const auto admit = [](const std::string&) { return PeerIdentity{Role::kWorker, "gpu-7"}; };
  const ReservedPort port;
  const std::string endpoint = port.endpoint();
  auto router = *RouterTransport::Bind(endpoint, ServerKeys{before, admit});
  ClientKeys keys{"gpu-7", worker, after.public_key};  // the newest, and not in force yet
  keys.next_server_key = [&](const std::string& tried) {
    return tried == after.public_key ? before.public_key : after.public_key;
  };
  const auto dealer = *DealerTransport::Connect(endpoint, "w1", keys);
  for (const CurveKeys& now : {before, after, before}) {
    router.reset();
    router = *RouterTransport::Bind(endpoint, ServerKeys{now, admit});
    std::optional<Envelope> heard;
    while (!heard) {  // what was said into a connection that broke is said again, as everybody does
      (void)dealer->Send({"", "hello"});
      ASSERT_FALSE(dealer->Receive(milliseconds(10)));
      heard = router->Receive(milliseconds(10));
    }
    ASSERT_TRUE(router->Send({heard->peer, "welcome"}));
    ASSERT_TRUE(dealer->Receive(kPatience));
  }
}

TEST(ZmqTransport, NobodyTakesAnothersPlaceByItsName) {
  const CurveKeys coordinator = MakeCurveKeys(), worker = MakeCurveKeys(), thief = MakeCurveKeys();
  const auto admit = [&](const std::string& key) -> std::optional<PeerIdentity> {
    return PeerIdentity{Role::kWorker, key == worker.public_key ? "gpu-7" : "thief"};
  };
  const auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", ServerKeys{coordinator, admit});
  const auto connect = [&](const CurveKeys& keys) {
    return *DealerTransport::Connect(router->endpoint(), "w1",
                                     ClientKeys{"gpu-7", keys, coordinator.public_key});
  };
  const auto honest = connect(worker);
  ASSERT_TRUE(SayUntilHeard(*honest, {"", "hello"}));
  const auto heard = router->Receive(kPatience);
  ASSERT_TRUE(heard);
  const auto other = connect(thief);
  ASSERT_TRUE(SayUntilHeard(*other, {"", "hello"}));
  while (router->counters().malformed == 0) ASSERT_FALSE(router->Receive(milliseconds(10)));
  ASSERT_TRUE(router->Send({heard->peer, "a secret"}));
  const auto got = honest->Receive(kPatience);
  ASSERT_TRUE(got);
  EXPECT_EQ(got->bytes, "a secret");
}

TEST(ZmqTransport, OneKeyThatTakesAllConnectionsLocksNobodyOut) {
  const CurveKeys coordinator = MakeCurveKeys(), worker = MakeCurveKeys(), greedy = MakeCurveKeys();
  const auto admit = [&](const std::string& key) -> std::optional<PeerIdentity> {
    return PeerIdentity{Role::kWorker, key == worker.public_key ? "gpu-7" : "greedy"};
  };
  const auto router = *RouterTransport::Bind("tcp://127.0.0.1:*", ServerKeys{coordinator, admit},
                                             {.connections = 4});
  std::vector<std::unique_ptr<DealerTransport>> dealers;
  const auto is_heard = [&](const std::string& name, const CurveKeys& keys) {
    dealers.push_back(*DealerTransport::Connect(router->endpoint(), "w1",
                                                ClientKeys{name, keys, coordinator.public_key}));
    AwaitConnections(*router, dealers.size());
    return SayUntilHeard(*dealers.back(), {"", "hello"}) && router->Receive(kPatience);
  };
  ASSERT_TRUE(is_heard("gpu-7", worker));
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(is_heard("greedy", greedy));
  EXPECT_TRUE(is_heard("gpu-7", worker));
  EXPECT_GE(router->counters().turned_away, 1u);
  dealers[0]->Receive(milliseconds(2));
  EXPECT_EQ(dealers[0]->counters().disconnections, 0u);
}

TEST(ZmqTransport, ASignalDoesNotDisturbWhoeverLooksAtKeys) {
  struct sigaction nothing {
  }, before{};
  nothing.sa_handler = [](int) {};
  ASSERT_EQ(sigaction(SIGUSR1, &nothing, &before), 0);
  Cluster cluster;
  for (int round = 0; round < 20; ++round) {
    for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task"))
      syscall(SYS_tgkill, getpid(), std::stoi(thread.path().filename()), SIGUSR1);
    std::this_thread::sleep_for(milliseconds(1));
  }
  const auto worker = cluster.Connect({"gpu-7", cluster.worker, cluster.coordinator.public_key});
  EXPECT_TRUE(SayUntilHeard(*worker, {"", "hello"}));
  sigaction(SIGUSR1, &before, nullptr);
}

TEST(ZmqTransport, ASignalCutsNoMessageInTwo) {
  struct sigaction nothing {
  }, before{};
  nothing.sa_handler = [](int) {};
  ASSERT_EQ(sigaction(SIGUSR1, &nothing, &before), 0);
  auto router = Coordinator();
  auto worker = Worker(*router, "w1");
  ExpectConversation(*router, *worker, "w1");
  int sent = 0;
  {
    const std::jthread signals([sender = pthread_self()](std::stop_token stop) {
      while (!stop.stop_requested()) pthread_kill(sender, SIGUSR1);
    });
    while (sent < 20'000 && router->Send({"w1", "chunk", {}, SharedBytes::Of("bytes")})) ++sent;
  }
  sigaction(SIGUSR1, &before, nullptr);
  ASSERT_EQ(sent, 20'000);
  for (; sent > 0; --sent) ASSERT_EQ(worker->Receive(kPatience).value().attachment.view, "bytes");
}

TEST(ZmqTransport, ABrokenKeyIsNotCalledAWrongAddress) {
  const CurveKeys good = MakeCurveKeys();
  CurveKeys broken = good;
  broken.secret_key[7] = '"';  // none of Z85
  const auto bound = RouterTransport::Bind("tcp://127.0.0.1:*", ServerKeys{broken, {}});
  const auto connected = DealerTransport::Connect("tcp://127.0.0.1:1", "w1",
                                                  ClientKeys{"gpu-7", good, broken.secret_key});
  for (const Error& error : {bound.error(), connected.error()}) {
    EXPECT_EQ(error.code, ErrorCode::kCorrupt) << error.message;
    EXPECT_THAT(error.message, HasSubstr("key"));
  }
}

TEST(ZmqTransport, NothingIsSaidToOtherMachinesInPlainText) {
  for (const char* open : {"tcp://0.0.0.0:*", "tcp://*:*", "tcp://192.0.2.1:7411",
                           "tcp://127.0.0.1.example.org:7411"}) {
    const auto bound = RouterTransport::Bind(open);
    ASSERT_FALSE(bound) << open;
    EXPECT_EQ(bound.error().code, ErrorCode::kInvalidInput);
    EXPECT_THAT(bound.error().message, HasSubstr("warpsmith keys create"));
  }
  EXPECT_EQ(DealerTransport::Connect("tcp://coordinator:7411", "w1").error().code,
            ErrorCode::kInvalidInput);
}

TEST(ZmqTransport, APeerThatIsBusyMissesNothingOfWhatItAskedFor) {
  constexpr int kGrants = 100'000;
  auto coordinator = Coordinator();
  const auto worker = Worker(*coordinator, "w1");
  ExpectConversation(*coordinator, *worker, "w1");
  for (int i = 0; i < kGrants; ++i)
    ASSERT_TRUE(coordinator->Send({"w1", std::string(300, 'g') + std::to_string(i)})) << i;
  for (int i = 0; i < kGrants; ++i) {
    const auto heard = worker->Receive(kPatience);
    ASSERT_TRUE(heard) << i;
    ASSERT_EQ(heard->bytes.substr(300), std::to_string(i));
  }
}

TEST(ZmqTransport, RoutingIdsAreDifferentAndFit) {
  const std::string one = MakeRoutingId("worker");
  EXPECT_NE(one, MakeRoutingId("worker"));
  EXPECT_LE(one.size(), 255u);
  EXPECT_TRUE(one.starts_with("worker-"));
}

}  // namespace
}  // namespace warpsmith
