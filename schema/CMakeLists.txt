set(contracts child client clockd coordinator device http learner operations outcome plan recording run samples scores task trajectory transfer worker)
set(generated ${PROJECT_BINARY_DIR}/generated/schema)
file(MAKE_DIRECTORY ${generated})

set(CAPNPC_SRC_PREFIX ${CMAKE_CURRENT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${generated})
list(TRANSFORM contracts APPEND .capnp OUTPUT_VARIABLE files)
capnp_generate_cpp(sources headers ${files} record.capnp)

# The plain records, their conversion and contract.txt, by a plugin of our own.
add_executable(capnpc-records
  generator/codec.cc generator/contract.cc generator/header.cc generator/main.cc generator/names.cc)
target_link_libraries(capnpc-records PRIVATE CapnProto::capnp)
target_compile_options(capnpc-records PRIVATE -O0)
set_target_properties(capnpc-records PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/generated)
list(TRANSFORM files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ OUTPUT_VARIABLE paths)
list(TRANSFORM contracts APPEND .h OUTPUT_VARIABLE records)
list(TRANSFORM contracts APPEND .codec.h OUTPUT_VARIABLE codec_headers)
list(TRANSFORM contracts APPEND .codec.cc OUTPUT_VARIABLE codecs)
set(made ${records} ${codec_headers} ${codecs} contract.txt)
list(TRANSFORM made PREPEND ${generated}/)
add_custom_command(
  OUTPUT ${made}
  COMMAND ${CAPNP_EXECUTABLE} compile -o $<TARGET_FILE:capnpc-records>:${generated}
          --src-prefix=${CMAKE_CURRENT_SOURCE_DIR} -I ${CAPNP_INCLUDE_DIRECTORY} ${paths}
  DEPENDS capnpc-records ${paths} ${CMAKE_CURRENT_SOURCE_DIR}/record.capnp
  COMMENT "Generating records from schema/"
  VERBATIM)
add_custom_target(warpsmith_records_text DEPENDS ${made})

# The records alone, plain C++, for everybody; and with Cap'n Proto's code, for common/wire.
add_library(warpsmith_records INTERFACE)
target_include_directories(warpsmith_records SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/generated)
target_link_libraries(warpsmith_records INTERFACE warpsmith_base)
add_dependencies(warpsmith_records warpsmith_records_text)

add_library(warpsmith_schema STATIC ${sources})
target_compile_options(warpsmith_schema PRIVATE -w)  # generated code is not held to our warnings
target_link_libraries(warpsmith_schema PUBLIC warpsmith_records CapnProto::capnp)
set(WARPSMITH_CODECS ${codecs} CACHE INTERNAL "")
