set(WARPSMITH_OPTIMIZATION -Og)

# Compilers and lanes: what `warpsmith eval` and the worker judge candidates with.
warpsmith_library(process_evaluator
  SRCS baseline_builder.cc build_request.cc case_recorder.cc launcher_recorder.cc recorder_output.cc recorder_pool.cc
       compile_cache.cc compile_meter.cc compiler_identity.cc compiler_pool.cc cores.cc earlier_solutions.cc evaluation_seeds.cc gpu_presence.cc lane.cc measuring_clock.cc
       failure_attribution.cc fork_server.cc ask_for_json.cc model_recorder.cc process_evaluator.cc runner_child.cc sequence_runner.cc
       suspension_retry.cc task_quarantine.cc task_queries.cc triton_builder.cc memory_budget.cc memory_watch.cc resource_plan.cc
  DEPS device evaluator_core judgement pytorch_headers recording sandbox source suite wire frames runtime model base)
foreach(name build_server.py compile.py isolation.py precompiled.py pytorch_releases.py)
  set(script ${PROJECT_BINARY_DIR}/share/warpsmith/inductor/${name})
  add_custom_command(OUTPUT ${script}
    COMMAND ${CMAKE_COMMAND} -E copy ${PROJECT_SOURCE_DIR}/python/src/warpsmith/baselines/${name} ${script}
    DEPENDS ${PROJECT_SOURCE_DIR}/python/src/warpsmith/baselines/${name})
  list(APPEND inductor_scripts ${script})
endforeach()
add_custom_target(inductor_files ALL DEPENDS ${inductor_scripts})
add_dependencies(warpsmith_process_evaluator inductor_files warpsmith-recorder)
warpsmith_program(worker_fake_child SRCS testing/fake_child.cc DEPS wire frames runtime)
warpsmith_test(process_evaluator_test SERVICE TIMED
  SRCS case_recorder_test.cc compiled_test.cc gpu_presence_test.cc measuring_clock_test.cc process_evaluator_test.cc
       baseline_builder_test.cc evaluation_seeds_test.cc failure_attribution_test.cc triton_builder_test.cc
       memory_limits_test.cc node_share_test.cc resource_plan_test.cc suspension_retry_test.cc
  DEPS process_evaluator clockd_host)
add_dependencies(process_evaluator_test worker_fake_child)
warpsmith_test(compiler_pool_test SRCS compiler_pool_test.cc DEPS process_evaluator)
add_dependencies(compiler_pool_test warpsmith-compiler)

# The whole chain on the host device; its oracle needs libtorch.
warpsmith_test(host_evaluator_test TORCH TIMED
  SRCS host_evaluator_test.cc launcher_evaluation_test.cc model_recorder_test.cc
  DEPS process_evaluator suite runtime
  LABELS integration TIMEOUT 300)
if(TARGET host_evaluator_test)
  target_compile_definitions(host_evaluator_test PRIVATE WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")
  add_dependencies(host_evaluator_test warpsmith-compiler warpsmith-oracle warpsmith-runner)
endif()
