// What a candidate and the runtime call of each other. The candidate's half is generated from
// devices/host/shim/entry.h; the shim declares the runtime's half (types.h, threads.h).
#pragma once

#include <cstdint>

namespace warpsmith::host {

// In step with the enums of devices/host/shim/threads.h.
enum class BarrierKind : uint32_t { kPlain, kCount, kAnd, kOr };
enum class WarpKind : uint32_t {
  kSync,
  kActiveMask,
  kShfl,
  kShflUp,
  kShflDown,
  kShflXor,
  kBallot,
  kAny,
  kAll,
  kMatchAny,
  kMatchAll,
  kAdd,
  kMin,
  kMax,
  kMinUnsigned,
  kMaxUnsigned,
  kAnd,
  kOr,
  kXor
};

}  // namespace warpsmith::host

extern "C" {

// ---- the candidate's

struct warpsmith_kernel {
  void (*thread)(void* const* arguments);
  void (*loop)(void* const* arguments, bool reversed);
  unsigned int (*vector)(void* const* arguments, unsigned int threads);
};
extern const warpsmith_kernel warpsmith_kernels[];
extern const unsigned int warpsmith_kernel_count;
// Only a candidate whose host code writes to device variables defines this table.
struct warpsmith_variable {
  void* address;
  unsigned long bytes;
};
extern const warpsmith_variable warpsmith_variables[] __attribute__((weak));
extern const unsigned int warpsmith_variable_count __attribute__((weak));
void warpsmith_set_launch(const unsigned int* grid, const unsigned int* block);
void warpsmith_set_block(unsigned int x, unsigned int y, unsigned int z);
void warpsmith_set_thread(unsigned int x, unsigned int y, unsigned int z);
void warpsmith_where(unsigned int* where);

// Thread-local variables between these marks are the candidate's __shared__ ones.
extern __thread char warpsmith_shared_begin[];  // __thread: no wrapper that could initialise
extern __thread char warpsmith_shared_end[];

// Its address is a number: the bits of Trait (protocol.h).
extern const char warpsmith_traits[];

// ---- the runtime's

// __syncthreads and its kin. Returns the count, the conjunction or the disjunction of `predicate`.
unsigned int warpsmith_barrier(unsigned int kind, unsigned int predicate);
// The operations of a warp: `mask` names the lanes that take part; a, b: lane or distance, and
// width.
unsigned long warpsmith_warp(unsigned int kind, unsigned int mask, unsigned long value,
                             unsigned int a, unsigned int b);
// Does __activemask for a caller that stands between the kernel's code at `site` and the runtime.
unsigned long warpsmith_active_mask(const void* site);
// An asynchronous copy ends as late as a GPU may end it. `begin` queues a copy of the running
// thread, and returns false if the caller must do it at once. `finish` returns the oldest copy
// that is older than the `pending_groups` newest committed groups, or null.
struct warpsmith_copy {
  void* to;
  unsigned int bytes;
  char data[16];
};
bool warpsmith_begin_copy(const warpsmith_copy* copy);
void warpsmith_commit_copies();
const warpsmith_copy* warpsmith_finish_copy(unsigned int pending_groups);
[[noreturn]] void warpsmith_trap(const char* why);
// The memory checks (gcc_memory_checks.h) read this size and report here. `kind` is an AccessKind.
extern uint64_t warpsmith_dynamic_shared_bytes;
[[noreturn]] void warpsmith_misaligned(uint64_t address, uint64_t alignment, uint64_t kind);
[[noreturn]] void warpsmith_shared_out_of_range(uint64_t offset, uint64_t bytes, uint64_t kind);
int warpsmith_printf(const char* format, ...) __attribute__((format(printf, 1, 2)));
}
