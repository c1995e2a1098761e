// The check is a happens-before analysis. Every access gets a time from one counter, and an earlier
// access is ordered before the running thread if one of these lies between them:
// - a barrier of the block;
// - a chain of warp operations, which each thread tracks in a vector clock over its warp's lanes;
// - a fence in the earlier warp, and a strong access in the later one, as in a lock or a flag.
#include "devices/host/runtime/racecheck.h"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>

#include "devices/host/runtime/fault.h"
#include "devices/host/runtime/primitives.h"

namespace warpsmith::host {
namespace {

using Time = uint32_t;  // The runner's time limit ends a check long before this overflows.
constexpr uint32_t kLanes = 32;

struct Event {
  Time time = 0;
  uint16_t thread = 0;
  uint16_t line = 0;
};

// Stands for the accesses of one kind to one byte. An access that is ordered before a later one is
// dropped, because whatever follows the later one also follows it. Of the others, the set keeps the
// latest and one more. It prefers one of another warp, which only a barrier or a fence can order.
struct AccessSet {
  Event latest;
  Event other;
};

struct ByteState {
  std::array<AccessSet, 4> sets;  // The index is a CheckedAccess.
  Time agreed = 0;                // At this time, unordered writes stored the same value.
  uint8_t value = 0;
};

struct ThreadState {
  std::array<Time, kLanes> lanes{};  // Each lane's accesses before this time are ordered.
  uint32_t awaited = 0;              // This is the mask of the warp operation that it waits in.
};

struct WarpState {
  Time fenced = 0;
  Time polled = 0;
};

constexpr bool Writes(CheckedAccess kind) {
  return kind == CheckedAccess::kWrite || kind == CheckedAccess::kStrongWrite;
}

constexpr bool Conflict(CheckedAccess a, CheckedAccess b) {
  return (Writes(a) || Writes(b)) && !(IsStrong(a) && IsStrong(b));
}

class RaceDetector {
 public:
  void BeginBlock(const uint32_t* size) {
    if (bytes_ == nullptr) {
      void* memory = mmap(nullptr, SharedSize() * sizeof(ByteState), PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
      if (memory == MAP_FAILED) Die(FaultKind::kProtocol, "no memory for the race check");
      bytes_ = static_cast<ByteState*>(memory);
    }
    memcpy(size_.data(), size, sizeof(size_));
    block_began_ = barrier_ = ++now_;
  }

  void Access(uintptr_t address, uint64_t size, CheckedAccess kind, uint64_t line) {
    const uintptr_t offset = address - reinterpret_cast<uintptr_t>(warpsmith_shared_begin);
    const bool shared = offset < SharedSize() && size <= SharedSize() - offset;
    if (!shared && kind != CheckedAccess::kFence && !IsStrong(kind)) return;
    const Event event{++now_, RunningThread(), static_cast<uint16_t>(line)};
    WarpState& warp = warps_[event.thread / kLanes];
    if (kind == CheckedAccess::kFence) warp.fenced = event.time;
    if (IsStrong(kind)) warp.polled = event.time;
    if (shared) AccessShared(offset, size, kind, event);
  }

  unsigned int Barrier(unsigned int kind, unsigned int predicate) {
    const Time before = barrier_;
    const unsigned int result = warpsmith_barrier(kind, predicate);
    if (barrier_ == before) barrier_ = ++now_;
    return result;
  }

  // The first lane that leaves a warp operation joins the clocks of all that took part.
  void EnterWarpOperation(uint32_t mask) { threads_[RunningThread()].awaited = mask; }
  void LeaveWarpOperation() {
    const uint32_t thread = RunningThread(), mask = threads_[thread].awaited;
    if (mask == 0) return;
    ThreadState* const warp = &threads_[thread - thread % kLanes];
    ThreadState joined;
    ++now_;
    for (uint32_t lane = 0; lane < kLanes; ++lane) {
      if ((mask >> lane & 1) == 0) continue;
      joined.lanes[lane] = now_;
      for (uint32_t other = 0; mask != ~0U && other < kLanes; ++other)
        joined.lanes[other] = std::max(joined.lanes[other], warp[lane].lanes[other]);
    }
    for (uint32_t lane = 0; lane < kLanes; ++lane)
      if ((mask >> lane & 1) != 0) warp[lane] = joined;
  }

 private:
  static uintptr_t SharedSize() {
    return reinterpret_cast<uintptr_t>(warpsmith_shared_end) -
           reinterpret_cast<uintptr_t>(warpsmith_shared_begin);
  }

  uint16_t RunningThread() const {
    unsigned int where[6];
    warpsmith_where(where);
    return (where[3] + size_[0] * (where[4] + size_[1] * where[5])) % kMaxHostThreads;
  }

  bool IsOrdered(const Event& earlier, uint32_t thread) const {
    if (earlier.time < barrier_ || earlier.thread == thread) return true;
    const uint32_t from = earlier.thread / kLanes, to = thread / kLanes;
    if (from == to && threads_[thread].lanes[earlier.thread % kLanes] > earlier.time) return true;
    return warps_[from].fenced > earlier.time && warps_[to].polled > earlier.time;
  }

  void AccessShared(uintptr_t offset, uint64_t size, CheckedAccess kind, const Event& event) {
    const char* const memory = warpsmith_shared_begin + offset;
    ByteState* const states = bytes_ + offset;
    // Threads often store the same flag or result. Such a write changes nothing in any order.
    bool unchanged = kind == CheckedAccess::kWrite;
    for (uint64_t i = 0; unchanged && i < size; ++i)
      unchanged = WasWritten(states[i]) && states[i].value == static_cast<uint8_t>(memory[i]);
    for (uint64_t i = 0; i < size; ++i) {
      ByteState& state = states[i];
      AccessSet& own = state.sets[static_cast<size_t>(kind)];
      if (!unchanged)
        Check(state, kind, event);
      else if (!IsOrdered(own.latest, event.thread))
        state.agreed = event.time;
      if (Writes(kind) && !unchanged) state.agreed = 0;
      if (Writes(kind)) state.value = static_cast<uint8_t>(memory[i]);
      Add(own, event);
    }
  }

  bool WasWritten(const ByteState& state) const {
    return state.sets[static_cast<size_t>(CheckedAccess::kWrite)].latest.time > block_began_;
  }

  void Check(const ByteState& state, CheckedAccess kind, const Event& event) const {
    for (size_t index = 0; index < state.sets.size(); ++index) {
      const auto earlier = static_cast<CheckedAccess>(index);
      if (!Conflict(earlier, kind)) continue;
      if (earlier == CheckedAccess::kWrite && !Writes(kind) && state.agreed > barrier_) continue;
      for (const Event& before : {state.sets[index].latest, state.sets[index].other})
        if (!IsOrdered(before, event.thread)) Report(before, earlier, event, kind);
    }
  }

  void Add(AccessSet& set, const Event& event) const {
    const bool other_is_better =
        !IsOrdered(set.other, event.thread) && set.other.thread / kLanes != event.thread / kLanes;
    if (!other_is_better && !IsOrdered(set.latest, event.thread)) set.other = set.latest;
    set.latest = event;
  }

  std::array<char, 96> Describe(const Event& event, CheckedAccess kind) const {
    constexpr std::array kNames = {"read", "write", "volatile or atomic read",
                                   "volatile or atomic write"};
    std::array<char, 32> place = {"in a library function"};
    if (event.line != 0) snprintf(place.data(), place.size(), "in line %u", event.line);
    std::array<char, 96> text{};
    snprintf(text.data(), text.size(), "the %s %s by thread (%u,%u,%u)",
             kNames[static_cast<size_t>(kind)], place.data(), event.thread % size_[0],
             event.thread / size_[0] % size_[1], event.thread / size_[0] / size_[1]);
    return text;
  }

  [[noreturn]] void Report(const Event& first, CheckedAccess first_kind, const Event& second,
                           CheckedAccess second_kind) const {
    const bool one_warp = first.thread / kLanes == second.thread / kLanes;
    std::array<char, sizeof(Fault::text)> text{};
    snprintf(text.data(), text.size(), "no %s orders %s and %s",
             one_warp ? "__syncwarp() or __syncthreads()" : "__syncthreads()",
             Describe(first, first_kind).data(), Describe(second, second_kind).data());
    Die(FaultKind::kSharedRace, text.data());
  }

  ByteState* bytes_ = nullptr;
  std::array<uint32_t, 3> size_{};
  Time now_ = 0;
  Time block_began_ = 0;
  Time barrier_ = 0;  // All accesses before this time are ordered.
  std::array<ThreadState, kMaxHostThreads> threads_;
  std::array<WarpState, kMaxHostThreads / kLanes> warps_;
};

constinit RaceDetector detector;

}  // namespace

void BeginCheckedBlock(const uint32_t* size) { detector.BeginBlock(size); }

// The instrumented code calls these. The last two replace the functions of primitives.h.
extern "C" {

void warpsmith_checked_access(uint64_t address, uint64_t bytes, uint64_t kind, uint64_t line) {
  detector.Access(address, bytes, static_cast<CheckedAccess>(kind), line);
}

unsigned int warpsmith_checked_barrier(unsigned int kind, unsigned int predicate) {
  return detector.Barrier(kind, predicate);
}

unsigned long warpsmith_checked_warp(unsigned int kind, unsigned int mask, unsigned long value,
                                     unsigned int a, unsigned int b) {
  if (static_cast<WarpKind>(kind) == WarpKind::kActiveMask)
    return warpsmith_active_mask(__builtin_return_address(0));
  detector.EnterWarpOperation(mask);
  const unsigned long result = warpsmith_warp(kind, mask, value, a, b);
  detector.LeaveWarpOperation();
  return result;
}

}  // extern "C"

}  // namespace warpsmith::host
