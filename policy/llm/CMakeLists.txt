warpsmith_library(policy_llm_core
  SRCS core/attempts.cc core/dialect.cc core/prompt_data.cc core/refusal.cc core/replica_choice.cc core/reply_json.cc
    core/responses_api.cc core/tool_messages.cc core/tries.cc core/weight_routes.cc core/weights_name.cc
  DEPS wire suite model base fmt::fmt nlohmann_json::nlohmann_json)
# The learner, the puller and the command also use these.
warpsmith_library(model_list
  SRCS http_call.cc model_list.cc weight_reloader.cc
  DEPS policy_llm_core runtime CURL::libcurl)
add_dependencies(warpsmith_model_list engine_files)
warpsmith_library(policy_llm
  SRCS checkpoints.cc llm_policy.cc model_client.cc model_room.cc prompt_renderer.cc pushed_weights.cc weight_updates.cc
  DEPS model_list policy_llm_core policy_core runtime model base fmt::fmt nlohmann_json::nlohmann_json)

# Templates, their renderer and the page of helpers lie in the installation's share folder.
set(prompts)
foreach(file prompts/render.py prompts/guide.jinja prompts/system.jinja prompts/user.jinja ../../docs/prelude.md)
  get_filename_component(name ${file} NAME)
  set(installed ${CMAKE_BINARY_DIR}/share/warpsmith/prompts/${name})
  add_custom_command(OUTPUT ${installed}
    COMMAND ${CMAKE_COMMAND} -E copy ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${installed}
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  list(APPEND prompts ${installed})
endforeach()
add_custom_target(prompt_files ALL DEPENDS ${prompts})
add_dependencies(warpsmith_policy_llm prompt_files)

warpsmith_test(policy_llm_core_test PARSES
  SRCS core/attempts_test.cc core/dialect_test.cc core/hosted_models_test.cc core/replica_choice_test.cc
    core/tries_test.cc core/weight_routes_test.cc core/weights_name_test.cc
  DEPS policy_llm_core)
target_compile_definitions(policy_llm_core_test PRIVATE WARPSMITH_REPLIES="${CMAKE_CURRENT_SOURCE_DIR}/replies")
warpsmith_test(policy_llm_test PARSES THREADED
  SRCS model_list_test.cc prompt_test.cc pushed_weights_test.cc weight_updates_test.cc
  DEPS policy_llm shipped_tasks)
target_compile_definitions(policy_llm_test PRIVATE WARPSMITH_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
