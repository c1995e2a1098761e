# What ships must work: every starter compiles and resolves for every case of its task, on both kinds of
# device. No GPU needed.
warpsmith_test(starters_test SRCS starters_test.cc DEPS suite cuda_compiler host_compiler host LABELS integration)
target_compile_definitions(starters_test PRIVATE WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")

# CI checks the operator suite's structure and a few starters. The label `full` verifies every starter.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(operators_test ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/operators_test.py
      $<TARGET_FILE:warpsmith>)
  set(cache ENVIRONMENT XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache)
  add_test(NAME Operators.AreCompleteAndSampleStartersVerify COMMAND ${operators_test} Quick)
  set_tests_properties(Operators.AreCompleteAndSampleStartersVerify PROPERTIES
    LABELS integration TIMEOUT 300 ${cache})
  add_test(NAME Operators.LintAndAllStartersVerify COMMAND ${operators_test} Full)
  set_tests_properties(Operators.LintAndAllStartersVerify PROPERTIES LABELS full TIMEOUT 1800 ${cache})
endif()
