# The steps of Install.cmake that run at install time. Paths to install to are relative to the prefix.
cmake_policy(VERSION 3.25)

function(warpsmith_destination out path)
  cmake_path(ABSOLUTE_PATH path BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}")
  cmake_path(ABSOLUTE_PATH path)
  set(${out} "$ENV{DESTDIR}${path}" PARENT_SCOPE)
endfunction()

# Copies the shared libraries that `programs` load, with their licenses where dpkg knows them.
function(warpsmith_install_libraries folder programs)
  warpsmith_destination(folder "${folder}")
  # The system provides the C and C++ runtimes, and libcurl with its dependencies, so that TLS gets the system's
  # security updates and certificates. PyTorch and pyarrow provide their own libraries.
  file(GET_RUNTIME_DEPENDENCIES LIBRARIES ${programs} RESOLVED_DEPENDENCIES_VAR libraries
    PRE_EXCLUDE_REGEXES
      "^ld-linux" "^lib(c|dl|m|pthread|resolv|rt|util|gcc_s|stdc\\+\\+)\\.so"
      "^lib(crypto|curl|gnutls|gssapi_krb5|sasl2|ssl|z|zstd)\\.so" "^lib(c10|torch|arrow|parquet)")
  file(MAKE_DIRECTORY "${folder}/licenses")
  # One query serves all libraries, because each reads dpkg's whole database.
  list(TRANSFORM libraries REPLACE "^.*/" "*/" OUTPUT_VARIABLE patterns)
  execute_process(COMMAND dpkg-query --search ${patterns} OUTPUT_VARIABLE owners ERROR_QUIET)
  string(REPLACE "\n" ";" owners "${owners}")
  foreach(library IN LISTS libraries)
    cmake_path(GET library FILENAME name)
    file(REAL_PATH "${library}" library)
    file(REMOVE "${folder}/${name}")  # A running program keeps the old file.
    file(COPY_FILE "${library}" "${folder}/${name}")
    string(REGEX REPLACE "[.+]" "[\\0]" pattern "/${name}$")
    set(owner ${owners})
    list(FILTER owner INCLUDE REGEX "${pattern}")
    string(REGEX MATCH "^[^:]+" owner "${owner}")
    if(EXISTS "/usr/share/doc/${owner}/copyright")
      file(COPY_FILE "/usr/share/doc/${owner}/copyright" "${folder}/licenses/${name}.txt")
    endif()
  endforeach()
endfunction()

# Makes a Python environment with the package and its dependencies, which it takes from the environment of `python`.
function(warpsmith_install_python python source venv site_packages)
  warpsmith_destination(venv "${venv}")
  warpsmith_destination(site_packages "${site_packages}")
  message(STATUS "Installing: ${venv}")
  execute_process(COMMAND "${python}" -m venv --clear --without-pip "${venv}" COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND "${python}" "${source}/tools/copy-packages" "${site_packages}" mcp nvidia-cutlass pip pyarrow
    COMMAND_ERROR_IS_FATAL ANY)
  # The package's texts are links into the source tree, and COPY_FILE follows them.
  file(GLOB_RECURSE files RELATIVE "${source}/python/src" "${source}/python/src/warpsmith/*"
    "${source}/python/src/warpsmith_backend-1.dist-info/*")
  list(FILTER files EXCLUDE REGEX "__pycache__")
  foreach(file IN LISTS files)
    cmake_path(GET file PARENT_PATH folder)
    file(MAKE_DIRECTORY "${site_packages}/${folder}")
    file(COPY_FILE "${source}/python/src/${file}" "${site_packages}/${file}")
  endforeach()
  # The package looks for the command in its environment.
  file(CREATE_LINK ../../../../bin/warpsmith "${venv}/bin/warpsmith" SYMBOLIC)
endfunction()
