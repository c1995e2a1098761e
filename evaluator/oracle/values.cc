#include "evaluator/oracle/values.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "common/model/devices/device_kind.h"
#include "evaluator/judgement/quantization.h"
#include "evaluator/oracle/torch_values.h"
#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

constexpr std::array<std::pair<Dtype, at::ScalarType>, 15> kScalarTypes{{
    {Dtype::kFloat64, at::kDouble},
    {Dtype::kFloat32, at::kFloat},
    {Dtype::kFloat16, at::kHalf},
    {Dtype::kBFloat16, at::kBFloat16},
    {Dtype::kInt64, at::kLong},
    {Dtype::kInt32, at::kInt},
    {Dtype::kInt16, at::kShort},
    {Dtype::kInt8, at::kChar},
    {Dtype::kUint8, at::kByte},
    {Dtype::kBool, at::kBool},
    {Dtype::kFloat8E4m3fn, at::kFloat8_e4m3fn},
    {Dtype::kFloat8E5m2, at::kFloat8_e5m2},
    {Dtype::kUint16, at::kUInt16},
    {Dtype::kUint32, at::kUInt32},
    {Dtype::kUint64, at::kUInt64},
}};

FiniteRange RangeOfTensor(const at::Tensor& tensor) {
  for (const auto& [dtype, type] : kScalarTypes)
    if (type == tensor.scalar_type()) return FiniteRangeOf(dtype);
  return FiniteRangeOf(Dtype::kFloat64);
}

// Calls `visit` with the finite elements of each chunk that has some, as doubles.
void ForEachFiniteChunk(const at::Tensor& tensor, const auto& visit) {
  const at::Tensor flat = tensor.reshape({-1});
  ForEachChunk(flat, [&](int64_t begin, int64_t count) {
    at::Tensor chunk = flat.narrow(0, begin, count).to(at::kDouble);
    if (!std::isfinite(chunk.sum().item<double>())) chunk = chunk.masked_select(chunk.isfinite());
    if (chunk.numel() > 0) visit(chunk);
  });
}

}  // namespace

at::ScalarType ScalarTypeOf(Dtype dtype) {
  static_assert(kScalarTypes.size() == EnumWords<Dtype>::kWords.size() &&
                std::ranges::is_sorted(kScalarTypes));
  return kScalarTypes.at(static_cast<size_t>(dtype)).second;
}

at::Device DeviceOf(DeviceKind kind, int index) {
  return TraitsOf(kind).memory == BufferMemory::kDevice
             ? at::Device(at::kCUDA, static_cast<c10::DeviceIndex>(index))
             : at::Device(at::kCPU);
}

at::Tensor Computable(const at::Tensor& tensor) {
  switch (tensor.scalar_type()) {
    case at::kFloat8_e4m3fn:
    case at::kFloat8_e5m2: return tensor.to(at::kFloat);
    case at::kUInt16:
    case at::kUInt32: return tensor.to(at::kLong);
    case at::kUInt64: return tensor.view(at::kLong);
    default: return tensor;
  }
}

void StoreComputed(const at::Tensor& to, const at::Tensor& computed) {
  if (to.is_same(computed)) return;
  if (!at::isFloat8Type(to.scalar_type())) {
    (to.scalar_type() == at::kUInt64 ? to.view(at::kLong) : to).copy_(computed);
    return;
  }
  const auto [lowest, highest] = RangeOfTensor(to);
  to.copy_(computed.clamp(lowest, highest));
}

at::Tensor BitsOf(const at::Tensor& tensor) {
  switch (tensor.element_size()) {
    case 8: return tensor.view(at::kLong);
    case 4: return tensor.view(at::kInt);
    case 2: return tensor.view(at::kShort);
    default: return tensor.view(at::kChar);
  }
}

at::Tensor OnHost(const at::Tensor& tensor, at::ScalarType type) {
  Work().host_bytes += static_cast<uint64_t>(tensor.numel()) * c10::elementSize(type);
  return tensor.to(at::kCPU, type).contiguous();
}

at::Tensor FiniteDifference(const at::Tensor& a, const at::Tensor& b) {
  // A GPU converts a float32 operand while it subtracts.
  const bool promotes = a.scalar_type() == at::kFloat && b.scalar_type() == at::kDouble;
  return ((promotes ? a : a.to(at::kDouble)) - b.to(at::kDouble)).nan_to_num_(0, 0, 0);
}

