set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(puller SRCS server_weights.cc update_check.cc DEPS model_list runtime wire)
warpsmith_program(warpsmith-puller SRCS main.cc DEPS http_listener puller weights_puller net)
warpsmith_test(puller_test SRCS server_weights_test.cc DEPS puller)
