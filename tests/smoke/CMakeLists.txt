# The smoke tests of the default tier. They run each component's main job once, and none depends on a timing.
if(NOT WARPSMITH_TORCH)
  return()
endif()

set(python ${WARPSMITH_VENV}/bin/python3 -B)
set(pytest ${python} -m pytest -q -rs -p no:cacheprovider --durations=10)
set(tests ${PROJECT_SOURCE_DIR}/tests)
file(STRINGS ${tests}/compatibility/releases releases REGEX "^[0-9]")
list(GET releases -1 newest)
string(REGEX MATCH "^[^ ]+" newest ${newest})

add_test(NAME Smoke.EveryComponentWorksOnOneCluster COMMAND ${pytest} ${tests}/smoke/test_cluster.py)
add_test(NAME Smoke.DeploymentFilesNameRealPrograms COMMAND ${pytest} ${tests}/smoke/test_deployment_files.py)
add_test(NAME Smoke.EveryFolderHasADefaultTest COMMAND ${pytest} ${tests}/smoke/test_coverage.py)
# These two tests need a cluster of their own: one is damaged, and the other was written by a release.
add_test(NAME Smoke.NothingIsLostInFiveFaults
  COMMAND ${python} ${tests}/chaos/run --bin $<TARGET_FILE_DIR:warpsmith> --faults 5)
add_test(NAME Smoke.TheNewestReleasesRunResumes
  COMMAND ${python} ${tests}/compatibility/resume_test.py $<TARGET_FILE:warpsmith> ${newest})

get_directory_property(smoke_tests TESTS)
set(environment
  WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>
  PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${tests}/support:${tests}/compatibility
  XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache)
# The timeout only guards against hangs.
set_tests_properties(${smoke_tests} PROPERTIES LABELS smoke TIMEOUT 1200 ENVIRONMENT "${environment}")
set_tests_properties(Smoke.EveryComponentWorksOnOneCluster PROPERTIES COST 1000)  # It starts first.
