add_subdirectory(core)
add_subdirectory(torch)
add_subdirectory(shell)
add_subdirectory(loss)
add_subdirectory(engine)

warpsmith_program(warpsmith-learner TORCH SRCS main.cc DEPS learner_engine learner_shell learner_torch)
