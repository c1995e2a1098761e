#include "policy/llm/model_client.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <atomic>
#include <thread>

#include "common/net/http_listener.h"
#include "common/runtime/bounded_queue.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

// A server that holds each reply until the test releases it, so no assertion depends on timing.
class HeldServer {
 public:
  // Without `slots`, the server has no route for its load.
  explicit HeldServer(std::optional<int> slots = {}) : slots_(slots) {
    ListeningSocket socket = ListenAt("127.0.0.1:0").value();
    port_ = socket.port;
    http_ = std::jthread([this, fd = std::move(socket.fd)](const std::stop_token& stop) mutable {
      HttpListener(std::move(fd), {.max_connections = 80})
          .ServeInThreads([this](const auto& request) { return Serve(request); }, stop);
    });
  }
  ~HeldServer() { releases_.Close(); }
  HeldServer(const HeldServer&) = delete;
  HeldServer& operator=(const HeldServer&) = delete;

  [[nodiscard]] Replica AsReplica() const {
    return {.server = {.url = fmt::format("http://127.0.0.1:{}/v1", port_)}};
  }
  void AwaitRequests(int count) {
    for (int i = 0; i < count; ++i) ASSERT_TRUE(arrivals_.PopFor(std::chrono::minutes(1)));
  }
  void Release() { releases_.Push(1); }
  // Refuses the next requests as vLLM does during `/pause?mode=wait`.
  void PauseFor(int requests) { paused_for_ = requests; }
  void FailRequests() { fails_ = true; }
  [[nodiscard]] int polls() const { return polls_; }

 private:
  HttpListener::Reply Serve(const HttpListener::Request& request) {
    const bool is_poll = request.path == "/metrics";
    if (!is_poll && paused_for_-- > 0)
      return {503, R"({"error":{"message":"Generation is paused. Please retry."}})"};
    if (!is_poll && fails_) return {500, R"({"error":{"message":"Internal server error"}})"};
    const std::string body = is_poll ? Gauges() : Complete();
    return {body.empty() ? 404 : 200, body};
  }
  std::string Gauges() {
    ++polls_;
    if (!slots_) return "";
    const int open = open_;
    return fmt::format("vllm:num_requests_running {}\nvllm:num_requests_waiting {}\n",
                       std::min(open, *slots_), std::max(open - *slots_, 0));
  }
  std::string Complete() {
    ++open_;
    arrivals_.Push(1);
    releases_.Pop();
    --open_;
    return R"({"choices": [{"message": {"content": "x"}, "finish_reason": "stop"}]})";
  }

  const std::optional<int> slots_;
  BoundedQueue<int> arrivals_{1000}, releases_{1000};
  std::atomic<int> open_ = 0, polls_ = 0, paused_for_ = 0;
  std::atomic<bool> fails_ = false;
  int port_ = 0;
  std::jthread http_;
};

class ModelClientTest : public ::testing::Test {
 protected:
  void Ask(const std::vector<size_t>& replicas, CachedReplica cached = {}) {
    client_.Ask(++last_id_, model_, replicas, true,
                {.dialect = model_.dialect, .body = "{}", .cached = std::move(cached)},
                [this](const ModelAnswer& answer, const auto&) {
                  answers_.Push(std::holds_alternative<ModelReply>(answer));
                });
  }
  void Reply(HeldServer& server) {
    server.Release();
    ASSERT_EQ(answers_.PopFor(std::chrono::minutes(1)), true);
  }
  ServerLoad Load() { return client_.LoadOf(model_).value_or(ServerLoad()); }

  ModelServer model_{.name = "m", .training = {.base = "base"}, .dialect = FindDialect("vllm")};
  BoundedQueue<bool> answers_{1000};
  uint64_t last_id_ = 0;
  ModelClient client_;
};

TEST_F(ModelClientTest, FindsTheSlotsOfAServer) {
  HeldServer server(4);
  model_.replicas = {server.AsReplica()};
  EXPECT_EQ(client_.LoadOf(model_), std::nullopt);
  for (int i = 0; i < 12; ++i) Ask({0});
  server.AwaitRequests(12);
  EXPECT_EQ(Load().room, 67U);
  const TimePoint hung = SystemClock().Now() + std::chrono::minutes(1);
  while (Load().slots != 4 && SystemClock().Now() < hung) {
    Reply(server);
    Ask({0});
  }
  EXPECT_EQ(Load().room, 7U);
}

