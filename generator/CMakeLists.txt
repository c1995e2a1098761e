set(WARPSMITH_OPTIMIZATION -O1)

add_subdirectory(fusion)
add_subdirectory(aten)
