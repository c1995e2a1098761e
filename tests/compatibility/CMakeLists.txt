# What earlier releases wrote, read by this one.
warpsmith_test(compatibility_test
  SRCS golden.cc messages_test.cc store_test.cc
  DEPS wire schema coordinator_store client runtime nlohmann_json::nlohmann_json CapnProto::capnp-json
  LABELS compatibility)
target_compile_definitions(compatibility_test PRIVATE
  WARPSMITH_COMPATIBILITY="${CMAKE_CURRENT_SOURCE_DIR}"
  WARPSMITH_PYTHON="${WARPSMITH_VENV}/bin/python3")

warpsmith_test(evaluation_json_test SRCS evaluation_json_test.cc DEPS cli LABELS compatibility)

# This program writes the golden messages of a new release (README.md). It is built on request only.
add_executable(write_golden_messages EXCLUDE_FROM_ALL write_messages.cc)
target_link_libraries(write_golden_messages PRIVATE warpsmith_wire warpsmith_schema CapnProto::capnp-json)

# A whole directory of `warpsmith up` that a killed release left: its run goes on to its end.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Compatibility.AnInterruptedRunGoesOn
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/resume_test.py
            $<TARGET_FILE:warpsmith>)
  set_tests_properties(Compatibility.AnInterruptedRunGoesOn PROPERTIES
    LABELS "integration,compatibility,full" TIMEOUT 900)
  # The smoke tests resume the newest release's run, and `compatibility_test` opens every release's store.
  add_test(NAME Compatibility.TheOldestInterruptedRunGoesOn
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/resume_test.py $<TARGET_FILE:warpsmith> 0.1)
  set_tests_properties(Compatibility.TheOldestInterruptedRunGoesOn PROPERTIES
    LABELS "integration,compatibility" TIMEOUT 900)

  # Every documented command, flag, JSON member, route, metric and Python signature still exists.
  add_test(NAME Compatibility.KeepsTheReleasedInterface
    COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider --tb=short
            ${CMAKE_CURRENT_SOURCE_DIR}/interface)
  set_tests_properties(Compatibility.KeepsTheReleasedInterface PROPERTIES
    LABELS compatibility TIMEOUT 900
    ENVIRONMENT "WARPSMITH_BINARIES=$<TARGET_FILE_DIR:warpsmith>")

  # Language-model runs resume and export, scores resume, and optimized modules and stores load.
  set(pytest ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider --tb=short)
  set(models ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_models_and_modules.py)
  # These interrupted runs are slow, and those of other releases hold the same kinds of state.
  set(repeated "(interrupted_run and (0.5 or 0.6 or 0.7))")
  add_test(NAME Compatibility.ModelsAndOptimizedModulesStillWork
    COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${PROJECT_SOURCE_DIR}/tests/support/engine_forks/run_pytest.py
            -q -p no:cacheprovider --tb=short ${CMAKE_CURRENT_SOURCE_DIR}/test_models_and_modules.py
            -k "not inductor and not ${repeated}")
  add_test(NAME Compatibility.OtherModelRunsResume COMMAND ${models} -k "${repeated}")
  add_test(NAME Compatibility.StoredKernelsRunUnderInductor COMMAND ${models} -k inductor)
  add_test(NAME Compatibility.ScoresResume
    COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_score_folders.py)
  set(agents ${pytest} -rs ${CMAKE_CURRENT_SOURCE_DIR}/test_agent_folders.py)
  add_test(NAME Compatibility.AgentRunsAndWorkspacesResume COMMAND ${agents} -k "not (0.5 or 0.6 or 0.7)")
  add_test(NAME Compatibility.OtherAgentRunsAndWorkspacesResume COMMAND ${agents} -k "0.5 or 0.6 or 0.7")
  # PostgreSQL databases resume, together with their object storage.
  set(databases ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_databases.py)
  add_test(NAME Compatibility.DatabasesAndObjectStorageResume
    COMMAND ${databases} -k "not (0.6 or 0.7) or new_database")
  add_test(NAME Compatibility.OtherDatabasesResume COMMAND ${databases} -k "(0.6 or 0.7) and not new_database")
  set(path ${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/engine)
  set_tests_properties(Compatibility.ModelsAndOptimizedModulesStillWork
    Compatibility.StoredKernelsRunUnderInductor Compatibility.ScoresResume Compatibility.AgentRunsAndWorkspacesResume
    Compatibility.DatabasesAndObjectStorageResume Compatibility.OtherModelRunsResume
    Compatibility.OtherDatabasesResume Compatibility.OtherAgentRunsAndWorkspacesResume PROPERTIES
    LABELS "integration,compatibility" TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BINARIES=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${path}")
  set_tests_properties(Compatibility.StoredKernelsRunUnderInductor Compatibility.OtherModelRunsResume
    Compatibility.OtherDatabasesResume Compatibility.OtherAgentRunsAndWorkspacesResume PROPERTIES
    LABELS "integration,compatibility,full")
endif()

# What may never change has not changed.
add_test(NAME Compatibility.EveryNumberIsKept
  COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/contract_test.py
          ${PROJECT_BINARY_DIR}/generated/schema/contract.txt)
# How many files a change of a record touches, counted in a scratch tree.
add_test(NAME Compatibility.ARecordIsSpeltOnce
  COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/one_spelling_test.py
          --capnp ${CAPNP_EXECUTABLE} --generator $<TARGET_FILE:capnpc-records>
          --compiler ${CMAKE_CXX_COMPILER} --include ${CAPNP_INCLUDE_DIRECTORY})
set_tests_properties(Compatibility.EveryNumberIsKept Compatibility.ARecordIsSpeltOnce PROPERTIES
  LABELS compatibility TIMEOUT 600)
set_tests_properties(Compatibility.ARecordIsSpeltOnce PROPERTIES LABELS "compatibility,full")
