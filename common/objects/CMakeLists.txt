set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(objects SRCS backup_pins.cc cluster_names.cc object_store.cc prefix_owner.cc stored_checkpoints.cc DEPS model runtime)
warpsmith_test(objects_test SRCS cluster_names_test.cc DEPS objects)

# Apache Arrow provides S3 and Parquet. Its C++ libraries come from the pyarrow wheel, as libtorch comes from PyTorch's.
set(arrow ${WARPSMITH_SITE_PACKAGES}/pyarrow)
file(GLOB arrow_libraries ${arrow}/libarrow.so.* ${arrow}/libarrow_s3.so.* ${arrow}/libparquet.so.*)
if(NOT arrow_libraries)
  message(FATAL_ERROR "No pyarrow in ${WARPSMITH_VENV}: run tools/setup, or set WARPSMITH_VENV")
endif()
add_executable(warpsmith-objects main.cc)
warpsmith_compile_unoptimized(warpsmith-objects)
target_link_libraries(warpsmith-objects PRIVATE ${arrow_libraries})
target_include_directories(warpsmith-objects SYSTEM PRIVATE ${arrow}/include)
