set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(simulated
  SRCS cost_model.cc simulated_evaluator.cc
  DEPS device source suite runtime model base)
warpsmith_test(simulated_test THREADED SRCS simulated_test.cc DEPS simulated)