TEST_F(ModelClientTest, AnEpisodeLeavesAFullReplicaAndStaysAtTheNewOne) {
  HeldServer first;
  HeldServer second;
  model_.replicas = {first.AsReplica(), second.AsReplica()};
  for (int i = 0; i < kInitialSlots; ++i) Ask({0, 1});
  first.AwaitRequests(kInitialSlots);
  const auto cached = std::make_shared<EpisodeCache>(false);
  Ask({0, 1}, cached);
  second.AwaitRequests(1);
  Reply(second);
  Reply(first);
  Ask({0, 1}, cached);
  second.AwaitRequests(1);
  EXPECT_EQ(Load().slots, 2U * kInitialSlots);
}

TEST_F(ModelClientTest, ARemovedReplicaFinishesItsRequestAndGetsNoOther) {
  HeldServer removed;
  HeldServer added;
  model_.replicas = {removed.AsReplica()};
  Ask({0});
  removed.AwaitRequests(1);
  client_.SetReplicas(model_, std::vector{added.AsReplica()});
  Ask({0});
  added.AwaitRequests(1);
  EXPECT_EQ(Load().replicas, 1U);
  EXPECT_THAT(client_.ReplicasInUse(model_), testing::ElementsAre(0, 1));
  Reply(removed);
  EXPECT_THAT(client_.ReplicasInUse(model_), testing::ElementsAre(1));
}

TEST_F(ModelClientTest, APausedReplicaKeepsItsRequestAndCausesNoBackoff) {
  HeldServer paused;
  HeldServer other;
  model_.replicas = {paused.AsReplica(), other.AsReplica()};
  model_.rules.backoff = model_.rules.longest_backoff = std::chrono::hours(1);
  paused.PauseFor(5);
  Ask({0, 1});
  paused.AwaitRequests(1);
  Reply(paused);
}

TEST_F(ModelClientTest, ARetryGoesToAnotherReplicaWithoutBackoff) {
  HeldServer broken;
  HeldServer other;
  model_.replicas = {broken.AsReplica(), other.AsReplica()};
  model_.rules.backoff = model_.rules.longest_backoff = model_.rules.patience / 2;
  broken.FailRequests();
  Ask({0, 1});
  other.AwaitRequests(1);
  Reply(other);
}

TEST_F(ModelClientTest, ADroppedRequestIsBilled) {
  HeldServer server;
  model_.replicas = {server.AsReplica()};
  const auto report = [this](const Spending& rest) { answers_.Push(rest.tokens >= 1000); };
  client_.Ask(1, model_, {0}, true,
              {.dialect = model_.dialect,
               .body = std::string(3000, ' '),
               .bill = std::make_shared<Bill>(TokenPrices(), report)},
              [](const ModelAnswer&, const auto&) { ADD_FAILURE(); });
  server.AwaitRequests(1);
  client_.Drop(1);
  EXPECT_EQ(answers_.PopFor(std::chrono::minutes(1)), true);
}

// The body is that of SGLang 1.0.
TEST(CallWeightRoute, TellsAnUnflushedCacheFromARejectedLoad) {
  ListeningSocket socket = ListenAt("127.0.0.1:0").value();
  const Replica replica{.admin = {.url = fmt::format("http://127.0.0.1:{}/v1", socket.port)}};
  const std::jthread http([&](const std::stop_token& stop) {
    HttpListener(std::move(socket.fd), {})
        .ServeInThreads(
            [](const auto& request) {
              return HttpListener::Reply{400, request.body};
            },
            stop);
  });
  const auto code = [&](const std::string& message) {
    return CallWeightRoute({.dialect = FindDialect("sglang")}, replica, "/update_weights_from_disk",
                           R"({"success": false, "message": ")" + message + R"("})")
        .error()
        .code;
  };
  EXPECT_EQ(code("Weights were updated, but the cache was not flushed because requests are still "
                 "running or queued."),
            ErrorCode::kCorrupt);
  EXPECT_EQ(code("Failed to update weights. Rolling back."), ErrorCode::kInvalidInput);
}

TEST_F(ModelClientTest, AHostedModelKeepsItsConcurrencyAndIsNotPolled) {
  HeldServer server(4);
  model_.replicas = {server.AsReplica()};
  model_.training.base.clear();
  model_.concurrency = 2;
  for (int i = 0; i < 5; ++i) Ask({0});
  server.AwaitRequests(2);
  EXPECT_EQ(Load().waiting, 3U);
  client_.Drop(5);
  client_.Drop(1);
  server.AwaitRequests(1);
  EXPECT_EQ(Load().waiting, 1U);
  EXPECT_EQ(server.polls(), 0);
}

}  // namespace
}  // namespace warpsmith
