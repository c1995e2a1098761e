set(WARPSMITH_OPTIMIZATION -Og)

add_subdirectory(core)
add_subdirectory(grammar)
add_subdirectory(search)
add_subdirectory(torch)
add_subdirectory(llm)
add_subdirectory(agent)
add_subdirectory(shell)
warpsmith_program(warpsmith-policy TORCH
  SRCS main.cc
  DEPS policy_agent policy_shell policy_torch policy_grammar policy_llm policy_search runtime)
