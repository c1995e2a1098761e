#include "policy/llm/core/load_reading.h"

#include <gmock/gmock.h>

#include <string>

namespace warpsmith {
namespace {

TEST(ReadLoad, SumsVllmsGaugesOverItsEngines) {
  constexpr std::string_view kBody = R"(# HELP vllm:num_requests_running Number of requests.
# TYPE vllm:num_requests_running gauge
vllm:num_requests_running{engine="0",model_name="a {b} c"} 60.0
vllm:num_requests_running{engine="1",model_name="a {b} c"} 4.0 1700000000
vllm:num_requests_waiting_by_reason{engine="0",reason="capacity"} 7.0
vllm:kv_cache_usage_perc{engine="0"} 0.5
vllm:kv_cache_usage_perc{engine="1"} 0.25
vllm:num_requests_waiting 7)";
  EXPECT_EQ(ReadLoad(*FindLoadRoute("vllm"), kBody), (LoadReading{64, 7, 0.375}));
}

TEST(ReadLoad, ReadsSglangsLoads) {
  constexpr std::string_view kBody = R"(# TYPE sglang_num_running_reqs gauge
sglang_num_running_reqs{dp_rank="0"} 12
sglang_num_waiting_reqs{dp_rank="0"} 0
sglang_num_waiting_uncached_tokens{dp_rank="0"} 900
sglang_token_usage{dp_rank="0"} 0.25
)";
  EXPECT_EQ(ReadLoad(*FindLoadRoute("sglang"), kBody), (LoadReading{12, 0, 0.25}));
  EXPECT_EQ(FindLoadRoute("openai"), nullptr);
}

TEST(ReadLoad, RejectsAnythingButTwoCounts) {
  const LoadRoute& route = *FindLoadRoute("vllm");
  EXPECT_EQ(ReadLoad(route, ""), std::nullopt);
  EXPECT_EQ(ReadLoad(route, R"({"detail": "Not Found"})"), std::nullopt);
  for (const std::string rest : {"", " ", " -1", " nan", " inf", " 1e30", " x", "{a=\"1\" 2"})
    EXPECT_EQ(ReadLoad(route, "vllm:num_requests_running 1\nvllm:num_requests_waiting" + rest),
              std::nullopt)
        << rest;
}

}  // namespace
}  // namespace warpsmith
