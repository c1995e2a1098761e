#include "worker/shell/gpu_watch.h"

#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "worker/clockd/gpus.h"

namespace warpsmith {
namespace {

constexpr int kFailuresUntilLost = 3;

// A GPU that does not answer while others do is left out: its lane's evaluations say what is wrong
// with it. kUnavailable: none does.
Result<GpusRead> Read(const Gpus& gpus, GpuFaults& faults, const std::vector<std::string>& uuids) {
  GpusRead read;
  std::optional<Error> lost;
  for (const std::string& uuid : uuids) {
    const Result<Gpus::Seen> seen = gpus.Look(uuid);
    GpuState state = seen ? seen->state : GpuState{.uuid = uuid};
    state.fault = faults.FaultOf(uuid);
    if (seen || !state.fault.empty())
      read.gpus.push_back(std::move(state));
    else if (seen.error().code == ErrorCode::kUnavailable)
      lost = seen.error();
  }
  if (read.gpus.empty() && lost) return tl::unexpected(*lost);
  return read;
}

void Watch(std::stop_token stop, const std::vector<std::string>& uuids, GpuFaults& faults,
           Duration interval, const std::function<void(WorkerEvent)>& tell) {
  const Result<const Nvml*> nvml = LoadNvml();
  if (!nvml) return LogInfo("gpus_not_watched", {{"why", nvml.error().message}});
  const Gpus gpus(**nvml);
  bool answered = false;  // where NVML never does, CUDA may work all the same
  for (int failures = 0; !stop.stop_requested();) {
    const Result<GpusRead> read = Read(gpus, faults, uuids);
    answered = answered || (read && !read->gpus.empty());
    failures = read || !answered ? 0 : failures + 1;
    if (failures == kFailuresUntilLost) return tell(GpusLost{read.error().message});
    tell(read.value_or(GpusRead{}));
    (void)Pause(stop, interval);
  }
}

}  // namespace

std::jthread WatchGpus(const std::vector<DeviceFacts>& devices, GpuFaults& faults,
                       Duration interval, std::function<void(WorkerEvent)> tell) {
  std::vector<std::string> uuids;
  for (const DeviceFacts& device : devices)
    if (!device.uuid.empty()) uuids.push_back(device.uuid);
  if (uuids.empty() || interval == Duration::zero()) return {};
  return std::jthread(Watch, std::move(uuids), std::ref(faults), interval, std::move(tell));
}

}  // namespace warpsmith
