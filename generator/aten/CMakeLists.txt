warpsmith_library(generator_aten
  SRCS call.cc division.cc indexing.cc lower_aten.cc piecewise.cc pointwise.cc pooling.cc products.cc
       reductions.cc sources.cc trace_reader.cc views.cc
  DEPS generator_fusion json suite model base fmt::fmt)
warpsmith_library(graph_tracer
  SRCS shell/default_kernels.cc shell/graph_tracer.cc
  DEPS generator_aten runtime)
add_dependencies(warpsmith_graph_tracer python_package)
warpsmith_test(generator_aten_test SRCS lower_aten_test.cc DEPS generator_aten)
