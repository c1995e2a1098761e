set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(episode SRCS episode.cc tool_text.cc tool_work.cc DEPS wire model base fmt::fmt nlohmann_json::nlohmann_json)
