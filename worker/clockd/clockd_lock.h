// A GPU's clock, locked by the host's clockd. The lock outlives a measurement by a moment, so that
// it is not set anew for each of many; a thread keeps it alive, and lets it go when nobody
// measures.
#pragma once

#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "devices/device/clock_lock.h"
#include "worker/clockd/client.h"

namespace warpsmith {

class ClockdLock : public ClockLock {
 public:
  // `directory`: clockd's; `gpu`: its UUID; `mhz` 0: the highest that it supports.
  ClockdLock(std::filesystem::path directory, std::string gpu, uint32_t mhz);
  ~ClockdLock() override;

  Result<GpuState> Begin() override;
  Result<GpuState> End() override;
  void GiveBack() override;

 private:
  // Locks or renews; an error ends the connection, and with it the lock. Under the mutex.
  Result<GpuState> Say();
  void KeepAlive();

  const std::filesystem::path directory_;
  const LockClock request_;

  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<ClockdClient> clockd_;  // while the clock is locked
  Duration lease_{};
  bool measuring_ = false, stopping_ = false;
  TimePoint idle_since_{};
  std::string lost_;  // why there is no connection

  std::jthread thread_;
};

// For the worker and others that judge; none where no directory is named.
MakeClockLock LocksOfClockd(const std::string& directory, uint32_t mhz);

}  // namespace warpsmith
