warpsmith_library(ttir_loops SRCS elementwise_loops.cc machine.cc tile_loops.cc libdevice.cc DEPS fmt::fmt)
# A register holds values of several types over time. Fusing multiplications and additions would make
# results depend on the C++ compiler.
target_compile_options(warpsmith_ttir_loops
  PRIVATE -fno-strict-aliasing -ffp-contract=off -fno-math-errno -fno-trapping-math)
set_target_properties(warpsmith_ttir_loops PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # Their flags differ.
if(NOT WARPSMITH_SANITIZE)
  # These loops are the candidate's run time, so they are vectorized in every build type.
  target_compile_options(warpsmith_ttir_loops PRIVATE -O2 $<$<CXX_COMPILER_ID:GNU>:-fvect-cost-model=dynamic>)
endif()
warpsmith_library(ttir
  SRCS arithmetic.cc builder.cc executor.cc lexer.cc lowering.cc parser.cc problem.cc register_allocation.cc screen.cc
       tensor_operations.cc
  DEPS base ttir_loops fmt::fmt Threads::Threads)
warpsmith_test(ttir_test PARSES SRCS executor_test.cc screen_test.cc DEPS ttir)
