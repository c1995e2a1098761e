set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(synthesis
  SRCS binary_operators.cc canonical_graph.cc cases.cc decontamination.cc draw_graph.cc elementwise_operators.cc
       graph_builder.cc layout_operators.cc norm_operators.cc product_operators.cc reduction_operators.cc
       reference_terms.cc reference_tokens.cc split.cc synthesize.cc task_text.cc typed_graph.cc value_range.cc
  DEPS base fmt::fmt)

# The hashes are compiled in, so that no installation can synthesize without them.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS kernelbench_graphs.txt)
file(STRINGS kernelbench_graphs.txt hashes)
list(TRANSFORM hashes REPLACE "^.+$" "0x\\0,")
list(JOIN hashes "\n" hashes)
file(CONFIGURE OUTPUT kernelbench_graphs.inc CONTENT "${hashes}\n")
target_include_directories(warpsmith_synthesis PRIVATE ${CMAKE_CURRENT_BINARY_DIR})

warpsmith_test(synthesis_test
  SRCS canonical_graph_test.cc decontamination_test.cc draw_graph_test.cc synthesize_test.cc
  DEPS synthesis suite)
warpsmith_test(task_filters_test TORCH
  SRCS task_filters_test.cc
  DEPS lint_suites oracle synthesis fake_oracle_device)
