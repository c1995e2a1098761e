#include "tests/support/virtual_clock.h"

#include <atomic>

namespace warpsmith {
namespace {

std::atomic<Duration::rep> virtual_now_ns = 0;
thread_local bool uses_virtual_clock = false;

}  // namespace

TimePoint RealSteadyNow() asm("__real__ZNSt6chrono3_V212steady_clock3nowEv");
TimePoint WrappedSteadyNow() asm("__wrap__ZNSt6chrono3_V212steady_clock3nowEv");

TimePoint WrappedSteadyNow() {
  return uses_virtual_clock ? TimePoint(Duration(virtual_now_ns.load())) : RealSteadyNow();
}

void UseVirtualClockInThisThread() { uses_virtual_clock = true; }

void AdvanceVirtualClock(Duration by) { virtual_now_ns += by.count(); }

}  // namespace warpsmith
