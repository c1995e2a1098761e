#include "worker/shell/clockd_watch.h"

#include "common/runtime/pause.h"
#include "worker/clockd/client.h"

namespace warpsmith {

LockableGpus AskLockableGpus(const std::filesystem::path& directory) {
  constexpr Duration kTimeout = std::chrono::seconds(3);
  auto clockd = ClockdClient::Connect(directory);
  if (!clockd) return {.problem = clockd.error().message};
  const Result<GpusSeen> seen = clockd->Ask(AskGpus{}, kTimeout);
  if (!seen) return {.problem = seen.error().message};
  LockableGpus lockable;
  for (const GpuState& gpu : seen->gpus) lockable.uuids.push_back(gpu.uuid);
  return lockable;
}

std::jthread WatchClockd(const std::filesystem::path& directory, Duration interval,
                         std::function<void(WorkerEvent)> tell) {
  if (directory.empty() || interval == Duration::zero()) return {};
  return std::jthread([directory, interval, tell = std::move(tell)](const std::stop_token& stop) {
    while (Pause(stop, interval)) tell(AskLockableGpus(directory));
  });
}

}  // namespace warpsmith
