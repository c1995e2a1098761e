add_test(NAME Reference.ReportsMissingAndObsoleteDescriptions
  COMMAND ${WARPSMITH_VENV}/bin/python3 -m unittest reference_pages.checks_test
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/tools)
# The pages cover the learner, which is built only with libtorch.
if(WARPSMITH_TORCH)
  add_test(NAME Reference.PagesAreCurrent
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${PROJECT_SOURCE_DIR}/tools/reference --check
      --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(Reference.PagesAreCurrent PROPERTIES TIMEOUT 120)
endif()
