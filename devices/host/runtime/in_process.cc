// Runs a verified kernel inside its caller's process, for the Python package
// (warpsmith/execution/host.py). It takes the place of main.cc and fault.cc, so it has no sandbox
// and no guard pages. Blocks run on OpenMP's threads, which PyTorch uses too.
#include <atomic>
#include <cstdint>
#include <cstdio>

#include "devices/host/runtime/fault.h"
#include "devices/host/runtime/fibers.h"
#include "devices/host/runtime/primitives.h"
#include "devices/host/runtime/vector_loop.h"

namespace warpsmith::host {
namespace {

constexpr uint64_t kChunksPerThread = 8;

// A fault abandons the fibers of its block, so it is permanent, as in a CUDA context.
std::atomic<bool> faulted = false;
char fault_text[sizeof(Fault::text)];
// __builtin_setjmp needs five words. Unlike libc's, it allows the jump from a fiber's stack.
thread_local void* fault_exit[5];

struct BlockQueue {
  const warpsmith_kernel* kernel;
  void* const* arguments;
  const unsigned int* grid;
  const unsigned int* block;
  bool fibers;
  uint64_t count;
  uint64_t chunk;
  std::atomic<uint64_t> next = 0;
};

// Blocks start in order, because a block may wait for an earlier one.
[[gnu::noinline]] void RunBlocks(BlockQueue& queue) {
  const unsigned int* grid = queue.grid;
  warpsmith_set_launch(grid, queue.block);
  VectorLoop vector_loop(queue.kernel, queue.arguments, queue.block, /*enabled=*/true);
  while (!faulted) {
    const uint64_t begin = queue.next.fetch_add(queue.chunk);
    if (begin >= queue.count) return;
    for (uint64_t i = begin; i < begin + queue.chunk && i < queue.count; ++i) {
      SetBlock(i, grid);
      if (vector_loop.TryBlock()) continue;
      if (queue.fibers)
        RunWithFibers(queue.kernel, queue.arguments, queue.block, /*reversed=*/false);
      else
        queue.kernel->loop(queue.arguments, /*reversed=*/false);
    }
  }
}

[[gnu::noinline]] void RunBlocksUntilFault(BlockQueue& queue) {
  if (__builtin_setjmp(fault_exit) == 0) RunBlocks(queue);
}

}  // namespace

void Die(FaultKind /*kind*/, const char* text) {
  if (!faulted.exchange(true)) (void)snprintf(fault_text, sizeof(fault_text), "%s", text);
  __builtin_longjmp(fault_exit, 1);
}

}  // namespace warpsmith::host

// Runs one launch. `fibers` must be set if the kernel has barriers or warp operations. Returns
// false after a fault.
extern "C" [[gnu::visibility("default")]] bool warpsmith_launch(unsigned int kernel,
                                                                const unsigned int* grid,
                                                                const unsigned int* block,
                                                                void* const* arguments, int threads,
                                                                bool fibers) {
  using namespace warpsmith::host;
  const uint64_t count = uint64_t{grid[0]} * grid[1] * grid[2];
  const uint64_t chunk = count / (static_cast<uint64_t>(threads) * kChunksPerThread);
  BlockQueue queue{&warpsmith_kernels[kernel], arguments, grid, block, fibers, count,
                   chunk > 0 ? chunk : 1};
  // Entering a parallel region takes longer than a small kernel, even with one thread.
  if (count == 1 || threads == 1) {
    RunBlocksUntilFault(queue);
  } else {
#pragma omp parallel num_threads(threads)
    RunBlocksUntilFault(queue);
  }
  return !faulted;
}

// Runs several launches, and returns how many of them ended without a fault. `plan` has the number
// of launches and the flag `fibers`. Each launch follows as its kernel, its grid, its block and the
// number of its arguments. An argument is 0 and its bits, or 1 and an index into `buffers`.
extern "C" [[gnu::visibility("default")]] int warpsmith_run(const uint64_t* plan, uint64_t* buffers,
                                                            int threads) {
  const int launches = static_cast<int>(*plan++);
  const bool fibers = *plan++ != 0;
  for (int done = 0; done < launches; ++done) {
    unsigned int header[8];
    for (unsigned int& word : header) word = static_cast<unsigned int>(*plan++);
    void* arguments[warpsmith::host::kMaxHostArguments];
    for (unsigned int i = 0; i < header[7]; ++i, plan += 2)
      arguments[i] = plan[0] != 0 ? &buffers[plan[1]] : const_cast<uint64_t*>(&plan[1]);
    if (!warpsmith_launch(header[0], header + 1, header + 4, arguments, threads, fibers))
      return done;
  }
  return launches;
}

extern "C" [[gnu::visibility("default")]] const char* warpsmith_fault() {
  return warpsmith::host::fault_text;
}

void warpsmith_trap(const char* why) {
  warpsmith::host::Die(warpsmith::host::FaultKind::kTrap, why);
}

// Launches of several threads may overlap, so the memory checks only know the largest size.
uint64_t warpsmith_dynamic_shared_bytes = warpsmith::host::kMaxHostShared;

void warpsmith_shared_out_of_range(uint64_t /*offset*/, uint64_t /*bytes*/, uint64_t /*kind*/) {
  warpsmith::host::Die(warpsmith::host::FaultKind::kSharedOutOfRange,
                       "access beyond dynamic shared memory");
}

void warpsmith_misaligned(uint64_t /*address*/, uint64_t /*alignment*/, uint64_t /*kind*/) {
  warpsmith::host::Die(warpsmith::host::FaultKind::kMisaligned, "misaligned address");
}
