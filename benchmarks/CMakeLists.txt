# The target `all` omits these programs, so the tests that run them have the label `full`.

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
  add_test(NAME benchmark.evaluate
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/evaluate/run --device host
                   --suites small --count 90 --program $<TARGET_FILE:evaluation_stream>
                   --out ${CMAKE_CURRENT_BINARY_DIR}/evaluate)
  set_tests_properties(benchmark.evaluate PROPERTIES TIMEOUT 600 LABELS "benchmark,full")
endif()

warpsmith_program(dispatch_load
  SRCS dispatch/dispatch_load.cc DEPS benchmark_fixtures worker_shell net wire runtime fmt::fmt warpsmith::allocator)

warpsmith_program(fleet
  SRCS page/fleet.cc DEPS worker_shell policy_shell policy_grammar simulated net runtime fmt::fmt)
if(TARGET warpsmith)
  add_test(NAME benchmark.page
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/page/run --episodes 500 --seconds 10
                   --bin $<TARGET_FILE_DIR:fleet>)
  set_tests_properties(benchmark.page PROPERTIES
    LABELS full TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()

if(WARPSMITH_TORCH)
  add_test(NAME benchmark.tasks
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tasks/run --tasks 120 --repetitions 1
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME benchmark.score
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/score/run scaling --answers 100
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(benchmark.score benchmark.tasks PROPERTIES TIMEOUT 600 LABELS "benchmark,full")
  set_tests_properties(benchmark.score PROPERTIES RUN_SERIAL TRUE)  # It asserts a ratio of times.
endif()

warpsmith_program(compile_for_gpus
  SRCS optimize/compile_for_gpus.cc DEPS cuda_compiler graph_tracer lowering generator_fusion suite wire fmt::fmt)
warpsmith_program(count_traffic
  SRCS optimize/count_traffic.cc DEPS cuda_compiler graph_tracer lowering generator_fusion suite runtime wire fmt::fmt)
if(WARPSMITH_TORCH)
  add_test(NAME benchmark.traffic_model
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider
                   ${CMAKE_CURRENT_SOURCE_DIR}/optimize/traffic_test.py)
  set_tests_properties(benchmark.traffic_model PROPERTIES LABELS benchmark)
  add_test(NAME benchmark.optimize
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/optimize/run --quick
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  # The README explains why two products stay below the limit.
  add_test(NAME benchmark.traffic
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/optimize/traffic --sets operators
                   --expect-failures gemm split_k_gemm
                   --cache ${CMAKE_CURRENT_BINARY_DIR}/traffic_cache --bin $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME benchmark.search
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/search/run --set operators --tasks 2
                   --evaluations 4 --seeds 1 --bin $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME benchmark.models
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/models/run --quick --device cpu
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(benchmark.optimize benchmark.traffic benchmark.search benchmark.models
                       PROPERTIES LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
endif()

warpsmith_library(benchmark_long_episode
  SRCS scaling/long_episode.cc DEPS benchmark_fixtures nlohmann_json::nlohmann_json)
warpsmith_program(episode_sizes
  SRCS scaling/episode_sizes.cc DEPS benchmark_long_episode coordinator_store sample_encoding)
if(WARPSMITH_TORCH)
  add_test(NAME benchmark.long_episodes
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/scaling/run --quick
                   --bin $<TARGET_FILE_DIR:episode_sizes>)
  set_tests_properties(benchmark.long_episodes PROPERTIES TIMEOUT 300 LABELS "benchmark,full")
endif()

add_test(NAME benchmark.throughput_models
         COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider
                 ${CMAKE_CURRENT_SOURCE_DIR}/throughput)
set_tests_properties(benchmark.throughput_models PROPERTIES LABELS benchmark)
if(WARPSMITH_TORCH)
  add_test(NAME benchmark.throughput
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/throughput/run small
                   --only warpsmith --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(benchmark.throughput PROPERTIES
    LABELS "benchmark,integration" TIMEOUT 600 ENVIRONMENT "WARPSMITH_VENV=${WARPSMITH_VENV}")
  add_test(NAME benchmark.throughput_advice
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/throughput/advice
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(benchmark.throughput_advice PROPERTIES
    LABELS "benchmark,full" TIMEOUT 3600 ENVIRONMENT "WARPSMITH_VENV=${WARPSMITH_VENV}")
endif()

warpsmith_program(weights_transfer
  SRCS weights/weights_transfer.cc DEPS learner_shell weights_puller net wire runtime fmt::fmt warpsmith::allocator)
add_test(NAME benchmark.weights
         COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/weights/run --mib 8 --shard-mib 3 --workers 3
                 --bin $<TARGET_FILE_DIR:weights_transfer>)
add_test(NAME benchmark.relay
         COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/weights/relay --mib 16 --learner-mb-s 4
                 --only-relays --bin $<TARGET_FILE_DIR:weights_transfer>)
set_tests_properties(benchmark.weights benchmark.relay PROPERTIES TIMEOUT 300 LABELS "benchmark,full")

add_test(NAME benchmark.http
         COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/http/run --count 200 --rounds 1
                 --bin $<TARGET_FILE_DIR:warpsmith-gateway>)
set_tests_properties(benchmark.http PROPERTIES TIMEOUT 300 LABELS "benchmark,full")

add_test(NAME benchmark.learning_statistics
         COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider
                 ${CMAKE_CURRENT_SOURCE_DIR}/learning/comparison_test.py ${CMAKE_CURRENT_SOURCE_DIR}/learning/teacher_test.py)
set_tests_properties(benchmark.learning_statistics PROPERTIES
  LABELS benchmark
  ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/engine:${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
if(WARPSMITH_TORCH)
  # The manual runs these scripts directly, so each must find the project's Python environment itself.
  foreach(name agents baselines decode http learning models optimize outside scaling search solutions synthesize tasks throughput training)
    add_test(NAME benchmark.starts.${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}/run --help)
    set_tests_properties(benchmark.starts.${name} PROPERTIES
      LABELS "benchmark,full" ENVIRONMENT "WARPSMITH_VENV=${WARPSMITH_VENV};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
  add_test(NAME benchmark.training
           COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/training/run --tokens 64 --device cpu
                   --bin $<TARGET_FILE_DIR:warpsmith-loss>)
  set_tests_properties(benchmark.training PROPERTIES LABELS "benchmark,full" TIMEOUT 300)
  add_test(NAME benchmark.learning
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/learning/run --quick
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME benchmark.synthesized_learning
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/learning/synthesized --quick --control
                   --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(benchmark.learning benchmark.synthesized_learning PROPERTIES LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
endif()

get_directory_property(targets BUILDSYSTEM_TARGETS)
set_target_properties(${targets} PROPERTIES EXCLUDE_FROM_ALL ON)
add_dependencies(benchmarks ${targets})
