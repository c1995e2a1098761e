# Hostile bytes and texts. `texts_test` changes candidates, suites and runs that ship at random.
warpsmith_test(texts_fuzz_test PARSES SRCS texts_test.cc DEPS suite runtime TIMEOUT 300)
target_compile_definitions(texts_fuzz_test PRIVATE WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")

# warpsmith_fuzz(NAME DEPS ... [CORPUS folder ...])
#   fuzz_<NAME>, of NAME_target.cc. Preset `fuzz` (clang) makes libFuzzer programs of them, which look for
#   inputs that reach new code; all others a test that tries corpus/<NAME> and CORPUS once.
function(warpsmith_fuzz name)
  cmake_parse_arguments(arg "" "" "DEPS;CORPUS" ${ARGN})
  warpsmith_resolve(deps ${arg_DEPS})
  add_executable(fuzz_${name} ${name}_target.cc)
  target_link_libraries(fuzz_${name} PRIVATE ${deps})
  if(WARPSMITH_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  target_sources(fuzz_${name} PRIVATE replay.cc)
  add_test(NAME fuzz.${name} COMMAND fuzz_${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name} ${arg_CORPUS})
  set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT 120 LABELS "sanitize_address,sanitize_parser")
  add_dependencies(sanitize_parser_tests fuzz_${name})
  add_dependencies(sanitize_address_tests fuzz_${name})
endfunction()

warpsmith_fuzz(wire DEPS wire model)
warpsmith_fuzz(plan DEPS suite CORPUS ${PROJECT_SOURCE_DIR}/suites)
warpsmith_fuzz(suite DEPS suite CORPUS ${PROJECT_SOURCE_DIR}/suites)
warpsmith_fuzz(weights DEPS learner_shell)
