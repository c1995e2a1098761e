warpsmith_library(compiler SRCS group_guard.cc serve.cc DEPS device wire frames model base)
warpsmith_library(recording_compiler
  SRCS cutlass_overlay.cc recording_compiler.cc split_failure.cc system_headers.cc
  DEPS base model device suite runtime source recorder_toolchain host_toolchain fmt::fmt)
warpsmith_embed(kCompileTriton ${CMAKE_CURRENT_SOURCE_DIR}/compile_triton.py)
warpsmith_library(triton_compiler SRCS triton_compiler.cc ${CMAKE_CURRENT_BINARY_DIR}/kCompileTriton.cc
  DEPS base model device suite runtime wire recording sandbox ttir cuda_compiler host_toolchain fmt::fmt)
warpsmith_program(warpsmith-compiler SRCS main.cc
  DEPS compiler recording_compiler triton_compiler cuda_compiler host_compiler sandbox runtime)
warpsmith_test(compiler_test SRCS compiler_test.cc cutlass_overlay_test.cc recording_compiler_test.cc triton_compiler_test.cc
  DEPS recording_compiler triton_compiler wire frames runtime sandbox host_compiler cuda_compiler)
add_dependencies(compiler_test warpsmith-compiler)
