# These tests compare the Triton executor with Triton's interpreter and with PyTorch.
if(WARPSMITH_TORCH)
  add_library(ttir_binding MODULE binding.cc)
  target_link_libraries(ttir_binding PRIVATE warpsmith_ttir)
  function(warpsmith_ttir_test name rounds)
    add_test(NAME TritonExecutor.${name}
      COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(TritonExecutor.${name} PROPERTIES TIMEOUT 900 LABELS "${ARGN}" ENVIRONMENT
      "TTIR_BINDING=$<TARGET_FILE:ttir_binding>;TTIR_ROUNDS=${rounds};PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src")
  endfunction()
  warpsmith_ttir_test(AgreesWithItsReferences 1 integration)
  warpsmith_ttir_test(AgreesWithItsReferencesOnMoreSeeds 15 full)
endif()
