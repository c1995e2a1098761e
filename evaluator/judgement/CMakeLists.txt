# What a measurement means, without any device: the oracle's half of the worker's decisions.
warpsmith_library(judgement
  SRCS accepted_sizes.cc checked_profile.cc device_memory.cc evaluation.cc launch_substitutes.cc nearby_case.cc quantization.cc statistics.cc step_groups.cc thin_cases.cc timing_rules.cc verdict.cc wrong_tiles.cc
  DEPS suite json model base fmt::fmt)
warpsmith_test(judgement_test
  SRCS accepted_sizes_test.cc checked_profile_test.cc device_memory_test.cc evaluation_test.cc launch_substitutes_test.cc nearby_case_test.cc statistics_test.cc step_groups_test.cc thin_cases_test.cc timing_rules_test.cc verdict_test.cc
  DEPS judgement)
