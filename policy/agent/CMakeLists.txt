warpsmith_library(agent_core
  SRCS core/agent_request.cc core/agent_response.cc core/agent_trajectory.cc core/attempt_log.cc core/attempt_routes.cc
       core/harness_failure.cc core/request_filter.cc core/sweep.cc
  DEPS episode serving_core)
warpsmith_library(agent_workspace
  SRCS agent_command.cc agent_launch.cc workspace_command.cc workspace_folder.cc workspace_template.cc
  DEPS agent_core policy_llm)
# It is a library of its own, so that the policy does not link the command-line parser.
warpsmith_library(workspace_flags SRCS workspace_flags.cc DEPS agent_workspace)
warpsmith_library(policy_agent
  SRCS agent_policy.cc agent_process.cc agent_session.cc
  DEPS agent_workspace http_listener net)
warpsmith_program(warpsmith-agent SRCS main.cc DEPS workspace_flags net sandbox)

warpsmith_test(agent_core_test PARSES
  SRCS core/agent_request_test.cc core/agent_response_test.cc core/agent_trajectory_test.cc core/harness_failure_test.cc
       core/sweep_test.cc
  DEPS agent_core)
