set(WARPSMITH_OPTIMIZATION -Og)

# What decides, what does it, and how others ask for it.
warpsmith_library(clockd_core SRCS core/lock_keeper.cc DEPS base model)
warpsmith_library(clockd_client SRCS client.cc clockd_lock.cc packets.cc DEPS device wire base)
warpsmith_library(gpus SRCS gpus.cc DEPS nvml model base)
warpsmith_library(clockd
  SRCS config.cc notes.cc peers.cc server.cc
  DEPS clockd_core clockd_client gpus metrics wire runtime base)
warpsmith_program(warpsmith-clockd SRCS main.cc DEPS clockd)

warpsmith_test(clockd_core_test SRCS core/lock_keeper_test.cc DEPS clockd_core)
warpsmith_test(clockd_test SERVICE TIMED SRCS clockd_test.cc DEPS clockd clockd_host CURL::libcurl)
warpsmith_test(clockd_gpu_test SRCS gpus_gpu_test.cc DEPS clockd cuda_device LABELS gpu)
