// warpsmith-clockd: the one process that may change clocks of GPUs. One a host.

#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/service_main.h"
#include "common/runtime/signals.h"
#include "worker/clockd/config.h"
#include "worker/clockd/server.h"

namespace warpsmith {
namespace {

Status Run(const ClockdConfig& config) {
  const StopSignals signals;
  ASSIGN_OR_RETURN(const Peers peers, ReadPeers(config.user, config.group));
  RETURN_IF_ERROR(MakeDirectories(config.directory));
  ASSIGN_OR_RETURN(const UniqueFd lock, LockDirectory(config.directory, "clockd"));
  ASSIGN_OR_RETURN(const Nvml* nvml, LoadNvml());
  ASSIGN_OR_RETURN(const auto metrics, MetricsServer::Start(config.metrics, "clockd"));
  ASSIGN_OR_RETURN(ClockServer server, ClockServer::Start(*nvml, {config.directory, peers,
                                                                  config.lease, metrics.get()}));
  LogInfo("started", {{"path", config.directory}, {"user", peers.user}, {"group", peers.group}});
  return server.Serve(signals);
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  using namespace warpsmith;
  return ServiceMain<ClockdConfig>("clockd", argc, argv, LoadConfig, Run);
}
