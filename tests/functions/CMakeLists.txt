# The host device's functions beside exact arithmetic, and the same calls compiled for a GPU.
warpsmith_test(functions_test
  SRCS float_functions_test.cc function_table.cc half_functions_test.cc integer_functions_test.cc
       memory_functions_test.cc toolkit_names_test.cc vector_math.cc vector_math_test.cc
  DEPS host_test_lane cuda_compiler
  LABELS integration)
warpsmith_test(vector_math_sweep_test NO_SANITIZE LABELS full TIMEOUT 900
  SRCS vector_math.cc vector_math_sweep_test.cc
  DEPS host_test_lane)
