# The simulation and the cores' own tests over cores with bugs planted in them, all asleep until one is
# named. Only `run` builds and uses this.
file(GLOB bug_files *bugs.toml)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${bug_files})
set(sources)
foreach(bug_file IN LISTS bug_files)
  file(STRINGS ${bug_file} places REGEX "file = \"")
  foreach(place IN LISTS places)
    string(REGEX MATCH "file = \"([^\"]+)\"" place "${place}")
    list(APPEND sources ${CMAKE_MATCH_1})
  endforeach()
endforeach()
list(REMOVE_DUPLICATES sources)
set(copies ${sources})
list(TRANSFORM copies PREPEND ${CMAKE_CURRENT_BINARY_DIR}/planted/)
set(originals ${sources})
list(TRANSFORM originals PREPEND ${PROJECT_SOURCE_DIR}/)
add_custom_command(OUTPUT ${copies}
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/plant.py ${PROJECT_SOURCE_DIR}
          ${CMAKE_CURRENT_BINARY_DIR}/planted ${sources}
  DEPENDS ${originals} plant.py ${bug_files})

# Each core anew, with the copies in the place of their originals.
set(cores)
foreach(core coordinator_core worker_jobs episode learner_core)
  get_target_property(folder warpsmith_${core} SOURCE_DIR)
  get_target_property(files warpsmith_${core} SOURCES)
  get_target_property(deps warpsmith_${core} LINK_LIBRARIES)
  list(TRANSFORM deps REPLACE "^warpsmith(_|::)episode$" planted_episode)
  list(TRANSFORM files PREPEND ${folder}/)
  foreach(original copy IN ZIP_LISTS originals copies)
    string(REPLACE ${original} ${copy} files "${files}")
  endforeach()
  add_library(planted_${core} STATIC EXCLUDE_FROM_ALL ${files})
  target_link_libraries(planted_${core} PUBLIC ${deps})
  target_compile_options(planted_${core} PRIVATE -O1 -w)
  list(APPEND cores planted_${core})
endforeach()

add_custom_target(planted)
function(planted_program name)
  add_executable(${name} EXCLUDE_FROM_ALL ${ARGN})
  target_link_libraries(${name} PRIVATE ${cores})
  # The tests' objects use the code of their precompiled header.
  set_target_properties(${name} PROPERTIES WARPSMITH_LINKS_PRECOMPILED_CODE "${WARPSMITH_PRECOMPILED_CODE}"
    LINKER_LANGUAGE CXX RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  add_dependencies(planted ${name})
endfunction()
planted_program(planted_simulate
  $<TARGET_OBJECTS:warpsmith_simulation> $<TARGET_OBJECTS:warpsmith-simulate>)
foreach(core coordinator worker learner)
  planted_program(planted_${core}_test $<TARGET_OBJECTS:${core}_core_test>)
  target_link_libraries(planted_${core}_test PRIVATE GTest::gmock GTest::gtest_main)
endforeach()

add_test(NAME Mutations.EveryPlantedBugIsNoticed
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --build ${PROJECT_BINARY_DIR})
set_tests_properties(Mutations.EveryPlantedBugIsNoticed PROPERTIES
  LABELS full TIMEOUT 7200 RUN_SERIAL TRUE)

add_test(NAME Mutations.EveryPlantedFaultFailsCi
  COMMAND ${WARPSMITH_VENV}/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/run_faults)
set_tests_properties(Mutations.EveryPlantedFaultFailsCi PROPERTIES
  LABELS "full,last" TIMEOUT 3600 RUN_SERIAL TRUE SKIP_RETURN_CODE 77)
