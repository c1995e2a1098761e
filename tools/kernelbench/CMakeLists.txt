if(WARPSMITH_TORCH)
  add_test(NAME KernelBench.ProblemsBecomeTasksAndKernelsSolutions
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/kernelbench_test.py $<TARGET_FILE:warpsmith>)
  set_tests_properties(KernelBench.ProblemsBecomeTasksAndKernelsSolutions PROPERTIES LABELS full TIMEOUT 300)
endif()
