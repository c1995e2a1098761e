// The bodies are those that vLLM 0.36 and SGLang 1.0.1 return.
#include "common/serving/core/weight_routes.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

using ::testing::HasSubstr;

TEST(WeightRoutes, OnlyRoutesThatChangeWeightsTakeSglangsAdminKey) {
  for (const char* path : {"/model_info", "/v1/models"}) EXPECT_FALSE(NeedsAdminKey(path)) << path;
  for (const char* path :
       {"/load_lora_adapter", "/unload_lora_adapter", "/update_weights_from_disk"})
    EXPECT_TRUE(NeedsAdminKey(path)) << path;
}

TEST(WeightRoutes, AdviceNamesTheMissingFlag) {
  struct Refusal {
    const char *dialect, *path;
    int status;
    const char *body, *advice;
  };
  const char* const load = "/v1/load_lora_adapter";
  for (const Refusal& one : {
           Refusal{"vllm", load, 404, R"({"detail":"Not Found"})",
                   "VLLM_ALLOW_RUNTIME_LORA_UPDATING=1"},
           {"vllm", load, 500, "Worker failed with error 'LoRA is not enabled.", "--enable-lora"},
           {"vllm", load, 500, "LoRA rank 32 is greater than max_lora_rank 16.", "--max-lora-rank"},
           {"vllm", load, 404, "Loading lora x failed: No adapter found for <path>", "same path"},
           {"vllm", load, 400,
            "Local LoRA adapter path is outside the configured allowed prefixes.",
            "VLLM_RUNTIME_LORA_ALLOWED_PATH_PREFIXES"},
           {"vllm", load, 400, "Local LoRA adapter path must exist and be accessible.",
            "same path"},
           {"vllm", load, 401, R"({"error":"Unauthorized"})", "--api-key"},
           {"vllm", "/weight_info", 404, "", "VLLM_SERVER_DEV_MODE=1"},
           {"sglang", "/model_info", 401, R"({"error":"Unauthorized"})", "--api-key"},
           {"sglang", "/load_lora_adapter", 401, R"({"error":"Unauthorized"})", "admin_key_env"},
           {"sglang", "/load_lora_adapter", 400,
            "data-parallel replicas are not supported for dynamic lora loading", "--dp-size"},
           {"sglang", "/update_weights_from_disk", 403, "This endpoint requires admin API key",
            "start SGLang with --admin-api-key"},
           {"sglang", "/update_weights_from_disk", 400,
            "Failed to get weights iterator: Repo id must be in the form 'repo_name'", "same path"},
       })
    EXPECT_THAT(WeightRouteAdvice(*FindDialect(one.dialect), one.path, one.status, one.body),
                HasSubstr(one.advice))
        << one.path << " " << one.body;
}

TEST(WeightRoutes, OtherRefusalsGetNoAdvice) {
  EXPECT_EQ(WeightRouteAdvice(*FindDialect("vllm"), "/v1/unload_lora_adapter", 404,
                              "The lora adapter 'x' cannot be found."),
            "");
  EXPECT_EQ(WeightRouteAdvice(*FindDialect("vllm"), "/collective_rpc", 403, ""), "");
}

}  // namespace
}  // namespace warpsmith
