# The web page that the gateway serves. It lies in the installation's share folder, beside the programs. Everything else
# works without it: where npm cannot get what it needs, the build says so, goes on, and tries again the next time.
find_program(NPM npm)
if(NOT NPM)
  message(WARNING "there is no npm, so the gateway will serve no web page: run tools/setup")
  return()
endif()
set(page ${PROJECT_BINARY_DIR}/share/warpsmith/dashboard)
set(modules ${CMAKE_CURRENT_SOURCE_DIR}/node_modules/.package-lock.json)
file(GLOB_RECURSE sources src/* public/*)
list(FILTER sources EXCLUDE REGEX "\\.test\\.ts$")
add_custom_command(OUTPUT ${modules}
  COMMAND test ${modules} -nt package-lock.json -a ${modules} -nt package.json  # tools/setup has installed them.
          || ${NPM} ci --ignore-scripts --no-audit --no-fund --loglevel=error --fetch-retries=1
          --fetch-retry-mintimeout=1000
          || ${CMAKE_COMMAND} -E echo "npm has not installed what the web page needs, so the gateway serves none: build again once npm can"
  DEPENDS package.json package-lock.json
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_custom_command(OUTPUT ${page}/index.html
  COMMAND test ! -e ${modules} || ${NPM} run --silent build -- --outDir ${page} --emptyOutDir --logLevel warn
  DEPENDS ${modules} ${sources} index.html tsconfig.json vite.config.ts
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_custom_target(dashboard ALL DEPENDS ${page}/index.html)
add_dependencies(programs dashboard)

set(npm_run "test -e ${modules} || (echo 'The npm packages are missing.' && exit 77) && ${NPM} run --silent")
add_test(NAME Dashboard.Functions COMMAND sh -c "${npm_run} test" WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
add_test(NAME Dashboard.Types COMMAND sh -c "${npm_run} types" WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(Dashboard.Functions Dashboard.Types PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77)
set_tests_properties(Dashboard.Types PROPERTIES LABELS lint)
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Dashboard.InARealBrowser
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/browser/check.py
            $<TARGET_FILE_DIR:warpsmith> ${PROJECT_BINARY_DIR}/screenshots)
  set_tests_properties(Dashboard.InARealBrowser PROPERTIES
    LABELS full TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()
