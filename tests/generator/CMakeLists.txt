# tools/compare-generator builds this program in two revisions.
add_executable(generated_sources generated_sources.cc)
target_link_libraries(generated_sources PRIVATE warpsmith_graph_tracer warpsmith_lowering warpsmith_host)
