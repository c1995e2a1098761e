set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(objects
  SRCS backup_pins.cc cluster_names.cc object_store.cc prefix_owner.cc resumable_folder.cc stored_checkpoints.cc
  DEPS model runtime)
warpsmith_library(s3
  SRCS s3/body.cc s3/bucket.cc s3/connection.cc s3/download.cc s3/parts.cc s3/settings.cc s3/upload.cc
  DEPS runtime CURL::libcurl OpenSSL::Crypto)
warpsmith_test(objects_test SRCS cluster_names_test.cc resumable_folder_test.cc s3/s3_test.cc DEPS objects s3)

# Apache Arrow provides Parquet and the credentials. Its C++ libraries come from the pyarrow wheel, as libtorch comes from PyTorch's.
set(arrow ${WARPSMITH_SITE_PACKAGES}/pyarrow)
file(GLOB arrow_libraries ${arrow}/libarrow.so.* ${arrow}/libarrow_s3.so.* ${arrow}/libparquet.so.*)
if(NOT arrow_libraries)
  message(FATAL_ERROR "No pyarrow in ${WARPSMITH_VENV}: run tools/setup, or set WARPSMITH_VENV")
endif()
add_executable(warpsmith-objects main.cc)
warpsmith_compile_unoptimized(warpsmith-objects)
target_link_libraries(warpsmith-objects PRIVATE warpsmith_s3 ${arrow_libraries})
target_include_directories(warpsmith-objects SYSTEM PRIVATE ${arrow}/include)
