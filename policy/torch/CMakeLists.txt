set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(safetensors
  SRCS safetensors.cc
  DEPS runtime base fmt::fmt nlohmann_json::nlohmann_json)
# No fmt in sources that include torch: the wheel brings headers of another version.
warpsmith_library(policy_torch TORCH
  SRCS grammar_network.cc grammar_policy.cc
  DEPS safetensors policy_grammar policy_core base)
warpsmith_test(safetensors_test PARSES SRCS safetensors_test.cc DEPS safetensors)
