if(NOT WARPSMITH_TORCH)
  return()
endif()

add_test(NAME Install.PackagesAndShippedNames
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(Install.PackagesAndShippedNames PROPERTIES
  LABELS integration TIMEOUT 600
  ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/k8s:${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")

foreach(route wheel git cmake)
  add_test(NAME Install.TrainsAndOptimizesOnBareDebian.${route}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bare_root ${route} ${PROJECT_BINARY_DIR})
  set_tests_properties(Install.TrainsAndOptimizesOnBareDebian.${route} PROPERTIES
    LABELS full TIMEOUT 7200 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE
    ENVIRONMENT WARPSMITH_VENV=${WARPSMITH_VENV})
endforeach()
