#include "evaluator/recorder/core/address_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace warpsmith {
namespace {

constexpr size_t kPointerBytes = sizeof(uint64_t);
constexpr size_t kMaxTensorMapRank = 5;
// An address this close before a buffer is reported as an underrun of that buffer.
constexpr uint64_t kUnderrunBytes = 1 << 20;

uint64_t WordAt(const std::string& bytes, size_t at) {
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + at, kPointerBytes);
  return word;
}

}  // namespace

uint64_t AddressMap::BytesOfBuffer(int32_t buffer) const {
  const auto index = static_cast<size_t>(buffer);
  const size_t own = request_.buffers.size();
  return index < own ? request_.buffers[index].bytes : recording_.allocations[index - own].bytes;
}

std::optional<BufferOffset> AddressMap::InSlot(uint64_t address) const {
  const auto in = [&](size_t buffer, uint64_t start) {
    return BufferOffset{static_cast<int32_t>(buffer), static_cast<int64_t>(address - start)};
  };
  if (const auto index = allocations_.SlotOf(address))
    return in(request_.buffers.size() + *index, allocations_.start(*index));
  // The outputs come last, so an updated input resolves to its output. An absent input has no slot.
  for (size_t i = request_.buffers.size(); i-- > 0;)
    if (const AddressedBuffer& buffer = request_.buffers[i];
        buffer.address != 0 &&
        address - buffer.address < std::max(request_.scratch_stride, buffer.bytes + 1))
      return in(i, buffer.address);
  return std::nullopt;
}

std::optional<BufferOffset> AddressMap::Find(uint64_t address) const {
  auto found = InSlot(address);
  if (!found || std::cmp_greater(found->offset, BytesOfBuffer(found->buffer))) return std::nullopt;
  found->bytes_left = BytesOfBuffer(found->buffer) - static_cast<uint64_t>(found->offset);
  return found;
}

std::optional<BufferOffset> AddressMap::Nearest(uint64_t address) const {
  auto found = InSlot(address + kUnderrunBytes);
  if (found) found->offset -= static_cast<int64_t>(kUnderrunBytes);
  return found;
}

Result<BufferOffset> AddressMap::Require(uint64_t address) const {
  if (const auto found = Find(address)) return *found;
  if (address == 0) return Fail(ErrorCode::kInvalidInput, "is a null pointer");
  const auto nearest = Nearest(address);
  if (!nearest)
    return Fail(ErrorCode::kInvalidInput,
                "is not a device pointer; pass one of the task's buffers or device memory that "
                "the host code allocated");
  const auto index = static_cast<size_t>(nearest->buffer);
  const std::string name =
      index < request_.buffers.size() ? request_.buffers[index].spec.name : "an allocation";
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("points outside of {}: byte offset {} of {}", name, nearest->offset,
                          BytesOfBuffer(nearest->buffer)));
}

Result<EmbeddedTensorMap> AddressMap::TensorMapAt(uint64_t index) const {
  if (index >= recording_.tensor_maps.size())
    return Fail(ErrorCode::kInvalidInput, "holds a tensor map that was never encoded");
  const RecordedTensorMap& map = recording_.tensor_maps[index];
  const size_t rank = map.shape.size();
  if (rank == 0 || rank > kMaxTensorMapRank || map.stride_bytes.size() != rank - 1 ||
      map.box.size() != rank || map.element_strides.size() != rank)
    return Fail(ErrorCode::kInvalidInput, "holds a tensor map with an invalid rank");
  const auto base = Require(map.address);
  if (!base)
    return Fail(ErrorCode::kInvalidInput,
                "holds a tensor map whose address " + base.error().message);
  return EmbeddedTensorMap{.buffer = base->buffer,
                           .offset = base->offset,
                           .data_type = map.data_type,
                           .shape = map.shape,
                           .stride_bytes = map.stride_bytes,
                           .box = map.box,
                           .element_strides = map.element_strides,
                           .interleave = map.interleave,
                           .swizzle = map.swizzle,
                           .l2_promotion = map.l2_promotion,
                           .out_of_bounds_fill = map.out_of_bounds_fill};
}

Result<ResolvedArgument> AddressMap::Relocatable(std::string bytes) const {
  ResolvedArgument argument{.type = ParameterType::kAggregate};
  for (size_t at = 0; at + kPointerBytes <= bytes.size(); at += kPointerBytes) {
    const uint64_t word = WordAt(bytes, at);
    if (word == kRecordedTensorMapMarker && at + kRecordedTensorMapBytes <= bytes.size()) {
      ASSIGN_OR_RETURN(EmbeddedTensorMap map, TensorMapAt(WordAt(bytes, at + kPointerBytes)));
      map.at = static_cast<uint32_t>(at);
      argument.tensor_maps.push_back(std::move(map));
      std::fill_n(bytes.data() + at, kRecordedTensorMapBytes, '\0');
    } else if (const auto target = Find(word)) {
      argument.pointers.push_back({static_cast<uint32_t>(at), target->buffer, target->offset});
      std::fill_n(bytes.data() + at, kPointerBytes, '\0');
    }
  }
  argument.aggregate = std::move(bytes);
  return argument;
}

}  // namespace warpsmith
