set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(worker_shell
  SRCS clockd_watch.cc config.cc gpu_claims.cc gpu_faults.cc gpu_watch.cc loop.cc metrics.cc missing_parts.cc policy_child.cc worker.cc
  DEPS weights_puller process_evaluator clockd_client gpus graph_tracer simulated worker_jobs metrics model_list net wire runtime model base)
warpsmith_program(warpsmith-worker SRCS main.cc DEPS worker_shell warpsmith::allocator)
warpsmith_test(worker_test SERVICE TIMED SRCS gpu_claims_test.cc metrics_test.cc policy_child_test.cc worker_test.cc DEPS worker_shell clockd_host)
add_dependencies(worker_test warpsmith-worker worker_fake_child)
