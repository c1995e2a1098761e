# installed_parts.py needs a built release, so only tools/release runs it.
add_test(NAME Release.ScriptAndWorkflows
  COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -rs -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_release_script.py)
set_tests_properties(Release.ScriptAndWorkflows PROPERTIES TIMEOUT 180)
