# What can be tested without a terminal, and without what judges candidates.
warpsmith_library(cli
  SRCS bulk.cc bulk_input.cc client.cc explain.cc headline.cc help.cc json.cc json_format.cc kept.cc kernels.cc one_case.cc programs.cc progress.cc record.cc references.cc replay.cc sharing.cc
       show.cc table.cc up_marker.cc versus.cc waiting.cc watched_file.cc
  DEPS judgement model net suite wire runtime warpsmith::cuda_headers nlohmann_json::nlohmann_json fmt::fmt)
target_compile_definitions(warpsmith_cli PRIVATE WARPSMITH_BUILD_VENV="${WARPSMITH_VENV}")
warpsmith_test(cli_test THREADED SRCS bulk_input_test.cc bulk_test.cc client_test.cc explain_test.cc headline_test.cc help_test.cc kept_test.cc kernels_test.cc one_case_test.cc
               sharing_test.cc show_test.cc up_marker_test.cc versus_test.cc watched_file_test.cc DEPS cli)

warpsmith_program(warpsmith
  SRCS main.cc again.cc arguments.cc backup.cc batch.cc best.cc doctor.cc eval.cc import.cc jobs.cc judging.cc keys.cc
       language_models.cc lint.cc mcp.cc operate.cc report.cc run.cc status.cc up.cc workers.cc
  DEPS checkpoints cli model_list policy_grammar suite clockd_client coordinator_store process_evaluator sandbox)
set_source_files_properties(arguments.cc PROPERTIES
  COMPILE_DEFINITIONS WARPSMITH_VERSION="${PROJECT_VERSION}")

# Everything on this machine, with the simulated device; the policy program needs libtorch.
if(WARPSMITH_TORCH)
  add_test(NAME Up.ARunOutlivesItsServersAndNothingIsLeftBehind
           COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/up_test.py
                   $<TARGET_FILE:warpsmith> ${PROJECT_SOURCE_DIR}/suites/starter.yaml)
  set_tests_properties(Up.ARunOutlivesItsServersAndNothingIsLeftBehind PROPERTIES
    LABELS integration TIMEOUT 300)
endif()

# By the system's python3, for which tools/setup installs a validator.
add_test(NAME SuiteSchema.SaysWhatTheParserSays
         COMMAND /usr/bin/python3 ${PROJECT_SOURCE_DIR}/schema/suite_schema_test.py
                 $<TARGET_FILE:warpsmith> ${PROJECT_SOURCE_DIR})
