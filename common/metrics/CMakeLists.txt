warpsmith_library(metrics
  SRCS all_metrics.cc server.cc sheet.cc
  DEPS runtime base http_listener PkgConfig::prometheus)
target_compile_definitions(warpsmith_metrics PRIVATE WARPSMITH_VERSION="${PROJECT_VERSION}")
warpsmith_test(metrics_test SERVICE TIMED SRCS metrics_test.cc DEPS metrics CURL::libcurl)
target_compile_definitions(metrics_test PRIVATE WARPSMITH_DOCS="${PROJECT_SOURCE_DIR}/docs")
