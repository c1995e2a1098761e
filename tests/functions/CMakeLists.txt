# The host device's functions beside exact arithmetic, and the same calls compiled for a GPU.
warpsmith_test(functions_test
  SRCS fast_functions_test.cc float_functions_test.cc function_table.cc half_functions_test.cc integer_functions_test.cc
       memory_functions_test.cc toolkit_names_test.cc
  DEPS host_test_lane cuda_compiler)
