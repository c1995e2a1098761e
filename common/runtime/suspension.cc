#include "common/runtime/suspension.h"

#include <csignal>
#include <mutex>
#include <thread>

namespace warpsmith {
namespace {

constexpr Duration kHeartbeatInterval = std::chrono::milliseconds(40);

class SuspensionWatch {
 public:
  struct Reading {
    TimePoint now;
    Duration suspended{};
  };

  // The object is never destroyed, because its thread runs until the process ends.
  static SuspensionWatch& OfProcess() {
    static auto* const kWatch = new SuspensionWatch;
    return *kWatch;
  }

  // Every caller checks for a gap, because it may resume before the thread does.
  Reading Read() {
    const std::scoped_lock lock(mutex_);
    const TimePoint now = SystemClock().Now();
    if (const Duration gap = now - last_.now; gap > kShortestSuspension) last_.suspended += gap;
    last_.now = now;
    return last_;
  }

 private:
  SuspensionWatch() {
    std::thread([this] {
      sigset_t all;
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, nullptr);
      for (;;) {
        std::this_thread::sleep_for(kHeartbeatInterval);
        Read();
      }
    }).detach();
  }

  std::mutex mutex_;
  Reading last_{.now = SystemClock().Now()};
};

}  // namespace

Duration SuspendedTime() { return SuspensionWatch::OfProcess().Read().suspended; }

TimePoint RunningClock::Now() const {
  const auto [now, suspended] = SuspensionWatch::OfProcess().Read();
  return now - suspended;
}

}  // namespace warpsmith
