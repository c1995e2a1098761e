# Launches what the oracle tells it to. Never links libtorch.
warpsmith_library(runner SRCS open_library.cc serve.cc DEPS cuda_device device wire frames runtime model base)
warpsmith_library(direct_runner SRCS direct_process.cc direct_runner.cc DEPS device host json runtime model base)
warpsmith_test(direct_runner_test SRCS direct_runner_test.cc DEPS direct_runner)
warpsmith_program(warpsmith-runner SRCS main.cc DEPS direct_runner runner host cuda_device sandbox runtime)
# The PyTorch process of a direct execution opens this library.
add_library(warpsmith_direct_support MODULE direct_support.cc)
target_link_libraries(warpsmith_direct_support PRIVATE warpsmith_cuda_device warpsmith_sandbox)
target_link_options(warpsmith_direct_support PRIVATE -Wl,--exclude-libs,ALL)
set_target_properties(warpsmith_direct_support PROPERTIES
  PREFIX "" OUTPUT_NAME warpsmith-direct LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_dependencies(warpsmith-runner warpsmith_direct_support)
# Opened by runners that are started for plans with library steps.
if(WARPSMITH_TORCH)
  add_library(warpsmith_torch_library MODULE cudnn_convolution.cc torch_library.cc)
  target_link_libraries(warpsmith_torch_library PRIVATE
    warpsmith_aten_operators warpsmith_model warpsmith::cuda_headers warpsmith::torch)
  target_include_directories(warpsmith_torch_library SYSTEM PRIVATE ${WARPSMITH_SITE_PACKAGES}/nvidia/cudnn/include)
  set_target_properties(warpsmith_torch_library PROPERTIES
    PREFIX "" OUTPUT_NAME warpsmith-library LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_dependencies(warpsmith-runner warpsmith_torch_library)
  warpsmith_test(library_test SRCS library_test.cc operator_test.cc DEPS aten_operators runner)
  add_dependencies(library_test warpsmith_torch_library)
endif()
