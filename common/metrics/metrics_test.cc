#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <sys/socket.h>

#include <vector>

#include "common/base/unique_fd.h"
#include "common/metrics/server.h"
#include "common/runtime/files.h"
#include "tests/support/http_get.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::Not;

HttpAnswer Get(const MetricsServer& server, const std::string& path) {
  return HttpGet(server.port(), path);
}

TEST(Metrics, AnAddressThatIsNoneIsRefusedAndAnEmptyOneIsNoServer) {
  const auto wrong = MetricsServer::Start("nonsense:9464", "test");
  ASSERT_FALSE(wrong);
  EXPECT_THAT(wrong.error().message, HasSubstr("is not HOST:PORT"));
  EXPECT_EQ(MetricsServer::Start("", "test").value(), nullptr);
}

TEST(Metrics, NobodyListensOnAllInterfacesWithoutSayingSo) {
  for (const char* listen : {"0", ":0", "+0", "127.0.0.1:0,0", "127.0.0.1:0s"}) {
    const auto wrong = MetricsServer::Start(listen, "test");
    ASSERT_FALSE(wrong) << listen;
    EXPECT_THAT(wrong.error().message, HasSubstr("write 127.0.0.1:9464")) << listen;
  }
  EXPECT_NE(MetricsServer::Start("0.0.0.0:0", "test").value(), nullptr);
}

TEST(Metrics, WhoFindsItsPortTakenGoesOnWithout) {
  const auto first = MetricsServer::Start("127.0.0.1:0", "test").value();
  const auto second = MetricsServer::Start("127.0.0.1:" + std::to_string(first->port()), "test");
  ASSERT_TRUE(second) << second.error().message;
  EXPECT_EQ(*second, nullptr);
  EXPECT_EQ(Get(*first, "/healthz").status, 200);
}

TEST(TimedMetrics, WhoeverConnectsAndSaysNothingDelaysNobody) {
  const auto server = MetricsServer::Start("127.0.0.1:0", "test").value();
  const auto waits_for_the_silent = [&] {
    std::vector<UniqueFd> silent;
    sockaddr_in address{.sin_family = AF_INET,
                        .sin_port = htons(static_cast<uint16_t>(server->port())),
                        .sin_addr = {htonl(INADDR_LOOPBACK)}};
    for (int i = 0; i < 16; ++i) {
      silent.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
      EXPECT_EQ(
          ::connect(silent.back().get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    }
    EXPECT_EQ(Get(*server, "/healthz").status, 200);
    char byte;
    return ::recv(silent[0].get(), &byte, 1, MSG_DONTWAIT) == 0;  // it was sent away before that
  };
  // A busy machine may be slow once.
  EXPECT_FALSE(waits_for_the_silent() && waits_for_the_silent() && waits_for_the_silent());
}

TEST(Metrics, AProcessLivesWhileItStartsAndIsReadyOnceItSaysSo) {
  ManualClock clock;
  const auto server = MetricsServer::Start("127.0.0.1:0", "test", clock).value();
  EXPECT_EQ(Get(*server, "/healthz").status, 200);
  EXPECT_EQ(Get(*server, "/readyz").status, 503);
  std::string why = "the store cannot be written";
  const auto tell = [&](MetricSheet& sheet) {
    sheet.Add("warpsmith_store_up", why.empty());
    return why;
  };
  server->Turned(tell);
  EXPECT_THAT(Get(*server, "/readyz").body, HasSubstr(why));
  EXPECT_THAT(Get(*server, "/metrics").body, HasSubstr("\nwarpsmith_store_up 0\n"));
  why.clear();
  server->Turned(tell);
  EXPECT_EQ(Get(*server, "/readyz").status, 503) << "it is asked once a second";
  clock.Advance(std::chrono::seconds(1));
  server->Turned(tell);
  EXPECT_EQ(Get(*server, "/readyz").status, 200);
  EXPECT_THAT(Get(*server, "/metrics").body, HasSubstr("\nwarpsmith_store_up 1\n"));
  EXPECT_EQ(Get(*server, "/").status, 404);
}

TEST(Metrics, ALoopThatHangsIsToldAndWhatItSaidBeforeIsNot) {
  ManualClock clock;
  const auto server = MetricsServer::Start("127.0.0.1:0", "test", clock).value();
  const auto tell = [](MetricSheet& sheet) {
    sheet.Add("warpsmith_store_up", 1);
    return "";
  };
  server->Turned(tell);
  clock.Advance(std::chrono::seconds(29));
  EXPECT_EQ(Get(*server, "/healthz").status, 200);
  clock.Advance(std::chrono::seconds(1));
  EXPECT_EQ(Get(*server, "/healthz").status, 503);
  EXPECT_THAT(Get(*server, "/readyz").body, HasSubstr("is stalled"));
  EXPECT_THAT(Get(*server, "/metrics").body, Not(HasSubstr("store_up")));
  EXPECT_THAT(Get(*server, "/metrics").body, HasSubstr("warpsmith_build_info"));
  server->Turned(tell);
  EXPECT_EQ(Get(*server, "/healthz").status, 200);
}

TEST(Metrics, WhatIsNotToldAnyMoreIsGone) {
  MetricSheet sheet;
  Timings timings;
  timings.Observe(std::chrono::milliseconds(250));
  sheet.Add("warpsmith_run_best_speedup", 1.5, {{"run", "7"}});
  sheet.Add("warpsmith_queue_wait_seconds", timings);
  EXPECT_THAT(sheet.Text("test"), HasSubstr("warpsmith_run_best_speedup{run=\"7\"} 1.5\n"));
  EXPECT_THAT(sheet.Text("test"), HasSubstr("warpsmith_queue_wait_seconds_sum 0.25\n"));
  EXPECT_THAT(MetricSheet().Text("test"), Not(HasSubstr("best_speedup")));
}

TEST(Metrics, ThePageForPeopleTellsOfEachAndOfNoOther) {
  const std::string page = ReadFile(WARPSMITH_DOCS "/reference/metrics.md").value();
  const char* types[] = {"counter", "gauge", "summary", "untyped", "histogram"};
  for (const MetricDescription& metric : AllMetrics())
    EXPECT_THAT(page, HasSubstr("| `" + std::string(metric.name) + "` | " +
                                types[static_cast<size_t>(metric.type)] + " |"));
  size_t rows = 0;
  for (size_t at = 0; (at = page.find("\n| `warpsmith_", at)) != page.npos; ++at) ++rows;
  EXPECT_EQ(rows, AllMetrics().size());
}

}  // namespace
}  // namespace warpsmith
