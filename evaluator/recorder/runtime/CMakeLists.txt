# Installs the recording runtime under share/warpsmith/recorder:
#
#   launcher.o       the runtime, a main program and what they need of the system's libraries, linked once
#   libsystem.a      the rest of those libraries, for whatever else a launcher calls
#   librecorder.so   the runtime for the Python tracer
#   support.o        the object that is linked into each extension library
set(share ${PROJECT_BINARY_DIR}/share/warpsmith/recorder)

# Candidates are linked with these objects, so they never use the build's sanitizers.
function(recorder_objects name)
  add_library(${name} OBJECT ${ARGN})
  target_link_libraries(${name} PRIVATE warpsmith_records nlohmann_json::nlohmann_json)
  target_compile_options(${name} PRIVATE -O1 -g0 -fno-sanitize=all -ffunction-sections)
endfunction()
recorder_objects(warpsmith_recorder_runtime
  convolutions.cc device_memory.cc device_queries.cc launches.cc line_table.cc lt_matmul.cc matrix_products.cc occupancy.cc
  process_hooks.cc recorded_case.cc source_line.cc streams.cc tensor_maps.cc)
recorder_objects(warpsmith_recorder_json json_lines.cc ${PROJECT_SOURCE_DIR}/common/wire/json.cc
  ${PROJECT_SOURCE_DIR}/common/wire/json_reader.cc)
recorder_objects(warpsmith_recorder_launcher entry_binding.cc launcher_main.cc)
recorder_objects(warpsmith_recorder_support candidate_support.cc)
set(runtime $<TARGET_OBJECTS:warpsmith_recorder_runtime> $<TARGET_OBJECTS:warpsmith_recorder_json>)
set(launcher $<TARGET_OBJECTS:warpsmith_recorder_launcher>)
set(support $<TARGET_OBJECTS:warpsmith_recorder_support>)

foreach(file crt1.o crti.o crtn.o libstdc++.a libm.a libc.a libgcc.a libgcc_eh.a)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${file}
                  OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
  string(MAKE_C_IDENTIFIER ${file} name)
  set(${name} ${path})
endforeach()
# glibc's libm.a is a linker script that names the real archive.
file(STRINGS ${libm_a} group LIMIT_INPUT 1024 REGEX "^GROUP")
if(group MATCHES "\\( *([^ ]+)")
  set(libm_a ${CMAKE_MATCH_1})
endif()
# The script of ar does not accept a '+' in a name, so each archive gets a link.
set(script "CREATE libsystem.a\n")
foreach(name libstdc___a libm_a libc_a libgcc_a libgcc_eh_a)
  file(CREATE_LINK ${${name}} ${CMAKE_CURRENT_BINARY_DIR}/${name} SYMBOLIC)
  string(APPEND script "ADDLIB ${name}\n")
endforeach()
file(CONFIGURE OUTPUT libsystem.mri CONTENT "${script}SAVE\n")
add_custom_command(
  OUTPUT ${share}/libsystem.a
  COMMAND sh -c "'${CMAKE_AR}' -M < libsystem.mri"
  COMMAND ${CMAKE_OBJCOPY} --strip-debug libsystem.a ${share}/libsystem.a
  DEPENDS ${CMAKE_CURRENT_BINARY_DIR}/libsystem.mri ${libstdc___a} ${libc_a}
  VERBATIM)

# The unwinder finds its tables through --eh-frame-hdr, so crtbeginT.o and crtend.o are left out.
add_custom_command(
  OUTPUT ${share}/launcher.o
  COMMAND ${CMAKE_CXX_COMPILER} -fuse-ld=bfd -r -nostdlib -static -no-pie -o ${share}/launcher.o
          ${crt1_o} ${crti_o} ${support} ${runtime} ${launcher} ${share}/libsystem.a ${crtn_o}
  DEPENDS ${support} ${runtime} ${launcher} ${share}/libsystem.a
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_command(
  OUTPUT ${share}/librecorder.so ${share}/support.o
  COMMAND ${CMAKE_CXX_COMPILER} -shared -s -Wl,-z,defs,-soname,librecorder.so,--no-as-needed
          -o ${share}/librecorder.so ${runtime}
  COMMAND ${CMAKE_COMMAND} -E copy ${support} ${share}/support.o
  DEPENDS ${support} ${runtime}
  COMMAND_EXPAND_LISTS VERBATIM)

add_custom_target(warpsmith_recorder_share ALL DEPENDS ${share}/launcher.o ${share}/librecorder.so)
add_dependencies(warpsmith_recorder_share warpsmith_recorder_headers warpsmith_recorder_json
  warpsmith_recorder_launcher warpsmith_recorder_runtime warpsmith_recorder_support)

# ctest runs this program as one test, because its tests share one compilation of a host part.
add_executable(recorder_runtime_test binding_test.cc entry_binding.cc occupancy.cc occupancy_test.cc runtime_test.cc)
target_link_libraries(recorder_runtime_test PRIVATE
  warpsmith_recorder_toolchain warpsmith_recording warpsmith::cuda_headers GTest::gmock GTest::gtest_main)
warpsmith_compile_as_test(recorder_runtime_test)
target_compile_definitions(recorder_runtime_test
  PRIVATE WARPSMITH_TEST_HOST_PART="${CMAKE_CURRENT_SOURCE_DIR}/test_host_part.cu")
add_test(NAME recorder_runtime_test COMMAND recorder_runtime_test)
set_tests_properties(recorder_runtime_test PROPERTIES TIMEOUT 120)
