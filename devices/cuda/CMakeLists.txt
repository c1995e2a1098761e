# Texts that NVRTC compiles at run time, embedded so that a program needs no file for them.
function(warpsmith_embed variable file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} content)
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/${variable}.cc CONTENT
"namespace warpsmith {
extern const char @variable@[];
const char @variable@[] = R\"warpsmith_text(@content@)warpsmith_text\";
}  // namespace warpsmith
" @ONLY)
endfunction()
warpsmith_embed(kNvrtcPrelude ${CMAKE_CURRENT_SOURCE_DIR}/text/nvrtc_prelude.cuh)
warpsmith_embed(kCutlassPrelude ${CMAKE_CURRENT_SOURCE_DIR}/text/cutlass_prelude.cuh)
warpsmith_embed(kCubOperators ${CMAKE_CURRENT_SOURCE_DIR}/text/cub_operators.cuh)
warpsmith_embed(kStandardNames ${PROJECT_SOURCE_DIR}/devices/device/standard_names.cuh)
warpsmith_embed(kCandidatePrelude ${PROJECT_SOURCE_DIR}/devices/device/prelude.cuh)
warpsmith_embed(kBulkCopies ${PROJECT_SOURCE_DIR}/devices/device/bulk.cuh)
warpsmith_embed(kMatrixProducts ${PROJECT_SOURCE_DIR}/devices/device/mma.cuh)
warpsmith_embed(kParameterTable ${CMAKE_CURRENT_SOURCE_DIR}/text/parameter_table.cuh)
warpsmith_embed(kPhilox ${PROJECT_SOURCE_DIR}/common/base/philox.h)
warpsmith_embed(kFloat8 ${PROJECT_SOURCE_DIR}/common/model/tensors/float8.h)
warpsmith_embed(kContentValue ${PROJECT_SOURCE_DIR}/devices/device/content_value.h)
warpsmith_embed(kCompareValue ${PROJECT_SOURCE_DIR}/devices/device/compare_value.h)
warpsmith_embed(kTimingKernels ${CMAKE_CURRENT_SOURCE_DIR}/text/timing.cu)
warpsmith_embed(kOracleKernels ${CMAKE_CURRENT_SOURCE_DIR}/text/oracle.cu)
warpsmith_embed(kRunnerKernels ${CMAKE_CURRENT_SOURCE_DIR}/text/runner.cu)

set(WARPSMITH_OPTIMIZATION -Og)  # These two libraries wait for NVRTC.
warpsmith_library(nvrtc SRCS nvrtc.cc DEPS base runtime fmt::fmt warpsmith::cuda_headers)
target_link_libraries(warpsmith_nvrtc PUBLIC ${CMAKE_DL_LIBS})

# What a compiler child needs: NVRTC, no driver.
warpsmith_library(cuda_compiler
  SRCS candidate_text.cc cubin.cc nvrtc_compiler.cc nvrtc_log.cc nvrtc_program.cc ptx_atomics.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kCutlassPrelude.cc ${CMAKE_CURRENT_BINARY_DIR}/kCubOperators.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kNvrtcPrelude.cc ${CMAKE_CURRENT_BINARY_DIR}/kCandidatePrelude.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kStandardNames.cc ${CMAKE_CURRENT_BINARY_DIR}/kParameterTable.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kBulkCopies.cc ${CMAKE_CURRENT_BINARY_DIR}/kMatrixProducts.cc
  DEPS base model device suite nvrtc)
unset(WARPSMITH_OPTIMIZATION)

warpsmith_library(nvml SRCS nvml.cc DEPS base)
target_link_libraries(warpsmith_nvml PUBLIC ${CMAKE_DL_LIBS})

# What the oracle and the runner need: driver and NVML, opened at run time.
warpsmith_library(cuda_device
  SRCS bound_steps.cc counters.cc cuda_context.cc cuda_oracle_device.cc cuda_runner_device.cc cupti.cc device_facts.cc
       device_timer.cc driver.cc gpu_requirements.cc imported_memory.cc kernel_times.cc loaded_modules.cc outcomes.cc output_capture.cc plan_profile.cc step_arguments.cc torch_cuda.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kPhilox.cc ${CMAKE_CURRENT_BINARY_DIR}/kContentValue.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kCompareValue.cc ${CMAKE_CURRENT_BINARY_DIR}/kTimingKernels.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kOracleKernels.cc ${CMAKE_CURRENT_BINARY_DIR}/kRunnerKernels.cc
       ${CMAKE_CURRENT_BINARY_DIR}/kFloat8.cc
  DEPS base model device nvml nvrtc)

add_library(warpsmith_launch MODULE launch_plan.cc)
target_link_libraries(warpsmith_launch PRIVATE warpsmith::cuda_headers)
set_target_properties(warpsmith_launch PROPERTIES
  PREFIX "" OUTPUT_NAME warpsmith-launch LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

warpsmith_test(cuda_compiler_test
  SRCS candidate_text_test.cc device_unit_test.cc nvrtc_compiler_test.cc prelude_page_test.cc
  DEPS cuda_compiler
  LABELS integration)
target_compile_definitions(cuda_compiler_test
  PRIVATE WARPSMITH_PRELUDE_PAGE="${PROJECT_SOURCE_DIR}/devices/device/prelude.md")
warpsmith_test(cuda_device_test SRCS bound_steps_test.cc device_timer_test.cc device_without_gpu_test.cc gpu_requirements_test.cc
  imported_memory_test.cc loaded_modules_test.cc DEPS cuda_device LABELS integration)
# CUPTI opens its own library in a way that the sanitizer's runtime forbids.
warpsmith_test(cupti_test NO_SANITIZE SRCS counters_test.cc plan_profile_test.cc DEPS cuda_device)
warpsmith_test(cuda_gpu_test
  SRCS gpu_test.cc gpu_rig.cc library_gpu_test.cc prelude_gpu_test.cc profile_gpu_test.cc steps_gpu_test.cc
       ${PROJECT_SOURCE_DIR}/tests/gpu/cuda_test_main.cc
  DEPS cuda_compiler cuda_device frames runner runtime wire
  LABELS gpu SERIAL)
