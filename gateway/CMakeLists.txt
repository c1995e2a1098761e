set(WARPSMITH_COLD_CODE ON)
add_subdirectory(core)
add_subdirectory(shell)
