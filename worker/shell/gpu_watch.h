// Asks NVML now and then how a worker's GPUs are: for operators to see, and to notice when the
// worker has lost them. A container does when its node's systemd reloads, and only a new one has
// them again. On a thread of its own, since NVML may take its time.
#pragma once

#include <functional>
#include <thread>
#include <vector>

#include "worker/core/worker_core.h"
#include "worker/shell/gpu_faults.h"

namespace warpsmith {

// Until the thread is destroyed, `tell` gets GpusRead once in each `interval`, on that thread. It
// gets GpusLost, and nothing more, when NVML has answered once and then fails as a whole three
// times in a row. Nothing is told without NVML or a device that has a UUID, or with an interval of
// 0.
std::jthread WatchGpus(const std::vector<DeviceFacts>& devices, GpuFaults& faults,
                       Duration interval, std::function<void(WorkerEvent)> tell);

}  // namespace warpsmith
