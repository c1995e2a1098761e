#include "devices/host/cpu_peaks.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

#include "devices/host/cpu_facts.h"

namespace warpsmith {
namespace {

constexpr int kFmaRounds = 200'000;
constexpr int kFmaChains = 12;  // This many hide the latency of two FMA units.
constexpr int kPeakRepeats = 7;

// Each chain is one register. Assembly keeps the loop the same at every optimization level.
#define WARPSMITH_FMA_LOOP(vector, clear)                                                      \
  asm volatile(".irp i,0,1,2,3,4,5,6,7,8,9,10,11,12\n" clear " %%" vector "\\i, %%" vector     \
               "\\i, %%" vector                                                                \
               "\\i\n.endr\n"                                                                  \
               "1:\n.irp i,0,1,2,3,4,5,6,7,8,9,10,11\n"                                        \
               "vfmadd231ps %%" vector "12, %%" vector "12, %%" vector                         \
               "\\i\n.endr\n"                                                                  \
               "dec %0\njnz 1b\nvzeroupper"                                                    \
               : "+r"(rounds)                                                                  \
               :                                                                               \
               : "cc", "xmm0", "xmm1", "xmm2", "xmm3", "xmm4", "xmm5", "xmm6", "xmm7", "xmm8", \
                 "xmm9", "xmm10", "xmm11", "xmm12")

// Returns the operations that it has done, which are none on a CPU without FMA instructions.
double RunFusedMultiplyAdds() {
  int rounds = kFmaRounds;
  int lanes = 0;
  if (__builtin_cpu_supports("avx512f")) {
    lanes = 16;
    WARPSMITH_FMA_LOOP("zmm", "vpxord");
  } else if (__builtin_cpu_supports("fma")) {
    lanes = 8;
    WARPSMITH_FMA_LOOP("ymm", "vxorps");
  }
  return 2.0 * lanes * kFmaChains * kFmaRounds;
}

#undef WARPSMITH_FMA_LOOP

// `work` returns the amount that it has done.
template <typename Work>
double HighestRate(const Work& work) {
  double highest = 0;
  for (int i = 0; i < kPeakRepeats; ++i) {
    const auto start = std::chrono::steady_clock::now();
    const double amount = work();
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - start;
    highest = std::max(highest, amount / seconds.count());
  }
  return highest;
}

}  // namespace

DevicePeaks MeasureCpuPeaks(int cores) {
  const auto bytes = static_cast<size_t>(std::max<int64_t>(2 * PrivateCacheBytes(), 1 << 20));
  std::vector<char> from(bytes, 1), to(bytes);
  const double bandwidth = HighestRate([&] {
    std::ranges::copy(from, to.begin());
    asm volatile("" : : "r"(to.data()) : "memory");
    return 2 * static_cast<double>(bytes);
  });
  return {cores * bandwidth, cores * HighestRate(RunFusedMultiplyAdds)};
}

}  // namespace warpsmith
