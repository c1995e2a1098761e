warpsmith_library(device SRCS compile_failure.cc content_fill.cc device_code.cc normal_table.cc source_text.cc value_comparison.cc DEPS model base fmt::fmt)
# Its loops are written to vectorise; an evaluation draws millions of elements.
set_source_files_properties(content_fill.cc PROPERTIES COMPILE_OPTIONS "-O3;-fno-math-errno;-ffp-contract=off"
  SKIP_PRECOMPILE_HEADERS ON)
warpsmith_test(device_test PARSES SRCS buffer_content_test.cc compile_failure_test.cc content_fill_test.cc device_code_test.cc source_text_test.cc DEPS device suite)
