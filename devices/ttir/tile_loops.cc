#include <cmath>
#include <cstring>
#include <type_traits>

#include "devices/ttir/loops.h"

namespace warpsmith::ttir {
namespace {

// Returns the end of what it wrote.
template <typename T>
WARPSMITH_VECTORIZED T* CopyView(T* __restrict out, const T* in, const Dimension* dimensions,
                                 size_t rank) {
  const Dimension outer = dimensions[0];
  if (rank > 2) {
    for (int64_t i = 0; i < outer.size; ++i)
      out = CopyView(out, in + i * outer.stride, dimensions + 1, rank - 1);
    return out;
  }
  const Dimension inner = dimensions[1];
  for (int64_t row = 0; row < outer.size; ++row, out += inner.size) {
    const T* from = in + row * outer.stride;
    if (inner.stride == 0) {
      const T value = *from;
      for (int64_t i = 0; i < inner.size; ++i) out[i] = value;
    } else if (inner.stride == 1) {
      std::memcpy(out, from, inner.size * sizeof(T));
    } else {
      for (int64_t i = 0; i < inner.size; ++i) out[i] = from[i * inner.stride];
    }
  }
  return out;
}

// The sums of kWidth adjacent columns stay in registers.
template <typename T, size_t kWidth>
WARPSMITH_VECTORIZED void DotColumns(T* __restrict out, const T* a, const T* b, const T* c,
                                     DotSizes sizes) {
  for (size_t row = 0; row < sizes.batch * sizes.m; ++row) {
    const T* matrix = b + row / sizes.m * sizes.k * sizes.n;
    for (size_t column = 0; column < sizes.n; column += kWidth) {
      T sums[kWidth];
      for (size_t j = 0; j < kWidth; ++j) sums[j] = c[row * sizes.n + column + j];
      for (size_t k = 0; k < sizes.k; ++k) {
        const T factor = a[row * sizes.k + k];
        const T* others = matrix + k * sizes.n + column;
#pragma GCC unroll 4
        for (size_t j = 0; j < kWidth; ++j) {
          if constexpr (std::is_integral_v<T>)
            sums[j] += factor * others[j];
          else
            sums[j] = std::fma(factor, others[j], sums[j]);
        }
      }
      for (size_t j = 0; j < kWidth; ++j) out[row * sizes.n + column + j] = sums[j];
    }
  }
}

template <typename T>
void DotOf(void* out, const void* a, const void* b, const void* c, DotSizes sizes) {
  const auto run = sizes.n % 32 == 0  ? DotColumns<T, 32>
                   : sizes.n % 8 == 0 ? DotColumns<T, 8>
                                      : DotColumns<T, 1>;
  run(static_cast<T*>(out), static_cast<const T*>(a), static_cast<const T*>(b),
      static_cast<const T*>(c), sizes);
}

// An inactive element reads the buffer's first bytes, which spares the loop a branch.
template <typename Stored, typename Register>
WARPSMITH_VECTORIZED void LoadAs(void* __restrict out, const char* memory, uint64_t base,
                                 const uint64_t* addresses, const int32_t* mask, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    const int64_t active = mask[i] != 0 ? -1 : 0;
    Stored value = 0;
    std::memcpy(&value, memory + ((addresses[i] - base) & active), sizeof(value));
    static_cast<Register*>(out)[i] = static_cast<Register>(value & active);
  }
}

template <typename Stored, typename Register>
void StoreAs(const void* in, char* memory, uint64_t base, const uint64_t* addresses,
             const int32_t* mask, size_t count, bool reversed) {
  for (size_t turn = 0; turn < count; ++turn) {
    const size_t i = reversed ? count - 1 - turn : turn;
    const auto value = static_cast<Stored>(static_cast<const Register*>(in)[i]);
    if (mask[i] != 0) std::memcpy(memory + (addresses[i] - base), &value, sizeof(value));
  }
}

}  // namespace

void CopyStrided(void* out, const void* in, const Dimension* dimensions, size_t rank,
                 uint32_t element_bytes) {
  if (element_bytes == 4)
    CopyView(static_cast<uint32_t*>(out), static_cast<const uint32_t*>(in), dimensions, rank);
  else
    CopyView(static_cast<uint64_t*>(out), static_cast<const uint64_t*>(in), dimensions, rank);
}

void Dot(Storage storage, void* out, const void* a, const void* b, const void* c, DotSizes sizes) {
  const auto run = storage == Storage::kFloat    ? DotOf<float>
                   : storage == Storage::kDouble ? DotOf<double>
                                                 : DotOf<uint32_t>;
  run(out, a, b, c, sizes);
}

WARPSMITH_VECTORIZED bool AllInside(const uint64_t* addresses, const int32_t* mask, size_t count,
                                    uint64_t base, uint64_t last, uint32_t bytes) {
  // An offset is outside if it, or its distance to the last one, has the sign bit.
  uint64_t offsets = 0, distances = 0;
  for (size_t i = 0; i < count; ++i) {
    const uint64_t offset = (addresses[i] - base) & (mask[i] != 0 ? ~uint64_t{0} : 0);
    offsets |= offset;
    distances |= last - offset;
  }
  return (offsets | distances) >> 63 == 0 && (offsets & (bytes - 1)) == 0;
}

void LoadElements(void* out, const char* memory, uint64_t base, const uint64_t* addresses,
                  const int32_t* mask, size_t count, uint32_t bytes) {
  const auto run = bytes == 1   ? LoadAs<int8_t, int32_t>
                   : bytes == 2 ? LoadAs<int16_t, int32_t>
                   : bytes == 4 ? LoadAs<int32_t, int32_t>
                                : LoadAs<int64_t, int64_t>;
  run(out, memory, base, addresses, mask, count);
}

void StoreElements(const void* in, char* memory, uint64_t base, const uint64_t* addresses,
                   const int32_t* mask, size_t count, uint32_t bytes, bool reversed) {
  const auto run = bytes == 1   ? StoreAs<int8_t, int32_t>
                   : bytes == 2 ? StoreAs<int16_t, int32_t>
                   : bytes == 4 ? StoreAs<int32_t, int32_t>
                                : StoreAs<int64_t, int64_t>;
  run(in, memory, base, addresses, mask, count, reversed);
}

}  // namespace warpsmith::ttir
