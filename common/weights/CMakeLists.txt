set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(weights_puller
  SRCS weights_assembly.cc weights_download.cc weights_puller.cc weights_relay.cc
  DEPS net wire runtime model base)
warpsmith_test(weights_puller_test SERVICE TIMED SRCS weights_puller_test.cc DEPS weights_puller)