Error FromException(const std::exception& exception) {
  const auto* torch_error = dynamic_cast<const c10::Error*>(&exception);
  std::string text = torch_error ? torch_error->what_without_backtrace() : exception.what();
  while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.pop_back();
  const size_t begin = text.find_first_not_of(" \n");
  if (begin != std::string::npos) text = text.substr(begin);
  // An interpreter's traceback ends with what was wrong.
  constexpr std::string_view kReason = "\nRuntimeError: ";
  if (const size_t reason = text.rfind(kReason);
      text.starts_with("The following operation failed") && reason != std::string::npos)
    text.erase(0, reason + kReason.size());
  const bool memory = dynamic_cast<const c10::OutOfMemoryError*>(&exception) != nullptr ||
                      dynamic_cast<const std::bad_alloc*>(&exception) != nullptr ||
                      text.find("can't allocate memory") != std::string::npos;
  // An assertion in a kernel of libtorch's is about what it was given: an index out of range.
  const bool device = text.find("device-side assert") == std::string::npos &&
                      (text.find("CUDA error") != std::string::npos ||
                       text.find("CUBLAS_STATUS") != std::string::npos ||
                       text.find("CUDNN_STATUS") != std::string::npos);
  const ErrorCode code = memory   ? ErrorCode::kExhausted
                         : device ? ErrorCode::kUnavailable
                                  : ErrorCode::kInvalidInput;
  return {code, std::move(text)};
}

size_t Values::size() const { return impl_ ? impl_->tensors.size() : 0; }

Values ViewOf(std::span<const TensorView> tensors, DeviceKind kind, int device_index) {
  c10::InferenceMode inference;
  const at::Device device = DeviceOf(kind, device_index);
  std::vector<at::Tensor> views;
  for (const TensorView& tensor : tensors) {
    const auto options = at::TensorOptions().dtype(ScalarTypeOf(tensor.dtype)).device(device);
    int64_t elements = 1;
    for (int64_t size : tensor.shape) elements *= size;
    if (tensor.absent || elements == 0) {
      views.push_back(at::empty(tensor.absent ? std::vector<int64_t>{0} : tensor.shape, options));
      continue;
    }
    at::OptionalIntArrayRef strides;
    if (!tensor.strides.empty()) strides = at::IntArrayRef(tensor.strides);
    views.push_back(at::for_blob(tensor.data, tensor.shape)
                        .strides(strides)
                        .options(options)
                        .target_device(device)
                        .make_tensor());
  }
  return MakeValues(std::move(views));
}

Values CloneOf(const Values& values, size_t index) {
  c10::InferenceMode inference;
  const at::Tensor& tensor = TensorOf(values, index);
  // A copy of bools would make every byte 0 or 1, which a kernel may not have done.
  if (tensor.scalar_type() == at::kBool)
    return MakeValues({tensor.view(at::kByte).clone().view(at::kBool)});
  return MakeValues({tensor.clone()});
}

void CopyInto(const Values& to, size_t to_index, const Values& from, size_t from_index) {
  c10::InferenceMode inference;
  TensorOf(to, to_index).copy_(TensorOf(from, from_index));
}

Values FilledLike(const Values& values, size_t index, double value) {
  c10::InferenceMode inference;
  Values filled = MakeValues({at::empty_like(TensorOf(values, index))});
  FillInPlace(filled, 0, value);
  return filled;
}

void FillInPlace(const Values& view, size_t index, double value) {
  const c10::InferenceMode inference;
  const at::Tensor& tensor = TensorOf(view, index);
  // The largest 64-bit integers round to a double beyond their range, which libtorch rejects.
  const auto [lowest, highest] = RangeOfTensor(tensor);
  tensor.fill_(std::clamp(value, lowest, highest));
}

Values ReshapedLike(const Values& source, size_t source_index, const Values& like, size_t index) {
  c10::InferenceMode inference;
  const at::Tensor& from = TensorOf(source, source_index);
  const at::Tensor& to = TensorOf(like, index);
  if (from.numel() != to.numel()) return {};
  return MakeValues({from.reshape(to.sizes()).to(to.scalar_type())});
}

