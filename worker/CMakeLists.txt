add_subdirectory(core)
add_subdirectory(clockd)
add_subdirectory(shell)
