warpsmith_test(growth_test TIMED NO_SANITIZE SRCS growth_test.cc DEPS json model suite)

if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_input_limits.py)
  add_test(NAME InputLimits.AreThoseOfTheManual COMMAND ${pytest} -k "not slow")
  add_test(NAME InputLimits.AreThoseOfTheManualInSlowCases COMMAND ${pytest} -k slow)
  set_tests_properties(InputLimits.AreThoseOfTheManual InputLimits.AreThoseOfTheManualInSlowCases PROPERTIES
    LABELS integration TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/engine:${PROJECT_SOURCE_DIR}/tests/support;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(InputLimits.AreThoseOfTheManualInSlowCases PROPERTIES LABELS "integration,full")
endif()
