# The tests share the build's cache, whose precompiled headers for baselines take two minutes to build.
# TORCHINDUCTOR_VEC_ISA_OK skips Inductor's basic probes of the CPU, each of which imports PyTorch in a new process.
set(environment WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith> PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/src
  PYTHONDONTWRITEBYTECODE=1 XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache TORCHINDUCTOR_VEC_ISA_OK=1)

# The package against real programs: gateway, coordinator, a worker with the simulated device.
add_test(NAME Python.ClientAndAdapters
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_definition_solutions.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_optimize.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_problem_sets.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_random_modules.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_searched_modules.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_tensor_types.py)
add_test(NAME Python.OptimizeInItsDefaultMode
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_optimize.py)
add_test(NAME Python.Importers
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_tensor_types.py)
add_test(NAME Python.ImportsAModuleAndADefinition
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          -k "task_from_names_dims or workloads_become or a_refusal_names or a_tolerance_keeps")
set_tests_properties(Python.ClientAndAdapters Python.ImportsAModuleAndADefinition Python.OptimizeInItsDefaultMode
  PROPERTIES LABELS integration)
set_tests_properties(Python.ClientAndAdapters Python.OptimizeInItsDefaultMode PROPERTIES COST 160)
set_tests_properties(Python.Importers PROPERTIES LABELS full)
set_tests_properties(Python.ClientAndAdapters Python.ImportsAModuleAndADefinition Python.Importers
  Python.OptimizeInItsDefaultMode PROPERTIES
  TIMEOUT 900
  ENVIRONMENT "${environment}")
set(data_sets ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_definition_solutions.py
  ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_problem_sets.py)
add_test(NAME Python.DataSetsAndTheirSolutions COMMAND ${data_sets} -k "not test_full_")
add_test(NAME Python.DataSetsInEveryCommandAndBinding COMMAND ${data_sets} -k test_full_)
set_tests_properties(Python.DataSetsAndTheirSolutions Python.DataSetsInEveryCommandAndBinding PROPERTIES
  LABELS integration TIMEOUT 1800
  ENVIRONMENT "${environment}")
set_tests_properties(Python.DataSetsInEveryCommandAndBinding PROPERTIES LABELS full)
add_test(NAME Python.Optimize
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          -k "not test_backend_ and not test_declared_releases")
add_test(NAME Python.Backend
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          -k "test_backend_ or test_declared_releases")
set_tests_properties(Python.Optimize Python.Backend PROPERTIES
  LABELS full TIMEOUT 4800
  ENVIRONMENT "${environment}")
add_test(NAME Python.RandomModules.Few
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_random_modules.py -k few)
add_test(NAME Python.RandomModules.ThreeHundred
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_random_modules.py -k "not few")
add_test(NAME Python.RandomModules.AHundredWithSearching
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_searched_modules.py)
set_tests_properties(Python.RandomModules.Few PROPERTIES LABELS integration TIMEOUT 900)
set_tests_properties(Python.RandomModules.ThreeHundred Python.RandomModules.AHundredWithSearching PROPERTIES
  LABELS full TIMEOUT 18000)
set_tests_properties(Python.RandomModules.Few Python.RandomModules.ThreeHundred
  Python.RandomModules.AHundredWithSearching PROPERTIES
  ENVIRONMENT "${environment}")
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
