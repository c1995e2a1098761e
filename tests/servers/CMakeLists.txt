if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(tests ${PROJECT_SOURCE_DIR}/tests)
  set(path ${PROJECT_SOURCE_DIR}/python/src:${tests}/support:${tests}/k8s:${tests}/integration/trained_model)
  string(APPEND path :${PROJECT_SOURCE_DIR}/engine:${PROJECT_SOURCE_DIR}/engine/tests)
  foreach(server vllm sglang)
    add_test(NAME RealServers.${server}
      COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -rsP -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR} -k ${server})
    set_tests_properties(RealServers.${server} PROPERTIES
      LABELS full TIMEOUT 3600 RUN_SERIAL TRUE SKIP_REGULAR_EXPRESSION "is not installed. run tools/setup --servers"
      ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;WARPSMITH_LOSS_LIBRARY=$<TARGET_FILE:warpsmith-loss>;PYTHONPATH=${path};PYTHONDONTWRITEBYTECODE=1")
  endforeach()
endif()
