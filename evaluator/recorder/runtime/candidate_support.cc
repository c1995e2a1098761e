// This object is linked into every launcher and extension library. It registers the candidate's
// line table, and it replaces the clocks, so that a plan cannot depend on how long anything takes.
#include <chrono>
#include <cstdint>

// These definitions must replace the C library's only for the candidate's own code.
#pragma GCC visibility push(hidden)

extern "C" {

// PrepareObject gives the line table this section name, and the linker defines its bounds.
extern const char __start_warpsmith_l[] __attribute__((weak));
extern const char __stop_warpsmith_l[] __attribute__((weak));
__attribute__((visibility("default"))) void warpsmith_add_line_table(const char*, const char*);

// Static destructors need this symbol, which the omitted crtbegin.o would define.
void* __dso_handle = &__dso_handle;

}  // extern "C"

namespace {

__attribute__((constructor(101))) void RegisterLineTable() {
  warpsmith_add_line_table(__start_warpsmith_l, __stop_warpsmith_l);
}

// Every reading advances the time by one millisecond, so that a loop that waits for it ends.
int64_t NextMicroseconds() {
  static int64_t now_us = 0;
  return now_us += 1000;
}

}  // namespace

// The assembler names avoid the declarations in system headers, which have default visibility.
int FixedClockGettime(int, int64_t* time) __asm__("clock_gettime");
int FixedGettimeofday(int64_t* time, void*) __asm__("gettimeofday");
int64_t FixedTime(int64_t* seconds) __asm__("time");
int64_t FixedClock() __asm__("clock");
std::chrono::nanoseconds FixedSteadyNow() __asm__("_ZNSt6chrono3_V212steady_clock3nowEv");
std::chrono::nanoseconds FixedSystemNow() __asm__("_ZNSt6chrono3_V212system_clock3nowEv");

int FixedGettimeofday(int64_t* time, void*) {
  const int64_t now_us = NextMicroseconds();
  time[0] = now_us / 1'000'000;
  time[1] = now_us % 1'000'000;
  return 0;
}

int FixedClockGettime(int, int64_t* time) {
  FixedGettimeofday(time, nullptr);
  time[1] *= 1000;
  return 0;
}

int64_t FixedTime(int64_t* seconds) {
  const int64_t now_s = NextMicroseconds() / 1'000'000;
  if (seconds != nullptr) *seconds = now_s;
  return now_s;
}

int64_t FixedClock() { return NextMicroseconds(); }
std::chrono::nanoseconds FixedSteadyNow() { return std::chrono::microseconds(NextMicroseconds()); }
std::chrono::nanoseconds FixedSystemNow() { return FixedSteadyNow(); }

#pragma GCC visibility pop
