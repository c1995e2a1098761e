set(WARPSMITH_COLD_CODE ON)

warpsmith_library(client
  SRCS client.cc json.cc json_format.cc paging.cc up_marker.cc
  DEPS model net runtime scores wire nlohmann_json::nlohmann_json fmt::fmt)
warpsmith_test(client_test THREADED SRCS client_test.cc up_marker_test.cc DEPS client)
