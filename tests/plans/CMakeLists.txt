add_executable(evaluate_plans evaluate_plans.cc)
target_link_libraries(evaluate_plans PRIVATE warpsmith_suite warpsmith_wire)

add_test(NAME Plans.MeanTheSameInCppAndPython
  COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/agreement_test.py)
set_tests_properties(Plans.MeanTheSameInCppAndPython PROPERTIES
  TIMEOUT 300
  ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:evaluate_plans>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src")
