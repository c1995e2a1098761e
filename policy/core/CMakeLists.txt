set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(policy_core
  SRCS batch_policy.cc family.cc history.cc observation.cc reference.cc vocabulary.cc
  DEPS model base fmt::fmt)
warpsmith_test(policy_core_test
  SRCS history_test.cc observation_test.cc reference_test.cc
  DEPS policy_core)
