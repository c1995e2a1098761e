# tools/compare-generator builds this program in two revisions.
add_executable(generated_sources generated_sources.cc)
target_link_libraries(generated_sources PRIVATE warpsmith_graph_tracer warpsmith_lowering warpsmith_host)

if(WARPSMITH_TORCH)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider
             ${CMAKE_CURRENT_SOURCE_DIR}/operations_test.py)
  add_test(NAME Generator.OperationsMatchPyTorchOnSpecialValues COMMAND ${pytest} -k "not exhaustive")
  add_test(NAME Generator.OperationsMatchPyTorchInEveryDtypeAndSchedule COMMAND ${pytest} -k exhaustive)
  set(layouts ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/layouts_test.py)
  add_test(NAME Generator.AConvolutionKeepsChannelsLast COMMAND ${layouts} -k "not every")
  add_test(NAME Generator.DefaultsSuitEveryLayout COMMAND ${layouts} -k every)
  set_tests_properties(Generator.AConvolutionKeepsChannelsLast PROPERTIES LABELS integration)
  set_tests_properties(Generator.DefaultsSuitEveryLayout PROPERTIES LABELS full RUN_SERIAL TRUE)
  set_tests_properties(Generator.OperationsMatchPyTorchOnSpecialValues PROPERTIES LABELS integration)
  set_tests_properties(Generator.OperationsMatchPyTorchInEveryDtypeAndSchedule PROPERTIES LABELS full)
  set_tests_properties(Generator.OperationsMatchPyTorchOnSpecialValues
                       Generator.AConvolutionKeepsChannelsLast Generator.DefaultsSuitEveryLayout
                       Generator.OperationsMatchPyTorchInEveryDtypeAndSchedule PROPERTIES
    TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src")
endif()
