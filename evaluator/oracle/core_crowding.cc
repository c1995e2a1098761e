#include "evaluator/oracle/core_crowding.h"

#include <chrono>
#include <ctime>
#include <thread>
#include <vector>

#include "common/model/devices/device_kind.h"

namespace warpsmith {
namespace {

constexpr double kSpinUs = 10'000;  // This lasts several turns of the scheduler.

// Returns the CPU time that it has spent.
double SpinThisThread() {
  const auto cpu_us = [] {
    timespec now{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (static_cast<double>(now.tv_sec) * 1e6) + (static_cast<double>(now.tv_nsec) * 1e-3);
  };
  const double start = cpu_us();
  double spent = 0;
  while (spent < kSpinUs) spent = cpu_us() - start;
  return spent;
}

double WallUsSince(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start)
      .count();
}

bool ParallelSpinIsDelayed(int cores) {
  constexpr double kMostWallByCpuTime = 1.25;
  const auto start = std::chrono::steady_clock::now();
  std::vector<std::jthread> others(static_cast<size_t>(cores - 1));
  for (std::jthread& other : others) other = std::jthread(SpinThisThread);
  SpinThisThread();
  others.clear();
  return WallUsSince(start) > kMostWallByCpuTime * kSpinUs;
}

}  // namespace

double WallByCpuTime() {
  const auto start = std::chrono::steady_clock::now();
  const double spent = SpinThisThread();
  return WallUsSince(start) / spent;
}

// The majority of three probes decides, because a quiet machine has short interruptions too.
bool SlotIsCrowded(const DeviceFacts& device) {
  const int cores = device.sm_count;
  if (!TraitsOf(device.kind).shares_host_cores || cores <= 1) return false;
  const bool first = ParallelSpinIsDelayed(cores);
  return first == ParallelSpinIsDelayed(cores) ? first : ParallelSpinIsDelayed(cores);
}

}  // namespace warpsmith
