find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME tidy.rules COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --self-test)
add_test(NAME tidy.tree
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py ${PROJECT_SOURCE_DIR})
add_test(NAME tidy.one_definition
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/one_definition_test.py
                 ${PROJECT_BINARY_DIR}/generated/schema)
add_test(NAME tidy.format COMMAND ${PROJECT_SOURCE_DIR}/tools/format --check)
set_tests_properties(tidy.format PROPERTIES ENVIRONMENT WARPSMITH_VENV=${WARPSMITH_VENV})
set_tests_properties(tidy.rules tidy.tree tidy.format PROPERTIES TIMEOUT 180)
add_test(NAME tidy.python_imports
         COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider
                 ${CMAKE_CURRENT_SOURCE_DIR}/python_imports_test.py)
add_test(NAME tidy.resumable_tests
         COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider
                 ${CMAKE_CURRENT_SOURCE_DIR}/resumable_tests_test.py)
set_tests_properties(tidy.python_imports tidy.resumable_tests PROPERTIES
  TIMEOUT 180)

# tidy.lint.* run the standard linters on the tree, and tidy.lint_test checks tools/lint itself.
set(lint ${WARPSMITH_VENV}/bin/python3 ${PROJECT_SOURCE_DIR}/tools/lint --build ${PROJECT_BINARY_DIR})
add_test(NAME tidy.lint.exempt_list COMMAND ${lint} --only exempt-list)
add_test(NAME tidy.lint.scripts COMMAND ${lint} --only ruff --only shellcheck --only mypy)
add_test(NAME tidy.lint.web COMMAND ${lint} --only eslint --only tsc)
add_test(NAME tidy.lint_test
         COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -rs -p no:cacheprovider
                 ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set(lint_tests tidy.lint.exempt_list tidy.lint.scripts tidy.lint.web tidy.lint_test)
if(WARPSMITH_TORCH)  # Without libtorch the build has no flags for the sources that include it.
  add_test(NAME tidy.lint.cpp COMMAND ${lint} --only clang-tidy)
  set_tests_properties(tidy.lint.cpp PROPERTIES PROCESSORS 2)
  list(APPEND lint_tests tidy.lint.cpp)
endif()
set_tests_properties(${lint_tests} PROPERTIES
  LABELS lint TIMEOUT 900 ENVIRONMENT WARPSMITH_VENV=${WARPSMITH_VENV})
set_tests_properties(tidy.lint_test PROPERTIES LABELS "lint,full")
if(WARPSMITH_TORCH)  # With an empty cache, clang-tidy parses every new unit, which takes long on slow cores.
  set_tests_properties(tidy.lint.cpp PROPERTIES TIMEOUT 1800 LABELS "lint,clang_tidy")
endif()
# Like the dashboard's own tests, this one is skipped where npm could not install its packages.
set_tests_properties(tidy.lint.web PROPERTIES SKIP_RETURN_CODE 3)
