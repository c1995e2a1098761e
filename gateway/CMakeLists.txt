set(WARPSMITH_OPTIMIZATION -O1)
add_subdirectory(core)
add_subdirectory(shell)
