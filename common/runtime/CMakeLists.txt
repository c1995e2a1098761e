set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(runtime
  SRCS checksum.cc child_flags.cc compression.cc config.cc device_lock.cc file_cache.cc
       file_digests.cc files.cc install.cc joined_files.cc keyring.cc line_process.cc log.cc memory_file.cc python_command.cc
       python_environment.cc run_to_end.cc sha256.cc signals.cc subprocess.cc suspension.cc transferred_folder.cc triton_installation.cc
       cgroup_limits.cc integer_variable.cc mount_table.cc package_target.cc toml_limits.cc
  DEPS base model fmt::fmt spdlog::spdlog OpenSSL::Crypto PkgConfig::xxhash PkgConfig::zstd)
# Where the library was built so, it chooses among SSE2, AVX2 and AVX-512 when it runs.
include(CheckLibraryExists)
check_library_exists("${xxhash_LINK_LIBRARIES}" XXH3_128bits_dispatch "" WARPSMITH_XXH_DISPATCH)
if(WARPSMITH_XXH_DISPATCH)
  target_compile_definitions(warpsmith_runtime PRIVATE WARPSMITH_XXH_DISPATCH)
endif()
if(NOT SKBUILD)  # A wheel must not name the environment that built it.
  target_compile_definitions(warpsmith_runtime
    PRIVATE WARPSMITH_BUILD_CUDA_ROOT="${WARPSMITH_CUDA_ROOT}" WARPSMITH_BUILD_VENV="${WARPSMITH_VENV}")
endif()
warpsmith_test(runtime_test PARSES THREADED
  SRCS checksum_test.cc child_flags_test.cc config_test.cc device_lock_test.cc file_cache_test.cc files_test.cc joined_files_test.cc
       keyring_test.cc line_process_test.cc log_test.cc python_environment_test.cc run_to_end_test.cc signals_test.cc subprocess_test.cc cgroup_limits_test.cc
       toml_limits_test.cc
  DEPS runtime)

# A separate library keeps libcurl out of the programs that make no HTTP request.
warpsmith_library(http_proxy SRCS http_proxy.cc DEPS fmt::fmt CURL::libcurl)
warpsmith_test(http_proxy_test SRCS http_proxy_test.cc DEPS http_proxy)
