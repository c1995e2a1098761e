# The programs run the package from the installation's share folder.
file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     warpsmith_engine/*.py warpsmith_engine/*.jinja)
set(installed)
foreach(file IN LISTS files)
  set(copy ${PROJECT_BINARY_DIR}/share/warpsmith/engine/${file})
  add_custom_command(OUTPUT ${copy}
    COMMAND ${CMAKE_COMMAND} -E copy ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${copy}
    DEPENDS ${file})
  list(APPEND installed ${copy})
endforeach()
add_custom_target(engine_files ALL DEPENDS ${installed})

if(WARPSMITH_TORCH)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider)
  set(tests ${CMAKE_CURRENT_SOURCE_DIR}/tests)
  file(GLOB one_rank CONFIGURE_DEPENDS ${tests}/test_*.py)
  list(FILTER one_rank EXCLUDE REGEX "test_train_(ranks|forked_ranks|hosts|context_parallel|architectures)[.]py$")
  # The forked ranks come first, because a fork after a backward pass can break autograd.
  add_test(NAME Engine.TrainsAndServes
    COMMAND ${pytest} ${tests}/test_train_forked_ranks.py
            ${tests}/test_train_ranks.py::test_two_ranks_give_the_update_of_one ${one_rank})
  add_test(NAME Engine.TrainsEveryArchitecture COMMAND ${pytest} ${tests}/test_train_architectures.py)
  add_test(NAME Engine.SharesSequencesAmongRanks COMMAND ${pytest} ${tests}/test_train_context_parallel.py)
  add_test(NAME Engine.TrainsOnSeveralRanks COMMAND ${pytest} ${tests}/test_train_ranks.py ${tests}/test_train_hosts.py)
  set_tests_properties(Engine.TrainsAndServes PROPERTIES LABELS integration COST 200)
  set_tests_properties(Engine.TrainsOnSeveralRanks Engine.SharesSequencesAmongRanks
    Engine.TrainsEveryArchitecture PROPERTIES LABELS full)
  set_tests_properties(Engine.TrainsAndServes Engine.TrainsOnSeveralRanks Engine.SharesSequencesAmongRanks
    Engine.TrainsEveryArchitecture PROPERTIES
    TIMEOUT 1800
    ENVIRONMENT "WARPSMITH_LOSS_LIBRARY=$<TARGET_FILE:warpsmith-loss>;PYTHONPATH=${CMAKE_CURRENT_SOURCE_DIR};PYTHONDONTWRITEBYTECODE=1")
endif()
