// warpsmith drain, cordon, uncordon: workers and devices that are to get nothing new.
#include <fmt/format.h>

#include "common/base/parse.h"
#include "common/client/client.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {

Result<int> RunDrain(const DrainOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(const auto worker, client.Ask<WorkerStatus>(DrainWorker{
                                          options.worker, std::chrono::seconds(options.grace_s)}));
  return PrintResult(
      fmt::format("{} is draining: it gets no new work, and holds {} job{}. `warpsmith status` "
                  "shows it until it exits.\n",
                  worker.place, worker.jobs_leased, worker.jobs_leased == 1 ? "" : "s"));
}

Result<int> RunCordon(const CordonOptions& options) {
  CordonWorker request{.worker = options.worker, .lift = options.lift, .why = options.why};
  // "gpu-7/worker-0:1" is its second device.
  if (const size_t colon = options.worker.rfind(':'); colon != std::string::npos)
    if (const auto device = ParseWhole<int32_t>(options.worker.substr(colon + 1))) {
      request.worker.resize(colon);
      request.device = *device;
    }
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(const auto worker, client.Ask<WorkerStatus>(request));
  const std::string cordons = ShowCordons(worker);
  return PrintResult(cordons.empty() ? worker.place + " gets new work on all its devices\n"
                                     : cordons);
}

}  // namespace warpsmith
