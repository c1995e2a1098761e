set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(gateway_core
  SRCS access.cc api.cc asking.cc calls.cc description.cc episodes.cc evaluation_lists.cc evaluation_routes.cc exchange.cc
       importing.cc judging.cc page_file.cc reading.cc routes.cc run_routes.cc run_submission.cc sent_suites.cc sign_on.cc
  DEPS client episode model packs runtime serving_core suite wire)
warpsmith_test(gateway_core_test
  SRCS access_test.cc api_test.cc calls_test.cc evaluation_lists_test.cc judging_test.cc sent_suites_test.cc
  DEPS gateway_core)
