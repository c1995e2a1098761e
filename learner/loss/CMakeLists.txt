# The training engine opens this library through ctypes. It compiles ppo.cc itself and links no other
# target, so that it needs only libstdc++. engine/tests/test_loss.py is its test.
add_library(warpsmith-loss MODULE loss.cc ../core/ppo.cc)
target_include_directories(warpsmith-loss SYSTEM PRIVATE ${PROJECT_BINARY_DIR}/generated)
add_dependencies(warpsmith-loss warpsmith_records_text)  # ppo.h includes generated headers.
set_target_properties(warpsmith-loss PROPERTIES
  PREFIX "" CXX_VISIBILITY_PRESET hidden LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_link_options(warpsmith-loss PRIVATE -Wl,--no-undefined)
add_dependencies(programs warpsmith-loss)
