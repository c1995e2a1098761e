add_subdirectory(device)
add_subdirectory(ttir)
add_subdirectory(host)
add_subdirectory(cuda)
