// The vectorized loops that do the executor's work. Their operands are dense arrays that do not
// overlap the result. No loop traps, whatever the values are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "devices/ttir/type.h"

// Only functions with this attribute use AVX2, so a CPU without it can still run the program that
// reports LoopsRunHere() as false.
#ifdef __x86_64__
#define WARPSMITH_VECTORIZED __attribute__((target("avx2,fma")))
#else
#define WARPSMITH_VECTORIZED
#endif

namespace warpsmith::ttir {

bool LoopsRunHere();

// For most integer loops, `immediate` is the number of bits by which the storage is wider than the
// type. The loop uses it to wrap the result, and to read operands as unsigned.
using Loop = void (*)(void* out, const void* a, const void* b, const void* c, size_t count,
                      int immediate);

struct ElementwiseLoop {
  Loop run = nullptr;
  Storage result = Storage::kInt32;
};

// Returns the loop that reads exactly these operands. Most names are those of MLIR's operations,
// without the dialect.
std::optional<ElementwiseLoop> FindLoop(std::string_view name,
                                        const std::vector<Storage>& operands);

// Returns the immediate with which the loop "libdevice" computes this function on doubles.
std::optional<int> FindLibdeviceFunction(std::string_view name, size_t arity);
double CallLibdeviceFunction(int index, double a, double b, double c);

struct Dimension {
  int64_t size = 1;
  int64_t stride = 0;  // This counts elements, and may be zero or negative.
};

// Copies a strided view with at least two dimensions to a dense array.
void CopyStrided(void* out, const void* in, const Dimension* dimensions, size_t rank,
                 uint32_t element_bytes);

struct DotSizes {
  size_t batch = 1, m = 1, n = 1, k = 1;
};

// Computes out = a * b + c. The storage is not kInt64.
void Dot(Storage storage, void* out, const void* a, const void* b, const void* c, DotSizes sizes);

// Returns whether every active address is a multiple of `bytes` in [base, base + last].
bool AllInside(const uint64_t* addresses, const int32_t* mask, size_t count, uint64_t base,
               uint64_t last, uint32_t bytes);

// These two access `memory + address - base` for each active element, and need AllInside. A load
// extends the sign to the storage's width, and yields zero for an inactive element.
void LoadElements(void* out, const char* memory, uint64_t base, const uint64_t* addresses,
                  const int32_t* mask, size_t count, uint32_t bytes);
void StoreElements(const void* in, char* memory, uint64_t base, const uint64_t* addresses,
                   const int32_t* mask, size_t count, uint32_t bytes, bool reversed);

}  // namespace warpsmith::ttir
