warpsmith_library(private_redis SRCS private_redis.cc DEPS runtime PkgConfig::hiredis)
warpsmith_library(virtual_clock SRCS virtual_clock.cc DEPS base)
target_link_options(warpsmith_virtual_clock INTERFACE LINKER:--wrap=_ZNSt6chrono3_V212steady_clock3nowEv)
warpsmith_library(fake_oracle_device
  SRCS fake_oracle_device.cc fake_runner.cc
  DEPS virtual_clock device suite wire frames model base)
# What takes the place of the driver's library, for programs that find it on LD_LIBRARY_PATH.
add_library(fake_nvml SHARED fake_nvml.cc)
set_target_properties(fake_nvml PROPERTIES
  OUTPUT_NAME nvidia-ml SOVERSION 1 LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/fake_nvml)
warpsmith_library(clockd_host DEPS clockd_client runtime)
target_compile_definitions(warpsmith_clockd_host INTERFACE
  WARPSMITH_FAKE_NVML="${PROJECT_BINARY_DIR}/fake_nvml")
add_dependencies(warpsmith_clockd_host warpsmith-clockd fake_nvml)

add_test(NAME Support.ReservesPortsAndRequiresTools
  COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/support_test.py)
set_tests_properties(Support.ReservesPortsAndRequiresTools PROPERTIES TIMEOUT 600)
