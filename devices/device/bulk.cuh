// #include <warpsmith/bulk.cuh>: barriers in shared memory that count bytes (mbarrier), and copies
// of whole rows by an SM's copy engine (cp.async.bulk). From sm_90 on, and on CUDA only. Every
// function yields to the author's own, as in prelude.cuh.
#pragma once

__device__ __forceinline__ unsigned warpsmith_shared(const void* p) {
  return static_cast<unsigned>(__cvta_generic_to_shared(p));
}

// ---- barriers: `__shared__ uint64_t barrier;`

// One thread makes it, for so many arrivals a phase; then __syncthreads(). Phases are told apart by
// their parity: the first is 0.
template <typename... Yield>
__device__ __forceinline__ void mbarrier_init(uint64_t* barrier, unsigned arrivals, Yield...) {
  asm volatile("mbarrier.init.shared::cta.b64 [%0], %1;"
               :: "r"(warpsmith_shared(barrier)), "r"(arrivals) : "memory");
  asm volatile("fence.mbarrier_init.release.cluster;" ::: "memory");
}
template <typename... Yield>
__device__ __forceinline__ void mbarrier_arrive(uint64_t* barrier, Yield...) {
  asm volatile("{ .reg .b64 state; mbarrier.arrive.shared::cta.b64 state, [%0]; }"
               :: "r"(warpsmith_shared(barrier)) : "memory");
}
// Arrives, and lets the phase wait for so many bytes of bulk_load besides.
template <typename... Yield>
__device__ __forceinline__ void mbarrier_arrive_expect_tx(uint64_t* barrier, unsigned bytes,
                                                          Yield...) {
  asm volatile("{ .reg .b64 state; mbarrier.arrive.expect_tx.shared::cta.b64 state, [%0], %1; }"
               :: "r"(warpsmith_shared(barrier)), "r"(bytes) : "memory");
}
// Waits until the phase of this parity is over, and sees what was copied in it.
template <typename... Yield>
__device__ __forceinline__ void mbarrier_wait(uint64_t* barrier, unsigned parity, Yield...) {
  unsigned over = 0;
  while (over == 0)
    asm volatile(
        "{ .reg .pred over; mbarrier.try_wait.parity.shared::cta.b64 over, [%1], %2;"
        " selp.u32 %0, 1, 0, over; }"
        : "=r"(over) : "r"(warpsmith_shared(barrier)), "r"(parity) : "memory");
}

// ---- bulk copies: one thread begins them; addresses and sizes are multiples of 16 bytes

// From global to shared memory; the barrier counts the bytes.
template <typename... Yield>
__device__ __forceinline__ void bulk_load(void* shared, const void* from, unsigned bytes,
                                          uint64_t* barrier, Yield...) {
  asm volatile(
      "cp.async.bulk.shared::cluster.global.mbarrier::complete_tx::bytes [%0], [%1], %2, [%3];"
      :: "r"(warpsmith_shared(shared)), "l"(from), "r"(bytes), "r"(warpsmith_shared(barrier))
      : "memory");
}
// From shared to global memory, after fence_async() by those who wrote it and a __syncthreads().
template <typename... Yield>
__device__ __forceinline__ void bulk_store(void* to, const void* shared, unsigned bytes, Yield...) {
  asm volatile("cp.async.bulk.global.shared::cta.bulk_group [%0], [%1], %2;"
               :: "l"(to), "r"(warpsmith_shared(shared)), "r"(bytes) : "memory");
}
// The thread's stores up to here are a group.
template <typename... Yield>
__device__ __forceinline__ void bulk_commit(Yield...) {
  asm volatile("cp.async.bulk.commit_group;" ::: "memory");
}
// Waits until all but the newest `Pending` groups are written; a kernel must not end before.
template <int Pending = 0, typename... Yield>
__device__ __forceinline__ void bulk_wait(Yield...) {
  asm volatile("cp.async.bulk.wait_group %0;" :: "n"(Pending) : "memory");
}
// Waits only until their shared memory has been read and may be written again.
template <int Pending = 0, typename... Yield>
__device__ __forceinline__ void bulk_wait_read(Yield...) {
  asm volatile("cp.async.bulk.wait_group.read %0;" :: "n"(Pending) : "memory");
}
// What this thread wrote to shared memory is seen by bulk_store and wgmma.
template <typename... Yield>
__device__ __forceinline__ void fence_async(Yield...) {
  asm volatile("fence.proxy.async.shared::cta;" ::: "memory");
}
