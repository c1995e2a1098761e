set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(search_core
  SRCS core/effect_model.cc core/explored_paths.cc core/neighbors.cc core/run_search.cc core/scores.cc core/shared_effects.cc
       core/task_search.cc
  DEPS generator_fusion model base)
warpsmith_library(policy_search
  SRCS shell/fusion_spaces.cc shell/search_policy.cc
  DEPS search_core graph_tracer policy_core runtime)
warpsmith_test(policy_search_test THREADED
  SRCS core/run_search_test.cc shell/search_policy_test.cc
  DEPS policy_search)
