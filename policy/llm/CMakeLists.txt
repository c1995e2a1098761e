warpsmith_library(policy_llm
  SRCS checkpoints.cc context_length.cc core/kv_reservations.cc core/load_reading.cc core/moved_reply.cc core/prompt_data.cc core/replica_choice.cc core/replica_health.cc core/replica_pool.cc replica_roster.cc core/replica_router.cc core/reply_faults.cc core/slot_estimator.cc
    free_sampling_check.cc generated_starters.cc llm_policy.cc model_client.cc model_client_moves.cc
    model_client_question.cc model_client_replicas.cc model_room.cc
    model_sampler.cc prompt_fit.cc prompt_renderer.cc pushed_weights.cc response_reader.cc side_calls.cc weight_updates.cc
  DEPS model_list policy_core runtime model base fmt::fmt nlohmann_json::nlohmann_json)

# Templates, their renderer and the page of helpers lie in the installation's share folder.
set(prompts)
foreach(file prompts/render.py prompts/guide.jinja prompts/rules.jinja prompts/system.jinja prompts/triton.jinja prompts/user.jinja
             prompts/agent.jinja prompts/outline.jinja prompts/skill.jinja prompts/workspace.jinja prompts/host_examples.jinja
             ../../devices/device/prelude.md)
  get_filename_component(name ${file} NAME)
  set(installed ${CMAKE_BINARY_DIR}/share/warpsmith/prompts/${name})
  add_custom_command(OUTPUT ${installed}
    COMMAND ${CMAKE_COMMAND} -E copy ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${installed}
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  list(APPEND prompts ${installed})
endforeach()
add_custom_target(prompt_files ALL DEPENDS ${prompts})
add_dependencies(warpsmith_policy_llm prompt_files)

warpsmith_test(policy_llm_test THREADED
  SRCS core/kv_reservations_test.cc core/load_reading_test.cc core/moved_reply_test.cc replica_roster_test.cc core/replica_choice_test.cc core/replica_pool_test.cc core/replica_router_test.cc core/reply_faults_test.cc core/slot_estimator_test.cc
    free_sampling_check_test.cc generated_starters_test.cc model_client_test.cc prompt_test.cc pushed_weights_test.cc response_reader_test.cc weight_updates_test.cc
  DEPS policy_llm shipped_tasks http_listener)
target_compile_definitions(policy_llm_test PRIVATE WARPSMITH_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/golden")
