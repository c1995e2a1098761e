#include "worker/clockd/config.h"

#include "common/metrics/server.h"

namespace warpsmith {

Result<ConfigAction> LoadConfig(int argc, const char* const* argv, ClockdConfig* config) {
  ConfigTable table("warpsmith-clockd", "locks the clocks of this host's GPUs during measurements");
  table.Add("directory", &config->directory,
            {.purpose = "folder of the socket, and of the records of clocks to reset",
             .environment = "WARPSMITH_CLOCKD",
             .required = true});
  table.Add("user", &config->user,
            {.purpose = "user that may lock clocks; empty: clockd's own user"});
  table.Add("group", &config->group,
            {.purpose = "group that may lock clocks; empty: clockd's own group"});
  table.Add("lease_s", &config->lease,
            {.purpose = "silence after which a client loses its lock", .least = 0.1, .most = 3600});
  table.Add("metrics", &config->metrics, MetricsNotes());
  return table.Load(argc, argv);
}

}  // namespace warpsmith
