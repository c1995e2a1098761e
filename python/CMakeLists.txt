# The tests share the build's cache, whose precompiled headers for baselines take two minutes to build.
# TORCHINDUCTOR_VEC_ISA_OK skips Inductor's basic probes of the CPU, each of which imports PyTorch in a new process.
set(environment WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith> PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/src
  PYTHONDONTWRITEBYTECODE=1 XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache TORCHINDUCTOR_VEC_ISA_OK=1)

set(tests ${CMAKE_CURRENT_SOURCE_DIR}/tests)
function(package_test name label timeout)
  warpsmith_python_test(Python.${name} -m pytest ${ARGN}
    PROPERTIES LABELS ${label} TIMEOUT ${timeout} ENVIRONMENT "${environment}")
endfunction()

set(data_sets ${tests}/test_definition_solutions.py ${tests}/test_problem_sets.py ${tests}/test_large_imports.py
  ${tests}/test_untidy_problems.py)
set(importers ${tests}/test_importers.py ${tests}/test_tensor_types.py)
set(ignored ${data_sets} ${importers} ${tests}/full ${tests}/test_optimize.py ${tests}/test_random_modules.py
  ${tests}/test_searched_modules.py)
list(TRANSFORM ignored PREPEND --ignore=)
# The package against real programs: gateway, coordinator, a worker with the simulated device.
package_test(ClientAndAdapters integration 900 ${tests} ${ignored})
package_test(OptimizeInItsDefaultMode integration 900 ${tests}/test_optimize.py -k default_mode)
package_test(OptimizeWithoutInductor full 900 ${tests}/test_optimize.py -k "not default_mode")
set_tests_properties(Python.ClientAndAdapters Python.OptimizeInItsDefaultMode PROPERTIES COST 160)
package_test(Importers full 900 ${importers})
package_test(ImportsAModuleAndADefinition integration 900 ${tests}/test_importers.py
  -k "task_from_names_dims or workloads_become or a_refusal_names or a_tolerance_keeps")
package_test(DataSetsAndTheirSolutions integration 1800 ${data_sets} -k "not test_full_")
package_test(DataSetsInEveryCommandAndBinding full 1800 ${data_sets} -k test_full_)
package_test(Optimize full 4800 ${tests}/full -k "not test_backend_ and not test_declared_releases")
package_test(Backend full 4800 ${tests}/full -k "test_backend_ or test_declared_releases")
package_test(RandomModules.Few integration 900 ${tests}/test_random_modules.py -k few)
package_test(RandomModules.ThreeHundred full 18000 ${tests}/test_random_modules.py -k "not few")
package_test(RandomModules.AHundredWithSearching full 18000 ${tests}/test_searched_modules.py)
add_test(NAME Python.Types
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m mypy
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(Python.Types PROPERTIES LABELS lint TIMEOUT 1800)

# The programs run the package from the share folder. The dist-info folder registers the torch.compile back end wherever
# that copy is on the path.
set(source ${CMAKE_CURRENT_SOURCE_DIR}/src)
set(installed ${CMAKE_BINARY_DIR}/share/warpsmith/python)
set(copies)
macro(install_python from to)
  add_custom_command(OUTPUT ${installed}/${to}
    COMMAND ${CMAKE_COMMAND} -E copy ${source}/${from} ${installed}/${to}
    DEPENDS ${source}/${from})
  list(APPEND copies ${installed}/${to})
endmacro()

file(GLOB_RECURSE files RELATIVE ${source} CONFIGURE_DEPENDS ${source}/*.py ${source}/py.typed)
file(GLOB data RELATIVE ${source} CONFIGURE_DEPENDS ${source}/warpsmith/texts/* ${source}/*.dist-info/*)
foreach(file IN LISTS files data)
  install_python(${file} ${file})
endforeach()
# Python puts a script's folder first on the path, so these entry points import the package beside them.
install_python(warpsmith/importer/__main__.py __main__.py)
install_python(warpsmith/graphs/__main__.py trace_graphs.py)
install_python(warpsmith/optimizer/__main__.py optimize_command.py)
install_python(warpsmith/optimizer/store_command.py kernel_store_command.py)
install_python(warpsmith/recorder/__main__.py record_models.py)
install_python(warpsmith/direct/__main__.py run_directly.py)
add_custom_target(python_package ALL DEPENDS ${copies})
add_dependencies(warpsmith python_package)
add_dependencies(warpsmith_process_evaluator python_package warpsmith_extensions)
