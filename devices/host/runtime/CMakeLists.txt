# Installs share/warpsmith/host: shim/ (headers), include/ (empty headers under the names that candidates may
# include) and runtime/ (objects that every candidate is linked with).
#
# The runtime and what it needs of libc and libm are linked once, here, into one object in which all names
# but symbols.inc's are local: linking a candidate takes a third of the time, and no name of a candidate's can
# stand in for one of libc's.
set(share ${PROJECT_BINARY_DIR}/share/warpsmith/host)
set(source ${CMAKE_CURRENT_SOURCE_DIR})
set(work ${CMAKE_CURRENT_BINARY_DIR})

# As a plain static executable needs it, whatever the build around it does.
set(flags -std=c++20 -O2 -g0 -fno-pie -fno-exceptions -fno-rtti -fno-stack-protector -fcf-protection=none -Wall
          -Wextra -Werror -I${PROJECT_SOURCE_DIR})
# In the model initial-exec, g++ may subtract a thread-local offset with an instruction that GNU ld cannot relocate.
set(static_flags ${flags} -ftls-model=local-exec)
file(GLOB headers CONFIGURE_DEPENDS ${source}/*.h)
set(objects)
foreach(unit main.cc fault.cc fibers.cc preemption.cc racecheck.cc point.S)
  add_custom_command(
    OUTPUT ${work}/${unit}.o
    COMMAND ${CMAKE_CXX_COMPILER} ${static_flags} -c ${source}/${unit} -o ${work}/${unit}.o
    DEPENDS ${source}/${unit} ${headers}
    VERBATIM)
  list(APPEND objects ${work}/${unit}.o)
endforeach()
foreach(mark begin end)
  add_custom_command(
    OUTPUT ${share}/runtime/shared_${mark}.o
    COMMAND ${CMAKE_COMMAND} -E make_directory ${share}/runtime
    COMMAND ${CMAKE_CXX_COMPILER} -x assembler-with-cpp -DWARPSMITH_MARK=${mark} -c ${source}/marks.S
            -o ${share}/runtime/shared_${mark}.o
    DEPENDS ${source}/marks.S
    VERBATIM)
endforeach()

# symbols.inc as a list of names: to pull into the link, and to keep global after it.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source}/symbols.inc)
file(STRINGS ${source}/symbols.inc lines REGEX "^WARPSMITH_SYMBOL")
set(wanted)
set(kept "_start\n")
foreach(line IN LISTS lines)
  string(REGEX REPLACE "^WARPSMITH_SYMBOL\\((.*)\\)$" "\\1" name "${line}")
  string(APPEND kept "${name}\n")
  if(NOT name MATCHES "^(warpsmith_|_GLOBAL_OFFSET_TABLE_)")
    list(APPEND wanted -Wl,-u,${name})
  endif()
endforeach()
file(GENERATE OUTPUT ${work}/kept_symbols CONTENT "${kept}")

# Without crtbeginT.o and crtend.o: all that they do is to register unwind tables, which nobody reads here, and
# libgcc 13 and later read them at once, where a linker that sorts them (mold) has moved their beginning.
foreach(file crt1.o crti.o crtn.o)
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${file}
                  OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE)
  set(${file} ${path})
endforeach()
add_custom_command(
  OUTPUT ${share}/runtime/runtime.o
  COMMAND ${CMAKE_CXX_COMPILER} -fuse-ld=bfd -r -nostdlib -static -no-pie -o ${work}/runtime_all.o ${wanted}
          ${crt1.o} ${crti.o} ${objects}
          -Wl,--start-group -lm -lgcc -lgcc_eh -lc -Wl,--end-group ${crtn.o}
  COMMAND ${CMAKE_OBJCOPY} --keep-global-symbols=${work}/kept_symbols --strip-debug ${work}/runtime_all.o
          ${share}/runtime/runtime.o
  DEPENDS ${objects} ${work}/kept_symbols ${share}/runtime/shared_end.o
  VERBATIM)

# The Python package links a verified kernel with this object into a shared library.
add_custom_command(
  OUTPUT ${share}/runtime/in_process.o
  COMMAND ${CMAKE_CXX_COMPILER} ${flags} -fPIC -fvisibility=hidden -fopenmp -c ${source}/in_process.cc
          -o ${work}/in_process.o
  COMMAND ${CMAKE_CXX_COMPILER} ${flags} -fPIC -fvisibility=hidden -c ${source}/fibers.cc -o ${work}/fibers_pic.o
  COMMAND ${CMAKE_CXX_COMPILER} -fuse-ld=bfd -r -nostdlib ${work}/in_process.o ${work}/fibers_pic.o
          -o ${share}/runtime/in_process.o
  DEPENDS ${source}/in_process.cc ${source}/fibers.cc ${headers} ${share}/runtime/shared_end.o
  VERBATIM)
# This target is never built. It puts the sources into compile_commands.json for clang-tidy.
add_library(warpsmith_in_process_source OBJECT EXCLUDE_FROM_ALL in_process.cc racecheck.cc)
target_include_directories(warpsmith_in_process_source PRIVATE ${PROJECT_SOURCE_DIR})
set_target_properties(warpsmith_in_process_source PROPERTIES UNITY_BUILD OFF)

# What no header can do (gcc_plugin.cc). It loads into this g++ only; with another one, or without the headers of
# plugins, candidates are compiled without it.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=plugin
                OUTPUT_VARIABLE plugin OUTPUT_STRIP_TRAILING_WHITESPACE)
set(plugin_output)
if(EXISTS ${plugin}/include/gcc-plugin.h)
  set(plugin_output ${share}/runtime/gcc_plugin.so)
  set(plugin_sources gcc_accesses.cc gcc_atomics.cc gcc_memory_checks.cc gcc_plugin.cc gcc_pointer_origin.cc gcc_points.cc gcc_racecheck.cc
                     gcc_simd_analysis.cc gcc_simd_builder.cc gcc_simd_control.cc gcc_simd_lowering.cc
                     gcc_simd_statements.cc gcc_vectorizer.cc gcc_work_counts.cc)
  set(plugin_objects)
  foreach(unit IN LISTS plugin_sources)
    add_custom_command(
      OUTPUT ${work}/${unit}.o
      COMMAND ${CMAKE_CXX_COMPILER} -std=c++17 -O1 -fPIC -fno-rtti -w -I${plugin}/include -I${PROJECT_SOURCE_DIR}
              -c ${source}/${unit} -o ${work}/${unit}.o
      DEPENDS ${source}/${unit} ${headers}
      VERBATIM)
    list(APPEND plugin_objects ${work}/${unit}.o)
  endforeach()
  add_custom_command(
    OUTPUT ${plugin_output}
    COMMAND ${CMAKE_CXX_COMPILER} -shared ${plugin_objects} -o ${plugin_output}
    DEPENDS ${plugin_objects} ${share}/runtime/shared_begin.o
    VERBATIM)
  # This target is never built. It puts the plugin's include path into compile_commands.json for clang-tidy.
  add_library(warpsmith_gcc_plugin_sources OBJECT EXCLUDE_FROM_ALL ${plugin_sources})
  target_include_directories(warpsmith_gcc_plugin_sources PRIVATE ${PROJECT_SOURCE_DIR})
  target_include_directories(warpsmith_gcc_plugin_sources SYSTEM PRIVATE ${plugin}/include)
  set_target_properties(warpsmith_gcc_plugin_sources PROPERTIES UNITY_BUILD OFF)
else()
  message(WARNING "no headers for plugins of g++: casts that overflow will not saturate on the host device, "
                  "__launch_bounds__ will not be looked at, and lost updates, misaligned accesses and overruns "
                  "of dynamic shared memory will not show; run tools/setup")
endif()

set(copies)
set(shim ${PROJECT_SOURCE_DIR}/devices/host/shim)
file(GLOB headers RELATIVE ${shim} CONFIGURE_DEPENDS ${shim}/*.h ${shim}/*.inc)
foreach(file IN LISTS headers)
  add_custom_command(
    OUTPUT ${share}/shim/${file}
    COMMAND ${CMAKE_COMMAND} -E copy ${shim}/${file} ${share}/shim/${file}
    DEPENDS ${shim}/${file}
    VERBATIM)
  list(APPEND copies ${share}/shim/${file})
endforeach()
foreach(path devices/device/prelude.cuh devices/device/standard_names.cuh common/model/tensors/float8.h)
  string(REPLACE devices/device/prelude prelude file ${path})
  add_custom_command(
    OUTPUT ${share}/shim/${file}
    COMMAND ${CMAKE_COMMAND} -E copy ${PROJECT_SOURCE_DIR}/${path} ${share}/shim/${file}
    DEPENDS ${PROJECT_SOURCE_DIR}/${path}
    VERBATIM)
  list(APPEND copies ${share}/shim/${file})
endforeach()

# HostHeaders() of host_text.cc, empty.
foreach(list ${PROJECT_SOURCE_DIR}/devices/device/standard_headers.inc
             ${PROJECT_SOURCE_DIR}/devices/host/toolkit_headers.inc)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
  file(STRINGS ${list} lines REGEX "^WARPSMITH_HEADER")
  foreach(line IN LISTS lines)
    string(REGEX REPLACE "^WARPSMITH_HEADER\\(\"(.*)\"\\)$" "\\1" name "${line}")
    file(WRITE ${share}/include/${name} "")
  endforeach()
endforeach()

# <cassert> looks at NDEBUG anew each time.
foreach(name cassert assert.h)
  file(WRITE ${share}/include/${name} "#include \"assertions.inc\"\n")
endforeach()

# Which name is declared in which of the headers that a candidate gets only where it has use for them.
set(listing "${CMAKE_CXX_COMPILER} -std=c++20 -nostdinc -nostdinc++ -E -dD -I${share}/shim -I${share}/include -x c++ -include parts.h /dev/null")
add_custom_command(
  OUTPUT ${share}/shim/parts
  COMMAND sh -c "${listing} > parts.i && awk -f ${shim}/parts.awk parts.i > ${share}/shim/parts"
  WORKING_DIRECTORY ${work}
  DEPENDS ${copies} ${shim}/parts.awk
  VERBATIM)

add_custom_target(warpsmith_host_share ALL
  DEPENDS ${share}/runtime/shared_begin.o ${share}/runtime/shared_end.o ${share}/runtime/runtime.o
          ${share}/runtime/in_process.o ${copies} ${share}/shim/parts ${plugin_output})