bool AllFinite(const Values& values, size_t index) {
  c10::InferenceMode inference;
  const at::Tensor& tensor = TensorOf(values, index);
  if (!tensor.is_floating_point() || tensor.numel() == 0) return true;
  // Both extremes are NaN if any element is.
  const auto [least, most] = at::aminmax(Computable(tensor));
  return std::isfinite(least.item<double>()) && std::isfinite(most.item<double>());
}

double RmsOf(const Values& values, size_t index) {
  c10::InferenceMode inference;
  double squares = 0, count = 0;
  ForEachFiniteChunk(TensorOf(values, index), [&](const at::Tensor& chunk) {
    squares += chunk.dot(chunk).item<double>();
    count += static_cast<double>(chunk.numel());
  });
  return count == 0 ? 0 : std::sqrt(squares / count);
}

Summary SummaryOf(const Values& values, size_t index) {
  c10::InferenceMode inference;
  Summary summary{.least = INFINITY, .most = -INFINITY};
  double sum = 0, count = 0;
  ForEachFiniteChunk(TensorOf(values, index), [&](const at::Tensor& chunk) {
    sum += chunk.sum().item<double>();
    count += static_cast<double>(chunk.numel());
    summary.least = std::min(summary.least, chunk.min().item<double>());
    summary.most = std::max(summary.most, chunk.max().item<double>());
  });
  if (count == 0) return {};
  summary.mean = sum / count;
  return summary;
}

Values RepeatedWord(const Values& like, size_t index, uint32_t word) {
  const c10::InferenceMode inference;
  const at::Tensor& tensor = TensorOf(like, index);
  const at::Tensor words =
      at::full({2}, static_cast<int32_t>(word), tensor.options().dtype(at::kInt));
  return MakeValues({words.view(tensor.scalar_type())});
}

Result<std::optional<uint64_t>> FirstWrittenGapByte(const Values& bytes,
                                                    std::span<const uint64_t> gaps, uint32_t word) {
  std::vector<int64_t> offsets;
  for (size_t i = 0; i + 1 < gaps.size(); i += 2)
    for (uint64_t at = gaps[i]; at < gaps[i + 1]; ++at) offsets.push_back(static_cast<int64_t>(at));
  try {
    const c10::InferenceMode inference;
    const at::Tensor& tensor = TensorOf(bytes, 0);
    const at::Tensor index = at::from_blob(offsets.data(), {std::ssize(offsets)}, at::kLong);
    const at::Tensor held = OnHost(tensor.index_select(0, index.to(tensor.device())), at::kByte);
    const uint8_t* byte = held.const_data_ptr<uint8_t>();
    for (const int64_t offset : offsets)
      if (*byte++ != static_cast<uint8_t>(word >> (8 * (offset % 4))))
        return static_cast<uint64_t>(offset);
    return std::nullopt;
  } catch (const std::exception& exception) {
    return tl::unexpected(FromException(exception));
  }
}

Result<bool> ChangesTwice(const Values& before, const Values& between, const Values& after) {
  try {
    const c10::InferenceMode inference;
    const at::Tensor& middle = TensorOf(between, 0);
    return middle.ne(TensorOf(before, 0))
        .logical_and_(middle.ne(TensorOf(after, 0)))
        .any()
        .item<bool>();
  } catch (const std::exception& exception) {
    return tl::unexpected(FromException(exception));
  }
}

Result<bool> ReplaceUnchanged(const Values& got, size_t index, const Values& before,
                              const Values& expected) {
  try {
    const c10::InferenceMode inference;
    at::Tensor bits = BitsOf(TensorOf(got, index));
    const at::Tensor unchanged = bits.eq(BitsOf(TensorOf(before, 0)));
    const at::Tensor wanted = TensorOf(expected, index).to(TensorOf(got, index).scalar_type());
    at::where_out(bits, unchanged, BitsOf(wanted.contiguous()), bits);
    return !unchanged.all().item<bool>();
  } catch (const std::exception& exception) {
    return tl::unexpected(FromException(exception));
  }
}

Values Selected(const Values& values, size_t index) {
  return MakeValues({TensorOf(values, index)});
}

}  // namespace warpsmith
