set(WARPSMITH_COLD_CODE ON)

add_subdirectory(fusion)
add_subdirectory(aten)
