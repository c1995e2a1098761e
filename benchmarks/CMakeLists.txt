# The target `all` omits these programs, so the tests that run them have the label `full`.

set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(pytest -m pytest -q -p no:cacheprovider)
set(full LABELS "benchmark,full")
set(alone LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
set(with_venv ENVIRONMENT WARPSMITH_VENV=${WARPSMITH_VENV})
set(bin --bin $<TARGET_FILE_DIR:fleet>)

warpsmith_library(benchmark_fixtures SRCS fixtures.cc DEPS model suite)
target_compile_definitions(warpsmith_benchmark_fixtures PRIVATE
  WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")

warpsmith_benchmark(codec_benchmark
  SRCS codec_benchmark.cc
  DEPS benchmark_fixtures wire CapnProto::capnp-json nlohmann_json::nlohmann_json)

warpsmith_library(benchmark_core_driver
  SRCS core_driver.cc DEPS benchmark_fixtures coordinator_core)
warpsmith_benchmark(coordinator_benchmark
  SRCS coordinator_benchmark.cc DEPS benchmark_core_driver)
warpsmith_benchmark(worker_benchmark SRCS worker_benchmark.cc DEPS worker_jobs)
warpsmith_benchmark(store_benchmark
  SRCS store_benchmark.cc DEPS benchmark_core_driver coordinator_store)

# Its test judges a few, and looks at verdicts only.
if(WARPSMITH_TORCH)
  warpsmith_program(evaluation_stream
    SRCS evaluate/evaluation_stream.cc DEPS process_evaluator policy_grammar suite wire)
  add_dependencies(evaluation_stream warpsmith-compiler warpsmith-oracle warpsmith-runner)
  warpsmith_python_test(benchmark.evaluate ${here}/evaluate/run --device host --suites small --count 90 --program
    $<TARGET_FILE:evaluation_stream> --out ${CMAKE_CURRENT_BINARY_DIR}/evaluate
    PROPERTIES ${full} TIMEOUT 600)
endif()

warpsmith_program(dispatch_load
  SRCS dispatch/dispatch_load.cc DEPS benchmark_fixtures worker_shell net wire runtime fmt::fmt warpsmith::allocator)

warpsmith_program(fleet
  SRCS page/fleet.cc DEPS worker_shell policy_shell policy_grammar simulated net runtime fmt::fmt)
if(TARGET warpsmith)
  warpsmith_python_test(benchmark.page ${here}/page/run --episodes 500 --seconds 10 ${bin}
    PROPERTIES LABELS full TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()

if(WARPSMITH_TORCH)
  warpsmith_python_test(benchmark.tasks ${here}/tasks/run --tasks 120 --repetitions 1 ${bin}
    PROPERTIES ${full} TIMEOUT 600)
  # It asserts a ratio of times.
  warpsmith_python_test(benchmark.score ${here}/score/run scaling --answers 100 ${bin}
    PROPERTIES ${full} TIMEOUT 600 RUN_SERIAL TRUE)
endif()

warpsmith_program(compile_for_gpus
  SRCS optimize/compile_for_gpus.cc DEPS cuda_compiler graph_tracer lowering generator_fusion suite wire fmt::fmt)
warpsmith_program(count_traffic
  SRCS optimize/count_traffic.cc DEPS cuda_compiler graph_tracer lowering generator_fusion suite runtime wire fmt::fmt)
if(WARPSMITH_TORCH)
  warpsmith_python_test(benchmark.traffic_model ${pytest} ${here}/optimize/traffic_test.py PROPERTIES LABELS benchmark)
  warpsmith_python_test(benchmark.optimize ${here}/optimize/run --quick ${bin} PROPERTIES ${alone})
  warpsmith_python_test(benchmark.traffic ${here}/optimize/traffic --sets operators
    --cache ${CMAKE_CURRENT_BINARY_DIR}/traffic_cache ${bin}
    PROPERTIES ${alone})
  warpsmith_python_test(benchmark.search ${here}/search/run --set operators --tasks 2 --evaluations 4 --seeds 1 ${bin}
    PROPERTIES ${alone})
  warpsmith_python_test(benchmark.models ${here}/models/run --quick --device cpu ${bin} PROPERTIES ${alone})
endif()

warpsmith_library(benchmark_long_episode
  SRCS scaling/long_episode.cc DEPS benchmark_fixtures nlohmann_json::nlohmann_json)
warpsmith_program(episode_sizes
  SRCS scaling/episode_sizes.cc DEPS benchmark_long_episode coordinator_store sample_encoding)
if(WARPSMITH_TORCH)
  warpsmith_python_test(benchmark.long_episodes ${here}/scaling/run --quick ${bin} PROPERTIES ${full} TIMEOUT 300)
endif()

warpsmith_python_test(benchmark.throughput_models ${pytest} ${here}/throughput
  PROPERTIES LABELS benchmark ENVIRONMENT WARPSMITH_BIN=$<TARGET_FILE_DIR:least_seconds>)
if(WARPSMITH_TORCH)
  warpsmith_python_test(benchmark.throughput ${here}/throughput/run small --only warpsmith ${bin}
    PROPERTIES LABELS "benchmark,integration" TIMEOUT 600 ${with_venv})
  warpsmith_python_test(benchmark.throughput_advice ${here}/throughput/advice ${bin}
    PROPERTIES ${full} TIMEOUT 3600 ${with_venv})
  warpsmith_python_test(benchmark.throughput_tenants ${here}/throughput/tenants ${bin}
    PROPERTIES ${full} TIMEOUT 3600 ${with_venv})
  warpsmith_python_test(benchmark.throughput_plan ${here}/throughput/plan --skip-bounded ${bin}
    PROPERTIES ${full} TIMEOUT 3600 ${with_venv})
endif()

warpsmith_program(weights_transfer
  SRCS weights/weights_transfer.cc DEPS learner_shell weights_puller net wire runtime fmt::fmt warpsmith::allocator)
warpsmith_python_test(benchmark.weights ${here}/weights/run --mib 8 --shard-mib 3 --workers 3 ${bin}
  PROPERTIES ${full} TIMEOUT 300)
warpsmith_python_test(benchmark.relay ${here}/weights/relay --mib 16 --learner-mb-s 4 --only-relays ${bin}
  PROPERTIES ${full} TIMEOUT 300)

warpsmith_python_test(benchmark.storage ${here}/storage/run --small-mib 1 --large-mib 36 --rounds 1 ${bin}
  PROPERTIES ${full} TIMEOUT 300 ${with_venv})

warpsmith_python_test(benchmark.http ${here}/http/run --count 200 --rounds 1 ${bin} PROPERTIES ${full} TIMEOUT 300)

if(WARPSMITH_TORCH)
  set(reading WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>
    PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/tests/support)
  warpsmith_python_test(benchmark.readers ${pytest} ${here}/reading/readers_test.py -k "not test_full_"
    PROPERTIES LABELS "benchmark,integration" TIMEOUT 300 ENVIRONMENT "${reading}")
  warpsmith_python_test(benchmark.every_reader ${pytest} ${here}/reading/readers_test.py -k test_full_
    PROPERTIES ${full} TIMEOUT 900 ENVIRONMENT "${reading}")
endif()

warpsmith_python_test(benchmark.learning_statistics ${pytest} ${here}/learning/comparison_test.py
  ${here}/learning/teacher_test.py
  PROPERTIES LABELS benchmark
  ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/engine:${PROJECT_SOURCE_DIR}/tests/support)
if(WARPSMITH_TORCH)
  # The manual runs these scripts directly, so each must find the project's Python environment itself.
  foreach(name agents baselines decode http learning models optimize outside reading scaling search solutions synthesize tasks throughput training)
    add_test(NAME benchmark.starts.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}/run --help)
    set_tests_properties(benchmark.starts.${name} PROPERTIES
      LABELS "benchmark,full" ENVIRONMENT "WARPSMITH_VENV=${WARPSMITH_VENV};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
  warpsmith_python_test(benchmark.training ${here}/training/run --tokens 64 --device cpu ${bin}
    PROPERTIES ${full} TIMEOUT 300)
  warpsmith_python_test(benchmark.learning ${here}/learning/run --quick ${bin} PROPERTIES ${alone})
  warpsmith_python_test(benchmark.quickstart ${here}/learning/quickstart_seeds --seeds 1 ${bin} PROPERTIES ${alone})
  warpsmith_python_test(benchmark.equal_kernels ${here}/learning/equal_kernels --tries 1 --least-coverage 0 ${bin}
    PROPERTIES ${alone})
  warpsmith_python_test(benchmark.synthesized_learning ${here}/learning/synthesized --quick --control ${bin}
    PROPERTIES ${alone})
endif()

get_directory_property(targets BUILDSYSTEM_TARGETS)
set_target_properties(${targets} PROPERTIES EXCLUDE_FROM_ALL ON)
add_dependencies(benchmarks ${targets})
