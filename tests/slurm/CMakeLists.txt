set(pytest ${WARPSMITH_VENV}/bin/python3 -m pytest -q -rs -p no:cacheprovider)
set(tests ${PROJECT_SOURCE_DIR}/tests)

add_test(NAME Slurm.ChecksOptionsAndPlacesRoles COMMAND ${pytest} ${tests}/slurm/test_options.py)
add_test(NAME Slurm.PassesTheModelListOn COMMAND ${pytest} ${tests}/slurm/test_given_models.py)
set_tests_properties(Slurm.PassesTheModelListOn PROPERTIES ENVIRONMENT PYTHONPATH=${tests}/support)
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Slurm.LosesNothingOnACluster COMMAND ${pytest} ${tests}/slurm/test_jobs.py)
  set_tests_properties(Slurm.LosesNothingOnACluster PROPERTIES
    LABELS full TIMEOUT 3600 RUN_SERIAL TRUE SKIP_REGULAR_EXPRESSION "Slurm cannot be tested"
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${tests}/support:${tests}/compatibility:${tests}/integration/trained_model")
endif()
