set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(serving_core
  SRCS core/attempts.cc core/dialect.cc core/event_stream.cc core/refusal.cc core/reply_json.cc core/responses_api.cc core/tool_messages.cc
    core/model_cards.cc core/special_tokens.cc core/text_calls.cc core/token_usage.cc core/token_versions.cc core/tries.cc core/usage_report.cc core/weight_routes.cc core/weights_name.cc
  DEPS wire suite model base fmt::fmt nlohmann_json::nlohmann_json)
warpsmith_library(model_list
  SRCS agent_list.cc http_call.cc model_list.cc reward_list.cc weight_reloader.cc
  DEPS serving_core http_proxy runtime this_host CURL::libcurl)
add_dependencies(warpsmith_model_list engine_files)
configure_file(agents.toml ${CMAKE_BINARY_DIR}/share/warpsmith/agents.toml COPYONLY)

warpsmith_test(serving_test
  SRCS core/attempts_test.cc core/dialect_test.cc core/event_stream_test.cc core/hosted_models_test.cc core/tries_test.cc core/weight_routes_test.cc
    core/model_cards_test.cc core/special_tokens_test.cc core/text_calls_test.cc core/token_versions_test.cc core/weights_name_test.cc agent_list_test.cc model_list_test.cc
  DEPS model_list)
target_compile_definitions(serving_test PRIVATE WARPSMITH_REPLIES="${CMAKE_CURRENT_SOURCE_DIR}/replies")
