warpsmith_library(queue
  SRCS memory_queue.cc redis_connection.cc redis_queue.cc redis_tls.cc
  DEPS base PkgConfig::hiredis)
if(hiredis_ssl_FOUND)
  target_compile_definitions(warpsmith_queue PRIVATE WARPSMITH_REDIS_TLS)
  target_link_libraries(warpsmith_queue PRIVATE PkgConfig::hiredis_ssl OpenSSL::SSL)
endif()
warpsmith_test(queue_test PARSES THREADED
  SRCS redis_queue_test.cc trajectory_queue_test.cc
  DEPS queue private_redis)
