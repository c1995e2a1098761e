# Real programs and what can happen to them, on the simulated device.
add_library(disturb MODULE disturb.cc)
target_link_libraries(disturb PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(disturb PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
add_test(NAME Chaos.ADeletedStoreIsNoticedAndRestored
  COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/deleted_store.py $<TARGET_FILE_DIR:warpsmith>)
set_tests_properties(Chaos.ADeletedStoreIsNoticedAndRestored PROPERTIES LABELS chaos TIMEOUT 400)
if(WARPSMITH_TORCH)
  add_test(NAME Chaos.NothingIsLostInPartitions
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/partitions.py $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(Chaos.NothingIsLostInPartitions PROPERTIES
    LABELS chaos TIMEOUT 400 SKIP_RETURN_CODE 77)
  set(run ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --bin $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME Chaos.NothingIsLost COMMAND ${run} --faults 20 --checkpoint-steps 4)
  set_tests_properties(Chaos.NothingIsLost PROPERTIES LABELS "chaos,full" TIMEOUT 400)
  add_test(NAME Chaos.NothingIsLostInAHundredFaults COMMAND ${run} --faults 100 --minutes 10 --seed 2)
  set_tests_properties(Chaos.NothingIsLostInAHundredFaults PROPERTIES
    LABELS "chaos,full" TIMEOUT 2400 RUN_SERIAL TRUE)
  add_test(NAME Chaos.NothingIsLostWithAStandby COMMAND ${run} --standby --faults 30)
  set_tests_properties(Chaos.NothingIsLostWithAStandby PROPERTIES LABELS "chaos,full" TIMEOUT 1200)
  add_test(NAME Chaos.NothingIsLostInAnOperatorsMistakes COMMAND ${run} --mistakes --faults 30)
  set_tests_properties(Chaos.NothingIsLostInAnOperatorsMistakes PROPERTIES LABELS "chaos,full" TIMEOUT 2400)
  add_test(NAME Chaos.NoSpoiledReplyIsTrainedOn COMMAND ${run} --spoil 6)
  set_tests_properties(Chaos.NoSpoiledReplyIsTrainedOn PROPERTIES LABELS chaos TIMEOUT 400)
  add_test(NAME Chaos.NoSpoiledReplyIsTrainedOnAtTwoPercent COMMAND ${run} --spoil --seed 2)
  set_tests_properties(Chaos.NoSpoiledReplyIsTrainedOnAtTwoPercent PROPERTIES LABELS "chaos,full" TIMEOUT 1200)
  add_test(NAME Chaos.NoSpoiledReplyIsTrainedOnThroughAnAgent COMMAND ${run} --spoil 4 --agent)
  set_tests_properties(Chaos.NoSpoiledReplyIsTrainedOnThroughAnAgent PROPERTIES
    LABELS "chaos,full" TIMEOUT 1200 SKIP_RETURN_CODE 77)
  # The first three faults are a slow worker, a removed server and a slow server.
  add_test(NAME Chaos.NothingIsLostWithSickRoles COMMAND ${run} --sick lora --faults 3)
  set_tests_properties(Chaos.NothingIsLostWithSickRoles PROPERTIES LABELS chaos TIMEOUT 600)
  foreach(tuning lora full)
    add_test(NAME Chaos.NothingIsLostWithSickRoles.${tuning} COMMAND ${run} --sick ${tuning} --faults 13)
    set_tests_properties(Chaos.NothingIsLostWithSickRoles.${tuning} PROPERTIES LABELS "chaos,full" TIMEOUT 1200)
  endforeach()
  foreach(device simulated host)
    add_test(NAME Chaos.AKilledUpLeavesNothingBehind.${device}
      COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/killed_up.py
              --warpsmith $<TARGET_FILE:warpsmith> --device ${device})
    set_tests_properties(Chaos.AKilledUpLeavesNothingBehind.${device} PROPERTIES
      LABELS chaos TIMEOUT 400)
  endforeach()
  set_tests_properties(Chaos.AKilledUpLeavesNothingBehind.simulated PROPERTIES LABELS "chaos,full")
endif()
