set(WARPSMITH_OPTIMIZATION -O1)

# The oracle: owns inputs and expected values, judges what a runner did with them. Public headers
# do not include libtorch's, except torch_values.h.
warpsmith_library(oracle TORCH
  SRCS arrangement.cc autotuning.cc baseline.cc baseline_times.cc bench.cc bounds.cc case_buffers.cc case_judge.cc case_plans.cc case_work.cc comparator.cc
       compiled_baseline.cc empty_call.cc energy.cc evaluate.cc graph_baseline.cc guesses.cc hand_over.cc left_to_pytorch.cc lint.cc
       local_tolerance.cc nan_propagation.cc operator_observer.cc operator_share.cc other_configs.cc oracle_server.cc packages.cc plan_variants.cc pointed_axis.cc profile.cc reference.cc runner_link.cc
       forged_times.cc setup_run.cc timed_baseline.cc timing.cc timing_samples.cc torch_cache.cc verify.cc
       direct_execution.cc index_overflow.cc python_reference.cc distinct_indices.cc index_targets.cc row_orders.cc reference_graphs.cc values.cc widening.cc write_conflicts.cc
       compared_chunks.cc core_crowding.cc device_tally.cc known_task.cc metered_device.cc preparation_cache.cc
       prepared_part_codec.cc reference_slices.cc torch_memory.cc last_block.cc own_sizes.cc tolerances.cc unspecified_values.cc
  DEPS judgement device lowering recording suite wire frames model runtime base)
warpsmith_library(lint_support SRCS forked_pool.cc lint_cache.cc lint_progress.cc DEPS model runtime wire)
warpsmith_test(lint_support_test TIMED SRCS lint_support_test.cc DEPS lint_support)
warpsmith_library(lint_suites TORCH SRCS lint_suites.cc task_filters.cc DEPS lint_support oracle)
# libtorch is built with NDEBUG. Without it, RecordFunction::inputs asserts on a member that the library never sets.
set_source_files_properties(operator_observer.cc PROPERTIES COMPILE_DEFINITIONS NDEBUG SKIP_UNITY_BUILD_INCLUSION ON)
warpsmith_test(oracle_test TORCH
  SRCS attacks_test.cc autotuning_test.cc large_cases_test.cc masking_test.cc oracle_test.cc profile_test.cc reference_test.cc replay_test.cc
  DEPS oracle fake_oracle_device)
warpsmith_test(false_rewards_test TORCH
  SRCS device_tally_test.cc input_layouts_test.cc input_patterns_test.cc narrow_types_test.cc task_combinations_test.cc
       widening_test.cc
  DEPS oracle fake_oracle_device
  LABELS integration)
if(TARGET false_rewards_test)
  # libtorch's include folder has its own fmt, whose library is not linked.
  target_compile_definitions(false_rewards_test PRIVATE FMT_HEADER_ONLY)
endif()
warpsmith_test(baselines_test TORCH
  SRCS baselines_test.cc core_crowding_test.cc energy_test.cc
  DEPS oracle fake_oracle_device clockd_host nvml)
warpsmith_test(baselines_gpu_test TORCH
  SRCS baselines_gpu_test.cc
  DEPS oracle cuda_device
  LABELS gpu SERIAL)
warpsmith_test(lint_test TORCH TIMED
  SRCS lint_test.cc local_tolerance_test.cc pointed_axis_test.cc torch_cache_test.cc
  DEPS lint_suites oracle fake_oracle_device
  LABELS integration)
set(release ${PROJECT_BINARY_DIR}/generated/release.cc)
add_custom_target(revision
  COMMAND ${CMAKE_COMMAND} -D VERSION=${PROJECT_VERSION} -D SOURCE=${PROJECT_SOURCE_DIR} -D OUTPUT=${release}
          -P ${PROJECT_SOURCE_DIR}/cmake/Revision.cmake
  BYPRODUCTS ${release})
warpsmith_program(warpsmith-oracle TORCH SRCS main.cc ${release} DEPS lint_suites oracle host cuda_device sandbox runtime)
# Opened by the oracle where there is a GPU, once libtorch's CUDA half is there to give it its symbols.
if(WARPSMITH_TORCH)
  add_library(warpsmith_graphs MODULE captured_graph.cc)
  target_link_libraries(warpsmith_graphs PRIVATE warpsmith::torch)
  target_include_directories(warpsmith_graphs SYSTEM PRIVATE ${WARPSMITH_CUDA_ROOT}/include)
  set_target_properties(warpsmith_graphs PROPERTIES
    PREFIX "" OUTPUT_NAME warpsmith-graphs LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  add_dependencies(warpsmith-oracle warpsmith_graphs)
  add_dependencies(baselines_gpu_test warpsmith_graphs)
endif()
