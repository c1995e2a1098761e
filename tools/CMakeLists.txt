add_subdirectory(warpsmith)
add_subdirectory(kernelbench)
