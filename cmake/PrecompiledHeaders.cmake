# Only some targets inherit these macros, and a precompiled header must agree with its users on them.
set(WARPSMITH_PRECOMPILED_MACROS _FILE_OFFSET_BITS=64 $<TARGET_PROPERTY:fmt::fmt,INTERFACE_COMPILE_DEFINITIONS>)

# warpsmith_precompile(TARGET KIND)
#   Lets TARGET reuse the precompiled standard headers of its KIND: library or test. The kinds differ in
#   flags that a precompiled header must match. Only unity builds use them, so the preset `dev` still finds a
#   missing include. A target that includes libtorch must not call this, because libtorch bundles another fmt.
function(warpsmith_precompile target kind)
  if(NOT CMAKE_UNITY_BUILD OR NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    return()
  endif()
  target_precompile_headers(${target} REUSE_FROM precompiled_${kind})
  target_compile_definitions(${target} PRIVATE ${WARPSMITH_PRECOMPILED_MACROS})
  target_compile_options(${target} PRIVATE -fpch-preprocess)  # ccache needs it.
endfunction()

# A target with other flags parses the headers as usual, which must not be an error.
set(CMAKE_CXX_COMPILE_OPTIONS_INVALID_PCH "")

file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "int main() {}\n")
add_library(precompiled_library STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
add_executable(precompiled_test EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
foreach(kind library test)
  set_target_properties(precompiled_${kind} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
  target_link_libraries(precompiled_${kind} PRIVATE fmt::fmt)
  target_compile_definitions(precompiled_${kind} PRIVATE ${WARPSMITH_PRECOMPILED_MACROS})
  target_precompile_headers(precompiled_${kind} PRIVATE
    <algorithm> <array> <atomic> <chrono> <cmath> <condition_variable> <deque> <filesystem> <fstream> <functional>
    <map> <memory> <mutex> <numeric> <optional> <ranges> <set> <span> <sstream> <string> <string_view> <thread>
    <unordered_map> <variant> <vector> <fmt/format.h> <tl/expected.hpp>)
endforeach()
target_link_libraries(precompiled_test PRIVATE GTest::gmock)
target_compile_options(precompiled_test PRIVATE -O0)
set_target_properties(precompiled_test PROPERTIES CXX_COMPILER_LAUNCHER "${WARPSMITH_TEST_LAUNCHER}")
target_precompile_headers(precompiled_test PRIVATE <gmock/gmock.h> <gtest/gtest.h>)
