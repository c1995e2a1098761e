#include "common/serving/core/weight_routes.h"

#include <algorithm>
#include <array>

namespace warpsmith {
namespace {

// The first rule that matches a refusal applies. An empty text or a status of 0 matches any.
struct AdviceRule {
  std::string_view dialect, path;
  int status = 0;
  std::string_view phrase, advice;
};

constexpr std::string_view kUnreadableFolder =
    "the server must be able to read the weights' folder at the same path";

// The phrases are those of the versions in tests/servers.
constexpr std::array kAdviceRules = {
    AdviceRule{"", "", 0, "No adapter found", kUnreadableFolder},
    AdviceRule{"", "", 0, "Repo id must be in the form", kUnreadableFolder},
    AdviceRule{"", "", 0, "path must exist and be accessible", kUnreadableFolder},
    AdviceRule{"", "", 0, "LoRA is not enabled", "start the server with --enable-lora"},
    AdviceRule{"vllm", "", 0, "greater than max_lora_rank",
               "raise vLLM's --max-lora-rank to at least policy.lora_rank"},
    AdviceRule{"vllm", "", 0, "Local LoRA adapter path",
               "set vLLM's VLLM_RUNTIME_LORA_ALLOWED_PATH_PREFIXES to the puller's directory"},
    AdviceRule{"vllm", "/v1/load_lora_adapter", 404, "",
               "start vLLM with --enable-lora and VLLM_ALLOW_RUNTIME_LORA_UPDATING=1"},
    AdviceRule{"vllm", "/weight_info", 404, "",
               "full weights need vLLM 0.33 or later with VLLM_SERVER_DEV_MODE=1"},
    AdviceRule{"sglang", "", 0, "incompatible with the current LoRA memory pool",
               "start SGLang with --lora-target-modules all and a --max-lora-rank of at least "
               "policy.lora_rank"},
    AdviceRule{"sglang", "", 0, "data-parallel replicas are not supported",
               "start one SGLang server per replica, without --dp-size, and list each in `url`"},
    AdviceRule{"sglang", "", 403, "",
               "start SGLang with --admin-api-key, and give that key in the model's "
               "admin_key_env or admin_key_file"},
};

}  // namespace

bool NeedsAdminKey(std::string_view path) { return path != "/v1/models" && path != "/model_info"; }

std::string WeightRouteAdvice(const Dialect& dialect, std::string_view path, int status,
                              std::string_view body) {
  if (status == 401)
    return dialect.name == "sglang" && NeedsAdminKey(path)
               ? "give the server's --admin-api-key in the model's admin_key_env or admin_key_file"
               : "give the server's --api-key in the model's key_env or key_file";
  const auto* rule = std::ranges::find_if(kAdviceRules, [&](const AdviceRule& one) {
    return (one.dialect.empty() || one.dialect == dialect.name) &&
           (one.path.empty() || one.path == path) && (one.status == 0 || one.status == status) &&
           body.find(one.phrase) != std::string_view::npos;
  });
  return rule == kAdviceRules.end() ? "" : std::string(rule->advice);
}

}  // namespace warpsmith
