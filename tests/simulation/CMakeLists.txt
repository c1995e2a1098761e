# The simulation runs for longer than it takes to optimize.
set(WARPSMITH_UNOPTIMIZED OFF)
set(WARPSMITH_OPTIMIZATION -O1)

# A whole cluster in one thread, with faults from a seed.
warpsmith_library(simulation
  SRCS archive.cc attempts.cc clients.cc disk.cc episodes.cc faults.cc imp.cc invariants.cc leases.cc permissions.cc
       sharing.cc sim_learner.cc sim_worker.cc training.cc validation.cc world.cc
  DEPS coordinator_core worker_jobs learner_core)
warpsmith_test(simulation_test SRCS simulation_test.cc validation_exchange_test.cc DEPS simulation TIMEOUT 300)
warpsmith_program(warpsmith-simulate SRCS main.cc DEPS simulation)
add_test(NAME Simulation.AThousandSeeds COMMAND warpsmith-simulate --seeds 76..1300)
set_tests_properties(Simulation.AThousandSeeds PROPERTIES LABELS full TIMEOUT 3600)
add_subdirectory(mutations)
