#include "devices/host/runtime/preemption.h"

#include <atomic>

#include "devices/host/runtime/fibers.h"
#include "devices/host/runtime/primitives.h"
#include "devices/host/runtime/threads.h"

extern "C" {
// A point calls while its gate is above zero. That of an update counts down; that of all waits is
// the number of those who are kept from running.
std::atomic<int32_t> warpsmith_gates[warpsmith::host::kGates];
uint32_t warpsmith_vector_bytes = 16;  // point.S saves vector registers of this width.
}

namespace warpsmith::host {
namespace {

constexpr int32_t kHoldsAGate = 2 * kMaxHostThreads;  // in one launch
constexpr uint32_t kStandIns = 3;                     // so many places can hold a block
// A thread that comes by so often is taken to be waiting.
constexpr uint32_t kPatience = 64;

// Atomic, and waited for.
struct StandIn {
  uint32_t works = 0;
  uint32_t holds = 0;  // the block that it stands in for
};

StandIn stand_ins[kStandIns];
void (*work_on_launch)() = nullptr;
std::atomic<uint32_t> called;  // stand-ins, in this launch
std::atomic<bool> held_a_block[kGates];
std::atomic<bool> somebody_waits;
thread_local bool is_stand_in = false;

void Set(uint32_t* word, uint32_t value) {
  if (__atomic_exchange_n(word, value, __ATOMIC_SEQ_CST) != value) FutexWakeAll(word);
}

void* StandInMain(void* argument) {
  StandIn& me = *static_cast<StandIn*>(argument);
  GiveSignalStack();
  is_stand_in = true;
  for (;;) {
    AwaitOtherThan(&me.works, 0);
    work_on_launch();
    Set(&me.holds, 0);
    Set(&me.works, 0);
  }
}

void HoldBlock() {
  const uint32_t index = called++;
  if (index >= kStandIns) return;
  StandIn& stand_in = stand_ins[index];
  Set(&stand_in.holds, 1);
  Set(&stand_in.works, 1);
  AwaitOtherThan(&stand_in.holds, 1);
}

bool IsGlobal(uintptr_t address) {
  constexpr uintptr_t kStackReach = 1 << 20;
  const auto at = [](const void* place) { return reinterpret_cast<uintptr_t>(place); };
  if (address == kASharedVariable || address - at(&address) < kStackReach) return false;
  return address < at(warpsmith_shared_begin) || address >= at(warpsmith_shared_end);
}

void BeforeUpdate(uint32_t gate, uintptr_t address) {
  --warpsmith_gates[gate];
  HoldThread();
  if (IsGlobal(address) && !held_a_block[gate].exchange(true)) HoldBlock();
}

void BeforeWait() {
  if (CountWait() % kPatience != 0) return;
  somebody_waits = true;
  for (StandIn& stand_in : stand_ins) Set(&stand_in.holds, 0);
  YieldThread();
}

}  // namespace

void StartStandIns(void (*work)()) {
  if (__builtin_cpu_supports("avx")) warpsmith_vector_bytes = 32;
  if (__builtin_cpu_supports("avx512bw")) warpsmith_vector_bytes = 64;
  work_on_launch = work;
  for (StandIn& stand_in : stand_ins) StartThread(StandInMain, &stand_in);
}

// Blocks that wait for one another on one core would take a time slice each.
bool StandInMustStop() { return is_stand_in && somebody_waits; }

void BeginPreemption() {
  called = 0;
  somebody_waits = false;
  for (uint32_t gate = kWaitGate + 1; gate < kGates; ++gate) {
    held_a_block[gate] = false;
    warpsmith_gates[gate] = kHoldsAGate;
  }
}

void EndPreemption() {
  for (StandIn& stand_in : stand_ins) AwaitOtherThan(&stand_in.works, 1);
  for (auto& gate : warpsmith_gates) gate = 0;
}

extern "C" void warpsmith_at_point(uint32_t gate, uintptr_t address) {
  ++warpsmith_gates[kWaitGate];
  if (gate == kWaitGate)
    BeforeWait();
  else
    BeforeUpdate(gate, address);
  --warpsmith_gates[kWaitGate];
}

}  // namespace warpsmith::host
