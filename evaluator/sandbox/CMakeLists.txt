set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(sandbox
  SRCS agent_sandbox.cc direct_sandbox.cc landlock.cc libraries_and_devices.cc mounts.cc namespaces.cc process_usage.cc recorder_sandbox.cc sandbox.cc syscalls.cc
  DEPS runtime base PkgConfig::seccomp)
warpsmith_test(sandbox_test SRCS recorder_sandbox_test.cc sandbox_test.cc DEPS sandbox)

# A launcher's host program starts through warpsmith-recorder, and Python loads warpsmith-sandbox.so.
warpsmith_program(warpsmith-recorder SRCS main.cc DEPS sandbox)
add_library(warpsmith_python_sandbox MODULE python_entry.cc)
target_link_libraries(warpsmith_python_sandbox PRIVATE warpsmith_sandbox)
target_link_options(warpsmith_python_sandbox PRIVATE -Wl,--exclude-libs,ALL)
set_target_properties(warpsmith_python_sandbox PROPERTIES
  PREFIX "" OUTPUT_NAME warpsmith-sandbox LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_dependencies(warpsmith-recorder warpsmith_python_sandbox)
