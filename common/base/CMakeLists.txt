warpsmith_library(base SRCS check.cc clock.cc edit_distance.cc random.cc result.cc unique_fd.cc)
warpsmith_test(base_test PARSES SRCS parse_test.cc random_test.cc DEPS base)
