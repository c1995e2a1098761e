warpsmith_library(generator_fusion
  SRCS accumulators.cc choices.cc coalesced_kernel.cc column_sums.cc direct_products.cc element_kernel.cc
       loop_nest.cc row_schedule.cc generator.cc graph.cc groups.cc index.cc inliner.cc
       kernel_text.cc layouts.cc matmul_kernel.cc operations.cc passes.cc program.cc row_kernel.cc row_passes.cc
       row_threads.cc scan_kernel.cc size_ranges.cc target.cc top_k_kernel.cc traffic.cc transpose_kernel.cc values.cc variances.cc
       vector_text.cc rewrites.cc algebra/algebra.cc algebra/convolution_sums.cc algebra/folded_constants.cc
       algebra/folded_weights.cc algebra/matmul_sums.cc algebra/moved_sums.cc algebra/structured_products.cc
  DEPS suite model base fmt::fmt)
# Tests use it as the reference for graphs.
warpsmith_library(fusion_interpreter SRCS interpreter.cc DEPS generator_fusion model base fmt::fmt)
warpsmith_test(fusion_rewrites_test
  SRCS interpreter_test.cc rewrites_test.cc
  DEPS fusion_interpreter generator_fusion)
warpsmith_library(fusion_random_graphs SRCS random_graphs.cc DEPS generator_fusion model base fmt::fmt)
warpsmith_test(fusion_generator_test SRCS generator_test.cc index_test.cc DEPS fusion_random_graphs suite)
