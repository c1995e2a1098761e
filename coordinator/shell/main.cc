// warpsmith-coordinator: schedules kernel tasks to workers, keeps the truth, feeds learners.

#include "common/runtime/service_main.h"
#include "common/runtime/signals.h"
#include "coordinator/shell/config.h"
#include "coordinator/shell/process.h"

int main(int argc, char** argv) {
  using namespace warpsmith;
  return ServiceMain("coordinator", argc, argv, LoadCoordinatorConfig,
                     [](const CoordinatorConfig& config) {
                       StopSignals signals;
                       return RunCoordinator(config, signals);
                     });
}
