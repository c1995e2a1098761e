warpsmith_library(agent_core
  SRCS core/agent_request.cc core/agent_response.cc core/agent_trajectory.cc core/attempt_log.cc
  DEPS episode serving_core)
warpsmith_library(agent_workspace
  SRCS agent_command.cc agent_launch.cc workspace_folder.cc workspace_template.cc
  DEPS policy_llm)
warpsmith_library(policy_agent
  SRCS agent_endpoint.cc agent_policy.cc agent_process.cc agent_session.cc
  DEPS agent_core agent_workspace net)
warpsmith_program(warpsmith-agent SRCS main.cc DEPS agent_workspace net sandbox)

warpsmith_test(agent_core_test PARSES
  SRCS core/agent_request_test.cc core/agent_response_test.cc core/agent_trajectory_test.cc
  DEPS agent_core)
