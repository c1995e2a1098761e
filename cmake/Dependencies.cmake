# Libraries that others keep well. All but libtorch come from the distribution's packages.
find_package(Threads REQUIRED)
find_package(CapnProto REQUIRED)
find_package(spdlog REQUIRED)
find_package(fmt REQUIRED)
find_package(yaml-cpp REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CURL REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto SSL)
find_package(GTest REQUIRED)
find_package(benchmark REQUIRED)
find_package(civetweb REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(zmq REQUIRED IMPORTED_TARGET libzmq)
# Only the first configuration moves libzmq's -isystem flag to its include directories. The cached values keep the
# flags the same in later configurations, which would otherwise recompile every user of the library.
set_target_properties(PkgConfig::zmq PROPERTIES
  INTERFACE_INCLUDE_DIRECTORIES "$CACHE{zmq_INCLUDE_DIRS}" INTERFACE_COMPILE_OPTIONS "$CACHE{zmq_CFLAGS_OTHER}")
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(sqlite3 REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(libpq REQUIRED IMPORTED_TARGET libpq>=14)
pkg_check_modules(cjose REQUIRED IMPORTED_TARGET cjose)
pkg_check_modules(prometheus REQUIRED IMPORTED_TARGET prometheus-cpp-core)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash>=0.8)
pkg_check_modules(seccomp REQUIRED IMPORTED_TARGET libseccomp)

# For programs whose threads free what others have allocated, message by message. Sanitizers bring their own.
add_library(warpsmith::allocator INTERFACE IMPORTED)
if(NOT WARPSMITH_SANITIZE)
  find_library(WARPSMITH_MIMALLOC mimalloc REQUIRED)
  target_link_libraries(warpsmith::allocator INTERFACE ${WARPSMITH_MIMALLOC})
endif()

include(Cuda)
if(WARPSMITH_TORCH)
  include(Torch)
endif()
