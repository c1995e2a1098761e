// Tensors as the oracle's code passes them on: opaque, so that libtorch's headers stay in three
// files. Thread-compatible: the oracle's one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "common/base/result.h"
#include "common/model/tensors/dtype.h"
#include "schema/plan.h"

namespace warpsmith {

struct ValuesImpl;  // torch_values.h

// A tuple of tensors on the oracle's device, shared by copies. Results of a reference, or views of
// buffers.
class Values {
 public:
  Values() = default;
  explicit Values(std::shared_ptr<const ValuesImpl> impl) : impl_(std::move(impl)) {}
  size_t size() const;
  bool empty() const { return size() == 0; }
  const ValuesImpl& impl() const { return *impl_; }

 private:
  std::shared_ptr<const ValuesImpl> impl_;
};

// A non-owning view of a tensor.
struct TensorView {
  void* data = nullptr;  // the device's pointer; unused for no elements
  Dtype dtype = Dtype::kFloat32;
  std::vector<int64_t> shape;
  std::vector<int64_t> strides = {};  // A contiguous tensor has none.
  bool absent = false;                // ViewOf makes an empty tensor of an omitted input.
};

inline TensorView ViewOfBuffer(void* data, const BufferSpec& buffer) {
  return {data, buffer.dtype, buffer.shape, buffer.strides, buffer.absent};
}

// Views, not copies: they see what the memory holds when they are read.
Values ViewOf(std::span<const TensorView> tensors, DeviceKind kind, int device_index);
// A copy of one tensor, in memory of its own.
Values CloneOf(const Values& values, size_t index);
// The elements of a tensor into the memory of another one of its type and shape.
void CopyInto(const Values& to, size_t to_index, const Values& from, size_t from_index);
// One tensor like another, every element this value.
Values FilledLike(const Values& values, size_t index, double value);
// Writes one value into every element of a view.
void FillInPlace(const Values& view, size_t index, double value);
// One tensor with the elements of another in row-major order, in the type of a third; empty where
// the numbers of elements differ.
Values ReshapedLike(const Values& source, size_t source_index, const Values& like, size_t index);

// Returns one tensor of 8 bytes in the type of another, which holds the word twice.
[[nodiscard]] Values RepeatedWord(const Values& like, size_t index, uint32_t word);
// Returns one of the tensors, without a copy.
[[nodiscard]] Values Selected(const Values& values, size_t index);

// Returns the offset of the first byte in a gap (BufferSpec::gaps) that no longer holds its part of
// the repeated word, or nothing. `bytes` holds one tensor of uint8.
[[nodiscard]] Result<std::optional<uint64_t>> FirstWrittenGapByte(const Values& bytes,
                                                                  std::span<const uint64_t> gaps,
                                                                  uint32_t word);

// Each argument holds one tensor of uint8. Returns whether some byte differs between the first two,
// and again between the last two.
[[nodiscard]] Result<bool> ChangesTwice(const Values& before, const Values& between,
                                        const Values& after);

// Copies `expected[index]` into the elements of `got[index]` that have the bits of the one tensor
// in `before`. It returns whether any element had others.
[[nodiscard]] Result<bool> ReplaceUnchanged(const Values& got, size_t index, const Values& before,
                                            const Values& expected);

bool AllFinite(const Values& values, size_t index);
// Over the finite elements; 0 where there are none.
double RmsOf(const Values& values, size_t index);
struct Summary {
  double mean = 0;
  double least = 0;
  double most = 0;
};
Summary SummaryOf(const Values& values, size_t index);

}  // namespace warpsmith
