set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(lowering
  SRCS imported_files.cc own_suite.cc problem_import.cc
  DEPS model runtime suite wire nlohmann_json::nlohmann_json fmt::fmt)
warpsmith_test(imported_files_test SRCS imported_files_test.cc DEPS lowering)
