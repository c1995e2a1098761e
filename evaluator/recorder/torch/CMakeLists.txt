# The Python recorder loads this library before a solution's extensions. Those are compiled against
# include/ and are not linked to it, so it exports its symbols.
add_library(warpsmith_extensions MODULE bridge.cc tensor.cc value.cc)
target_include_directories(warpsmith_extensions PRIVATE ${PROJECT_SOURCE_DIR})
target_include_directories(warpsmith_extensions SYSTEM PRIVATE ../standin)
target_link_libraries(warpsmith_extensions PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
target_compile_options(warpsmith_extensions PRIVATE -O0 -fvisibility=default -fno-sanitize=all)
set_target_properties(warpsmith_extensions PROPERTIES
  PREFIX "" OUTPUT_NAME warpsmith-extensions LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

# Every extension starts with warpsmith_torch.h, so these headers only have to exist.
foreach(header IN ITEMS
    ATen/ATen.h ATen/AccumulateType.h ATen/Dispatch.h ATen/Functions.h ATen/NativeFunctions.h
    ATen/OpMathType.h ATen/TensorUtils.h ATen/ceil_div.h ATen/core/Tensor.h ATen/cuda/CUDAContext.h
    ATen/cuda/Exceptions.h c10/core/ScalarType.h c10/cuda/CUDAException.h c10/cuda/CUDAGuard.h
    c10/cuda/CUDAStream.h c10/macros/Macros.h c10/util/BFloat16.h c10/util/Exception.h
    c10/util/Half.h c10/util/Optional.h pybind11/pybind11.h pybind11/stl.h torch/all.h
    torch/csrc/utils/pybind.h torch/extension.h torch/library.h torch/python.h torch/script.h
    torch/torch.h torch/types.h warpsmith_agent_registry.h)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/share/warpsmith/recorder/torch/${header}
    CONTENT "// warpsmith_torch.h declares what this header would.\n")
endforeach()
foreach(header IN ITEMS Descriptors.h Handle.h Handles.h Types.h Utils.h cudnn-wrapper.h)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/share/warpsmith/recorder/torch/ATen/cudnn/${header}
    CONTENT "#include <warpsmith_torch_cudnn.h>\n")
endforeach()
