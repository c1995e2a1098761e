# Install rules, for `cmake --install` and for the wheel (docs/install.md). Both give this layout:
#
#   bin/              the programs, and the libraries that they open at run time
#   lib/warpsmith/    copies of the shared libraries whose versions differ between distributions
#   share/warpsmith/  data files
#
# These form the component `programs`. pip installs them into a Python environment. For `cmake --install`, the
# component `python` makes one in lib/warpsmith/venv. The target `installed` builds what the rules need, and no test.
set(targets
  warpsmith warpsmith-agent warpsmith-clockd warpsmith-commands warpsmith-compiler warpsmith-coordinator warpsmith-gateway
  warpsmith-objects warpsmith-puller warpsmith-recorder warpsmith-runner warpsmith-worker warpsmith-loss warpsmith_extensions warpsmith_launch
  warpsmith_direct_support warpsmith_python_sandbox)
set(torch_targets)
if(WARPSMITH_TORCH)
  set(torch_targets warpsmith-learner warpsmith-oracle warpsmith-policy warpsmith_graphs warpsmith_torch_library)
endif()
list(APPEND targets ${torch_targets})

# This target builds only what `warpsmith eval` needs.
add_custom_target(verdict)
add_dependencies(verdict
  warpsmith warpsmith-compiler warpsmith-recorder warpsmith-runner warpsmith_extensions warpsmith_python_sandbox
  inductor_files python_package warpsmith_host_share warpsmith_recorder_share)
if(WARPSMITH_TORCH)
  add_dependencies(verdict warpsmith-oracle warpsmith_torch_library)
endif()

add_custom_target(installed)
add_dependencies(installed verdict ${targets} engine_files gateway_suites prompt_files)
if(TARGET dashboard)
  add_dependencies(installed dashboard)
endif()
add_dependencies(programs installed)

set(venv lib/warpsmith/venv)
if(SKBUILD)
  set(bin ${SKBUILD_SCRIPTS_DIR})
  set(data ${SKBUILD_DATA_DIR}/)
  # The wheel has no extension module, so it serves every Python version that PyTorch supports.
  set(site_packages)
  foreach(minor RANGE 10 14)
    list(APPEND site_packages lib/python3.${minor}/site-packages lib/python3.${minor}/dist-packages)
  endforeach()
else()
  set(bin bin)
  set(data)
  file(RELATIVE_PATH site_packages ${WARPSMITH_VENV} ${WARPSMITH_SITE_PACKAGES})
  set(site_packages ${venv}/${site_packages})
endif()

# The programs are linked with their final search paths. Rewriting the paths at install time would pad them with empty
# entries in the build directory, and the loader reads an empty entry as the working directory.
# DT_RPATH, unlike DT_RUNPATH, also applies to the dependencies of the copied libraries.
list(TRANSFORM site_packages REPLACE ".+" "$ORIGIN/../\\0/torch/lib" OUTPUT_VARIABLE torch_rpath)
if(NOT SKBUILD)  # A wheel must not search the temporary environment that built it: any user could create that path.
  list(APPEND torch_rpath ${WARPSMITH_TORCH_RPATH})
endif()
list(TRANSFORM site_packages REPLACE ".+" "$ORIGIN/../\\0/pyarrow" OUTPUT_VARIABLE arrow_rpath)
if(NOT SKBUILD)
  list(APPEND arrow_rpath ${WARPSMITH_SITE_PACKAGES}/pyarrow)
endif()
set_target_properties(${targets} PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH "$ORIGIN/../lib/warpsmith")
set_property(TARGET ${torch_targets} APPEND PROPERTY INSTALL_RPATH ${torch_rpath})
set_property(TARGET warpsmith-objects APPEND PROPERTY INSTALL_RPATH ${arrow_rpath})
set_property(TARGET ${targets} APPEND PROPERTY LINK_OPTIONS LINKER:--disable-new-dtags)

install(TARGETS ${targets} DESTINATION ${bin} COMPONENT programs)
install(PROGRAMS slurm/warpsmith-slurm slurm/warpsmith-slurm-task DESTINATION ${bin} COMPONENT programs)
install(DIRECTORY ${PROJECT_BINARY_DIR}/share/warpsmith DESTINATION ${data}share COMPONENT programs
  MESSAGE_NEVER PATTERN __pycache__ EXCLUDE)

list(TRANSFORM targets REPLACE ".+" "$<TARGET_FILE:\\0>" OUTPUT_VARIABLE files)
install(CODE "
  include(\"${CMAKE_CURRENT_LIST_DIR}/InstallSteps.cmake\")
  warpsmith_install_libraries(\"${data}lib/warpsmith\" \"${files}\")"
  COMPONENT programs)
if(NOT SKBUILD)
  install(CODE "
    include(\"${CMAKE_CURRENT_LIST_DIR}/InstallSteps.cmake\")
    warpsmith_install_python(\"${WARPSMITH_VENV}/bin/python3\" \"${PROJECT_SOURCE_DIR}\" ${venv} ${site_packages})"
    COMPONENT python)
endif()
