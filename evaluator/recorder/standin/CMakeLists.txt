# Installs the headers for host parts under share/warpsmith/recorder: include/ for CUDA and torch/ for PyTorch.
# The check against the real headers gets only nvcc/, which replaces the headers that a host compiler cannot parse.
set(share ${PROJECT_BINARY_DIR}/share/warpsmith/recorder)

# Copies a file, and appends the copy to the list `installed`.
macro(install_header from to)
  add_custom_command(OUTPUT ${share}/${to} COMMAND ${CMAKE_COMMAND} -E copy ${from} ${share}/${to} DEPENDS ${from} VERBATIM)
  list(APPEND installed ${share}/${to})
endmacro()

# Writes headers that only include `target`.
function(forwarding_headers target)
  foreach(name IN LISTS ARGN)
    file(CONFIGURE OUTPUT ${share}/include/${name} CONTENT "#include <${target}>\n")
  endforeach()
endfunction()

# Does the same for a device library, whose header the check against the real headers also replaces.
function(device_library_headers target)
  forwarding_headers(${target} ${ARGN})
  foreach(name IN LISTS ARGN)
    file(CONFIGURE OUTPUT ${share}/nvcc/${name} CONTENT "#include <${target}>\n")
  endforeach()
endfunction()

# This stands for binding_registry.h of CUDA Agent's harness.
file(CONFIGURE OUTPUT ${share}/nvcc/warpsmith_agent_registry.h CONTENT
  "#include <torch/extension.h>\n#define REGISTER_BINDING(name, define) static void (*name##_registered)(pybind11::module&) = define;\n")

# Another g++ than this one ignores the precompiled header and parses the text.
set(flag_list ${CMAKE_CURRENT_SOURCE_DIR}/../toolchain/host_flags.inc)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${flag_list})
file(STRINGS ${flag_list} flags REGEX "^WARPSMITH_FLAG")
list(TRANSFORM flags REPLACE "^WARPSMITH_FLAG\\(\"(.*)\"\\)$" "\\1")
macro(precompile name)
  add_custom_command(
    OUTPUT ${share}/include/${name}.gch
    COMMAND ${CMAKE_CXX_COMPILER} ${flags} -I${share}/include -I${share}/torch -x c++-header ${share}/include/${name}
            -o ${share}/include/${name}.gch
    DEPENDS ${installed} ${flag_list}
    VERBATIM)
endmacro()

set(installed)
file(GLOB headers RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.h)
list(FILTER headers EXCLUDE REGEX warpsmith_nvcc)
foreach(name IN LISTS headers)
  install_header(${CMAKE_CURRENT_SOURCE_DIR}/${name} include/${name})
endforeach()
foreach(name math_functions.h warpsmith_cccl_types.h warpsmith_cub_types.h warpsmith_device_types.h warpsmith_nvcc.h
    warpsmith_nvcc_torch.h)
  install_header(${CMAKE_CURRENT_SOURCE_DIR}/${name} nvcc/${name})
endforeach()
install_header(${PROJECT_SOURCE_DIR}/common/model/tensors/float8.h include/common/model/tensors/float8.h)
install_header(${PROJECT_SOURCE_DIR}/devices/host/shim/constants.h include/math_constants.h)
precompile(warpsmith_launcher.h)

forwarding_headers(cuda_runtime.h
  builtin_types.h cuda_device_runtime_api.h device_launch_parameters.h device_types.h library_types.h vector_functions.h)
device_library_headers(cuda_runtime.h
  cuda_pipeline.h cuda_pipeline_primitives.h cuda_profiler_api.h device_atomic_functions.h device_functions.h)
forwarding_headers(cuda.h cudaTypedefs.h)
forwarding_headers(cublas_v2.h cublas.h cublas_api.h)
device_library_headers(warpsmith_device_types.h
  cooperative_groups.h cooperative_groups/memcpy_async.h cooperative_groups/reduce.h cooperative_groups/scan.h
  curand_kernel.h mma.h)
device_library_headers(warpsmith_cub_types.h
  cub/cub.cuh cub/block/block_exchange.cuh cub/block/block_load.cuh cub/block/block_radix_sort.cuh
  cub/block/block_reduce.cuh cub/block/block_scan.cuh cub/block/block_store.cuh cub/warp/warp_reduce.cuh
  cub/warp/warp_scan.cuh)
device_library_headers(warpsmith_cccl_types.h cuda/atomic cuda/barrier cuda/pipeline cuda/ptx)

foreach(name container/tensor.h dtype.h error.h extra/c_env_api.h function.h tvm_ffi.h)
  forwarding_headers(warpsmith_tvm_ffi.h tvm/ffi/${name})
  file(CONFIGURE OUTPUT ${share}/nvcc/tvm/ffi/${name} CONTENT "#include <torch/extension.h>\n#include <warpsmith_tvm_ffi.h>\n")
endforeach()

set(torch ${CMAKE_CURRENT_SOURCE_DIR}/../torch/include)
install_header(${torch}/warpsmith_tvm_ffi.h nvcc/warpsmith_tvm_ffi.h)
file(GLOB_RECURSE headers RELATIVE ${torch} CONFIGURE_DEPENDS ${torch}/*.h)
foreach(name IN LISTS headers)
  install_header(${torch}/${name} torch/${name})
endforeach()
# The compiler includes this header before the host part of a ModelNew's extensions.
file(CONFIGURE OUTPUT ${share}/include/warpsmith_extension.h CONTENT
  "#include <cuda_bf16.h>\n#include <cuda_fp16.h>\n#include <cuda_runtime.h>\n#include <warpsmith_torch.h>\n")
list(APPEND installed ${share}/include/warpsmith_extension.h)
precompile(warpsmith_extension.h)

add_custom_target(warpsmith_recorder_headers
  DEPENDS ${installed} ${share}/include/warpsmith_launcher.h.gch ${share}/include/warpsmith_extension.h.gch)
