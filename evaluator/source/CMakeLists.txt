set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(source
  SRCS condition.cc declarations.cc device_source.cc entry.cc headers.cc host_fragments.cc host_skeleton.cc host_source.cc
       kernel_name.cc launches.cc macros.cc messages.cc preprocessor.cc program.cc
       pytorch_source.cc reachability.cc source_files.cc token_writer.cc
  DEPS base model suite fmt::fmt)
warpsmith_test(source_test PARSES SRCS host_skeleton_test.cc preprocessor_test.cc split_test.cc DEPS source device)
