# These tests evaluate the solution corpus in suites/solutions.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  function(warpsmith_solutions name label)
    add_test(NAME Solutions.${name}
      COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --warpsmith $<TARGET_FILE:warpsmith> ${ARGN})
    set_tests_properties(Solutions.${name} PROPERTIES LABELS ${label} TIMEOUT 1800 SKIP_RETURN_CODE 3)
  endfunction()
  warpsmith_solutions(EachFormGetsItsVerdictOnTheHostDevice integration --device host --quick --seed 1)
  warpsmith_solutions(AllGetTheirVerdictsOnTheHostDevice full --device host)
  warpsmith_solutions(AllGetTheirVerdictsOnAGpu gpu --device cuda --depth screen)
  add_test(NAME Solutions.ReplayInPyTorch
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/replay.py $<TARGET_FILE:warpsmith> host)
  set_tests_properties(Solutions.ReplayInPyTorch PROPERTIES LABELS full TIMEOUT 1800
    ENVIRONMENT WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>)
endif()
