set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(lowering
  SRCS own_suite.cc problem_import.cc
  DEPS model runtime suite wire nlohmann_json::nlohmann_json fmt::fmt)
