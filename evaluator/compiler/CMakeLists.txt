set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(compiler SRCS group_guard.cc serve.cc DEPS device wire frames model base)
warpsmith_library(pytorch_headers SRCS pytorch_headers.cc DEPS base runtime source host_toolchain fmt::fmt)
warpsmith_library(recording_compiler
  SRCS cutlass_overlay.cc half_macros.cc prelude_names.cc pytorch_check.cc recording_compiler.cc split_failure.cc system_headers.cc
  DEPS base model device suite runtime source pytorch_headers recorder_toolchain host_toolchain fmt::fmt)
warpsmith_embed(kCompileTriton ${CMAKE_CURRENT_SOURCE_DIR}/compile_triton.py)
warpsmith_library(triton_compiler SRCS triton_compiler.cc ${CMAKE_CURRENT_BINARY_DIR}/kCompileTriton.cc
  DEPS base model device suite runtime wire recording sandbox ttir cuda_compiler host_toolchain fmt::fmt)
warpsmith_program(warpsmith-compiler SRCS main.cc
  DEPS compiler recording_compiler triton_compiler cuda_compiler host_compiler sandbox runtime)
# The programs of a build folder share these headers, so tests with a private cache do not prepare them again.
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/pytorch_headers)
if(NOT WARPSMITH_SANITIZE)
  add_custom_target(pytorch_headers ALL COMMAND warpsmith-compiler --prepare-pytorch)
endif()
warpsmith_test(compiler_test SRCS compiler_test.cc cutlass_overlay_test.cc prelude_names_test.cc recording_compiler_test.cc triton_compiler_test.cc
  DEPS recording_compiler triton_compiler wire frames runtime sandbox host_compiler cuda_compiler
  LABELS integration)
add_dependencies(compiler_test warpsmith-compiler)
