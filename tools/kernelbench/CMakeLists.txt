# Scripts of `warpsmith import`: they lie in the installation's share folder, beside the programs.
set(scripts)
foreach(name check content fit main operations problem seen solution suite_text task)
  list(APPEND scripts ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
endforeach()
foreach(name bulk mma prelude)  # for solutions, which stand alone
  list(APPEND scripts ${PROJECT_SOURCE_DIR}/worker/device/${name}.cuh)
endforeach()
set(installed ${CMAKE_BINARY_DIR}/share/warpsmith/kernelbench)
add_custom_command(OUTPUT ${installed}/main.py
  COMMAND ${CMAKE_COMMAND} -E make_directory ${installed}
  COMMAND ${CMAKE_COMMAND} -E copy ${scripts} ${installed}
  DEPENDS ${scripts})
add_custom_target(kernelbench_scripts ALL DEPENDS ${installed}/main.py)
add_dependencies(warpsmith kernelbench_scripts)
if(WARPSMITH_TORCH)
  add_test(NAME KernelBench.ProblemsBecomeTasksAndKernelsSolutions
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/kernelbench_test.py $<TARGET_FILE:warpsmith>)
  set_tests_properties(KernelBench.ProblemsBecomeTasksAndKernelsSolutions PROPERTIES TIMEOUT 300)
endif()
