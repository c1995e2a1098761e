#include "worker/clockd/clockd_lock.h"

#include <algorithm>

namespace warpsmith {
namespace {

constexpr Duration kAnswer = std::chrono::seconds(3);
constexpr Duration kLinger = std::chrono::seconds(2);

TimePoint Now() { return SystemClock().Now(); }

}  // namespace

ClockdLock::ClockdLock(std::filesystem::path directory, std::string gpu, uint32_t mhz)
    : directory_(std::move(directory)), request_{std::move(gpu), mhz}, thread_([this] {
        KeepAlive();
      }) {}

ClockdLock::~ClockdLock() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
}

Result<GpuState> ClockdLock::Say() {
  auto seen = clockd_->Ask(request_, kAnswer);
  if (seen && seen->gpus.size() == 1) {
    lease_ = seen->lease;
    return std::move(seen->gpus[0]);
  }
  clockd_.reset();
  lost_ = seen ? "clockd replied about another GPU" : seen.error().message;
  return Fail(ErrorCode::kUnavailable, lost_);
}

Result<GpuState> ClockdLock::Begin() {
  const std::lock_guard lock(mutex_);
  // One that was lost while nobody measured is as good as none.
  auto gpu = clockd_ ? Say() : Fail(ErrorCode::kUnavailable, "");
  if (!gpu) {
    ASSIGN_OR_RETURN(clockd_, ClockdClient::Connect(directory_));
    gpu = Say();
  }
  measuring_ = gpu.has_value();
  changed_.notify_all();
  return gpu;
}

Result<GpuState> ClockdLock::End() {
  const std::lock_guard lock(mutex_);
  measuring_ = false;
  idle_since_ = Now();
  if (!clockd_) return Fail(ErrorCode::kUnavailable, "the clock's lock was lost: " + lost_);
  return Say();
}

void ClockdLock::GiveBack() {
  const std::lock_guard lock(mutex_);
  measuring_ = false;
  clockd_.reset();
}

void ClockdLock::KeepAlive() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (!clockd_) {
      changed_.wait(lock);
      continue;
    }
    changed_.wait_for(lock, std::min(lease_ / 3, kLinger));
    if (stopping_ || !clockd_) continue;
    if (!measuring_ && Now() >= idle_since_ + kLinger)
      clockd_.reset();  // which gives the clock back
    else
      (void)Say();
  }
}

MakeClockLock LocksOfClockd(const std::string& directory, uint32_t mhz) {
  if (directory.empty()) return nullptr;
  return [directory, mhz](const DeviceFacts& device) {
    return std::make_unique<ClockdLock>(directory, device.uuid, mhz);
  };
}

}  // namespace warpsmith
