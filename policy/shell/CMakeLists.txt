warpsmith_library(policy_shell
  SRCS policy_server.cc
  DEPS policy_core wire frames runtime model base fmt::fmt)
warpsmith_test(policy_server_test SERVICE
  SRCS policy_server_test.cc
  DEPS policy_shell policy_grammar shipped_tasks)
warpsmith_test(policy_program_test TORCH
  SRCS policy_program_test.cc
  DEPS policy_torch shipped_tasks wire frames runtime)
if(TARGET policy_program_test)
  add_dependencies(policy_program_test warpsmith-policy)
endif()
