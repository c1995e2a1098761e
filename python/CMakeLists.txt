# The package against real programs: gateway, coordinator, a worker with the simulated device.
add_test(NAME Python.ClientAndAdapters
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          --ignore ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_tensor_types.py)
add_test(NAME Python.Importers
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_tensor_types.py)
add_test(NAME Python.ImportsAModuleAndADefinition
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/test_importers.py
          -k "task_from_names_dims or workloads_become or a_refusal_names")
set_tests_properties(Python.ClientAndAdapters Python.ImportsAModuleAndADefinition PROPERTIES LABELS integration)
set_tests_properties(Python.Importers PROPERTIES LABELS full)
set_tests_properties(Python.ClientAndAdapters Python.ImportsAModuleAndADefinition Python.Importers PROPERTIES
  TIMEOUT 600
  ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith-gateway>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/src;PYTHONDONTWRITEBYTECODE=1")
add_test(NAME Python.Optimize
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          -k "not test_backend_ and not test_newest_pytorch")
add_test(NAME Python.Backend
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${CMAKE_CURRENT_SOURCE_DIR}/tests/full
          -k "test_backend_ or test_newest_pytorch")
set_tests_properties(Python.Optimize Python.Backend PROPERTIES
  LABELS full TIMEOUT 2400
  ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR}/src;PYTHONDONTWRITEBYTECODE=1")
add_test(NAME Python.Types
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m mypy
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})

# The command runs the importer from the share folder. That copy of the package has an empty
# __init__.py, so it needs PyTorch but none of the client's dependencies.
set(package ${CMAKE_CURRENT_SOURCE_DIR}/src/warpsmith)
set(installed ${CMAKE_BINARY_DIR}/share/warpsmith/python)
file(GLOB importer CONFIGURE_DEPENDS ${package}/importer/*.py)
file(GLOB plans CONFIGURE_DEPENDS ${package}/plans/*.py)
set(headers ${package}/texts/bulk.cuh ${package}/texts/mma.cuh ${package}/texts/prelude.cuh)
add_custom_command(OUTPUT ${installed}/__main__.py
  COMMAND ${CMAKE_COMMAND} -E make_directory ${installed}/warpsmith/importer ${installed}/warpsmith/plans
          ${installed}/warpsmith/texts
  COMMAND ${CMAKE_COMMAND} -E touch ${installed}/warpsmith/__init__.py
  COMMAND ${CMAKE_COMMAND} -E copy ${package}/installation.py ${installed}/warpsmith
  COMMAND ${CMAKE_COMMAND} -E copy ${plans} ${installed}/warpsmith/plans
  COMMAND ${CMAKE_COMMAND} -E copy ${importer} ${installed}/warpsmith/importer
  COMMAND ${CMAKE_COMMAND} -E copy ${headers} ${installed}/warpsmith/texts
  COMMAND ${CMAKE_COMMAND} -E copy ${package}/importer/__main__.py ${installed}
  DEPENDS ${importer} ${plans} ${headers} ${package}/installation.py)
add_custom_target(importer_scripts ALL DEPENDS ${installed}/__main__.py)
add_dependencies(warpsmith importer_scripts)

# GraphTracer runs the tracer from the same copy of the package.
file(GLOB graphs CONFIGURE_DEPENDS ${package}/graphs/*.py)
add_custom_command(OUTPUT ${installed}/trace_graphs.py
  COMMAND ${CMAKE_COMMAND} -E make_directory ${installed}/warpsmith/graphs
  COMMAND ${CMAKE_COMMAND} -E copy ${graphs} ${installed}/warpsmith/graphs
  COMMAND ${CMAKE_COMMAND} -E copy ${package}/graphs/__main__.py ${installed}/trace_graphs.py
  DEPENDS ${graphs})
add_custom_target(tracer_scripts ALL DEPENDS ${installed}/trace_graphs.py)
add_dependencies(tracer_scripts importer_scripts)
add_dependencies(warpsmith tracer_scripts)

# The worker records a ModelNew with the same copy of the package.
file(GLOB recorder CONFIGURE_DEPENDS ${package}/recorder/*.py)
set(operators ${package}/texts/aten_operators.txt)
add_custom_command(OUTPUT ${installed}/record_models.py
  COMMAND ${CMAKE_COMMAND} -E make_directory ${installed}/warpsmith/recorder
  COMMAND ${CMAKE_COMMAND} -E copy ${recorder} ${installed}/warpsmith/recorder
  COMMAND ${CMAKE_COMMAND} -E copy ${operators} ${installed}/warpsmith/texts/aten_operators.txt
  COMMAND ${CMAKE_COMMAND} -E copy ${package}/recorder/__main__.py ${installed}/record_models.py
  DEPENDS ${recorder} ${operators})
add_custom_target(recorder_scripts ALL DEPENDS ${installed}/record_models.py)
add_dependencies(recorder_scripts importer_scripts warpsmith_extensions)
add_dependencies(warpsmith_process_evaluator recorder_scripts)

# `warpsmith optimize` and the modules that it writes use the same copy of the package.
file(GLOB optimizer RELATIVE ${package} CONFIGURE_DEPENDS
  ${package}/backend/*.py ${package}/dropin/*.py ${package}/execution/*.py ${package}/optimizer/*.py)
list(APPEND optimizer compile_backend.py compiler_options.py kernels.py
  texts/nvrtc_prelude.cuh texts/standard_headers.inc texts/standard_names.cuh)
set(copies)
foreach(file IN LISTS optimizer)
  string(REPLACE "warpsmith/optimizer/__main__.py" "optimize_command.py" copy "warpsmith/${file}")
  add_custom_command(OUTPUT ${installed}/${copy}
    COMMAND ${CMAKE_COMMAND} -E copy ${package}/${file} ${installed}/${copy}
    DEPENDS ${package}/${file})
  list(APPEND copies ${installed}/${copy})
endforeach()
# This metadata registers the torch.compile back end wherever the package is on the path.
foreach(file METADATA entry_points.txt)
  set(file warpsmith_backend-1.dist-info/${file})
  add_custom_command(OUTPUT ${installed}/${file}
    COMMAND ${CMAKE_COMMAND} -E copy ${package}/../${file} ${installed}/${file}
    DEPENDS ${package}/../${file})
  list(APPEND copies ${installed}/${file})
endforeach()
add_custom_target(optimizer_scripts ALL DEPENDS ${copies})
add_dependencies(optimizer_scripts tracer_scripts)
add_dependencies(warpsmith optimizer_scripts)

# The command writes its HTML pages with the same copy of the package. They need only NumPy.
set(folder ${CMAKE_BINARY_DIR}/share/warpsmith/python/warpsmith/report)
file(GLOB report CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/warpsmith/report/*.py)
add_custom_command(OUTPUT ${folder}/runs.py
  COMMAND ${CMAKE_COMMAND} -E make_directory ${folder}
  COMMAND ${CMAKE_COMMAND} -E copy ${report} ${folder}
  DEPENDS ${report})
add_custom_target(report_script ALL DEPENDS ${folder}/runs.py)
add_dependencies(warpsmith report_script)
