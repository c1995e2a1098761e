# tests/static runs this folder's checks that need no build.
set(python ${WARPSMITH_VENV}/bin/python3 -B)
set(pytest ${python} -m pytest -q -rs -p no:cacheprovider)
add_test(NAME tidy.one_definition
         COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/one_definition_test.py ${PROJECT_BINARY_DIR}/generated/schema)
add_test(NAME tidy.test_runner COMMAND ${pytest}
         ${CMAKE_CURRENT_SOURCE_DIR}/resumable_tests_test.py ${CMAKE_CURRENT_SOURCE_DIR}/tiers_test.py)
set_tests_properties(tidy.one_definition tidy.test_runner PROPERTIES TIMEOUT 600)

# tidy.lint.* run the standard linters on the tree, and tidy.lint_test checks tools/lint itself. Python.Types and
# Dashboard.Types check the client package and the dashboard, their exempt files included.
set(lint ${python} ${PROJECT_SOURCE_DIR}/tools/lint --build ${PROJECT_BINARY_DIR})
add_test(NAME tidy.lint.types COMMAND ${lint} --only mypy --skip ${PROJECT_SOURCE_DIR}/python/src)
add_test(NAME tidy.lint.web COMMAND ${lint} --only eslint)
add_test(NAME tidy.lint_test COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set(lint_tests tidy.lint.types tidy.lint.web tidy.lint_test)
if(WARPSMITH_TORCH)  # Without libtorch the build has no flags for the sources that include it.
  add_test(NAME tidy.lint.cpp COMMAND ${lint} --only clang-tidy)
  set_tests_properties(tidy.lint.cpp PROPERTIES PROCESSORS 2)
  list(APPEND lint_tests tidy.lint.cpp)
endif()
# With an empty cache, clang-tidy parses every new unit, which takes long on slow cores.
set_tests_properties(${lint_tests} PROPERTIES LABELS lint TIMEOUT 1800 ENVIRONMENT WARPSMITH_VENV=${WARPSMITH_VENV})
set_tests_properties(tidy.lint_test PROPERTIES LABELS "lint,full")
# Like the dashboard's own tests, this one is skipped where npm could not install its packages.
set_tests_properties(tidy.lint.web PROPERTIES SKIP_RETURN_CODE 3)
