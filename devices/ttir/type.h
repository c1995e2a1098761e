// The types of Triton IR, and how the executor stores their values.
#pragma once

#include <cstdint>
#include <vector>

namespace warpsmith::ttir {

enum class Element : uint8_t {
  kI1,
  kI8,
  kI16,
  kI32,
  kI64,
  kF8E4m3,
  kF8E5m2,
  kF16,
  kBf16,
  kF32,
  kF64,
  kPointer,
};

// A narrow integer is stored with its sign extended, so `true` is -1. A narrow floating-point
// number is stored as the float of the same value, and is rounded after each operation.
enum class Storage : uint8_t { kInt32, kInt64, kFloat, kDouble };

constexpr bool IsInteger(Element element) { return element <= Element::kI64; }
constexpr bool IsFloat(Element element) {
  return !IsInteger(element) && element != Element::kPointer;
}

constexpr int BitsOf(Element element) {
  constexpr int kBits[] = {1, 8, 16, 32, 64, 8, 8, 16, 16, 32, 64, 64};
  return kBits[static_cast<int>(element)];
}

// Returns the element's size in a buffer.
constexpr uint32_t MemoryBytes(Element element) { return (BitsOf(element) + 7) / 8; }

constexpr Storage StorageOf(Element element) {
  if (IsFloat(element)) return BitsOf(element) == 64 ? Storage::kDouble : Storage::kFloat;
  return BitsOf(element) == 64 ? Storage::kInt64 : Storage::kInt32;
}

// Returns the element's size in a register.
constexpr uint32_t StorageBytes(Element element) { return BitsOf(element) == 64 ? 8 : 4; }

using Shape = std::vector<int64_t>;  // A scalar's shape is empty.

// These are Triton's own limit, and enough dimensions for tl.sort on a tensor of that size.
constexpr int64_t kMaxElements = 1 << 20;
constexpr size_t kMaxRank = 24;

inline int64_t ElementCount(const Shape& shape) {
  int64_t count = 1;
  for (const int64_t size : shape) count *= size;
  return count;
}

struct Type {
  Element element = Element::kI32;
  Element pointee = Element::kI8;  // Only a pointer has one.
  Shape shape;
};

}  // namespace warpsmith::ttir
