warpsmith_library(base SRCS check.cc clock.cc descriptors.cc edit_distance.cc random.cc result.cc unique_fd.cc)
# The linker takes an inline function from the first library that has it, so the unoptimized ones must come last.
target_link_libraries(warpsmith_base INTERFACE $<$<BOOL:$<TARGET_PROPERTY:WARPSMITH_LINKS_PRECOMPILED_CODE>>:precompiled_test>)
warpsmith_test(base_test PARSES SRCS parse_test.cc random_test.cc DEPS base)
