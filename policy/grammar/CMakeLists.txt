set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(policy_grammar
  SRCS cuda_text.cc elementwise_family.cc elementwise_text.cc families.cc random_policy.cc
       row_family.cc row_program.cc transpose_family.cc writable.cc
  DEPS policy_core suite model base fmt::fmt)
# For tests of everybody who needs real tasks.
warpsmith_library(shipped_tasks SRCS shipped_tasks.cc DEPS model)
warpsmith_test(policy_grammar_test
  SRCS grammar_test.cc writable_test.cc
  DEPS policy_grammar shipped_tasks)
target_compile_definitions(policy_grammar_test PRIVATE WARPSMITH_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
