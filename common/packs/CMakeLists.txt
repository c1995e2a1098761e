set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(packs
  SRCS packing.cc run_upload.cc
  DEPS model runtime task_in_pack wire fmt::fmt)
warpsmith_test(packs_test SRCS packing_test.cc run_upload_test.cc DEPS packs)
