set(WARPSMITH_COLD_CODE ON)

warpsmith_library(packs
  SRCS packing.cc run_upload.cc
  DEPS model runtime wire fmt::fmt)
warpsmith_test(packs_test SRCS packing_test.cc run_upload_test.cc DEPS packs)
