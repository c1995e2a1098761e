if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(run ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/run --warpsmith $<TARGET_FILE:warpsmith>)
  add_test(NAME Mutants.SomeFailOnTheHostDevice COMMAND ${run} --language triton axpy product square_product)
  add_test(NAME Mutants.AllFailOnTheHostDevice COMMAND ${run})
  set_tests_properties(Mutants.SomeFailOnTheHostDevice Mutants.AllFailOnTheHostDevice PROPERTIES
    LABELS integration TIMEOUT 3600 ENVIRONMENT XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache)
  set_tests_properties(Mutants.AllFailOnTheHostDevice PROPERTIES LABELS full)
endif()
