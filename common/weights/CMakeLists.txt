warpsmith_library(weights_puller
  SRCS weights_assembly.cc weights_puller.cc DEPS net wire runtime model base)
warpsmith_test(weights_puller_test THREADED SRCS weights_puller_test.cc DEPS weights_puller)
