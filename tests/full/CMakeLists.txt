# The last release beside this one; the first time it is built, which may take half an hour.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Releases.AllProcessesAreUpgradedDuringARun
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/crossing_test.py
            --new $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(Releases.AllProcessesAreUpgradedDuringARun PROPERTIES
    LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
  # Episodes of a language model's length and size.
  add_test(NAME Episodes.OfAnyLengthCostWhatTheirStepsCost
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/long_episodes.py
            --bin $<TARGET_FILE_DIR:warpsmith>)
  set_tests_properties(Episodes.OfAnyLengthCostWhatTheirStepsCost PROPERTIES
    LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
  add_test(NAME Synthesize.TasksPassTheLintAtTheirGpuLengths
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/synthesized_gpu_lengths.py
            $<TARGET_FILE:warpsmith>)
  set_tests_properties(Synthesize.TasksPassTheLintAtTheirGpuLengths PROPERTIES LABELS full TIMEOUT 3600 RUN_SERIAL TRUE)
  # A real language model, where it and its server can be had.
  add_test(NAME ServedModel.ASmallOneThatIsReal
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/small_model.py
            $<TARGET_FILE:warpsmith> ${PROJECT_BINARY_DIR}/small_model)
  set_tests_properties(ServedModel.ASmallOneThatIsReal PROPERTIES
    LABELS full TIMEOUT 3600 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
  # The libraries that python/ has adapters for.
  foreach(library trl verl areal openenv verifiers verl_episodes chat_templates slime wandb
                  transformers_4 flashinfer_bench trl_losses)
    add_test(NAME Trainers.${library}
      COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/trainers.py
              $<TARGET_FILE:warpsmith> ${PROJECT_BINARY_DIR}/trainers ${library})
    set_tests_properties(Trainers.${library} PROPERTIES LABELS full TIMEOUT 3600 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE
      ENVIRONMENT WARPSMITH_LOSS_LIBRARY=$<TARGET_FILE:warpsmith-loss>)
  endforeach()
endif()
