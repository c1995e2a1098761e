// warpsmith-worker: registers with a coordinator and evaluates candidates on this host's devices.

#include "common/runtime/log.h"
#include "common/runtime/service_main.h"
#include "common/runtime/signals.h"
#include "common/runtime/subprocess.h"
#include "worker/shell/config.h"
#include "worker/shell/worker.h"

int main(int argc, char** argv) {
  using namespace warpsmith;
  int status = 0;
  const auto run = [&](const WorkerConfig& config) {
    RaiseLimitOfOpenFiles();  // shards of weights stay open
    StopSignals signals;
    return RunWorkerProcess(config, signals).map([&](const Exit& exit) {
      status = exit.status;
      Log(status == 0 ? LogLevel::kInfo : LogLevel::kError, "ended", {{"why", exit.why}});
    });
  };
  const int failure = ServiceMain<WorkerConfig>("worker", argc, argv, LoadConfig, run);
  return failure != 0 ? failure : status;
}
