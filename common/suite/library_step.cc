#include "common/suite/library_step.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <tuple>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

using Shape = std::vector<int64_t>;

// Transposed ones have the last, too.
constexpr std::array<std::string_view, 5> kSettings = {"stride", "padding", "dilation", "groups",
                                                       "output_padding"};
constexpr std::array<std::string_view, 3> kAttentionSettings = {"is_causal", "enable_gqa", "scale"};

constexpr int64_t kMaxSetting = 65535;  // what is reckoned with it does not overflow

std::string Text(const Shape& shape) { return fmt::format("[{}]", fmt::join(shape, ", ")); }

Status Misfit(const BufferSpec& buffer, std::string_view fits) {
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("`{}` has shape {}; expected {}", buffer.name, Text(buffer.shape), fits));
}

Status Has(const BufferSpec& buffer, const Shape& shape) {
  return buffer.shape == shape ? Status{} : Misfit(buffer, Text(shape));
}

Status HasRank(const BufferSpec& buffer, size_t rank, std::string_view meaning) {
  return buffer.shape.size() == rank ? Status{} : Misfit(buffer, meaning);
}

// What is added to a product: as PyTorch stretches it.
Status Stretches(const BufferSpec& buffer, const Shape& shape) {
  const size_t rank = buffer.shape.size();
  bool fits = rank <= shape.size();
  for (size_t i = 0; fits && i < rank; ++i)
    fits = buffer.shape[i] == 1 || buffer.shape[i] == shape[shape.size() - rank + i];
  return fits ? Status{} : Misfit(buffer, Text(shape) + " or its last dimensions");
}

// The last two dimensions of `a` by those of `b`, before them one batch.
Status CheckProduct(const BufferSpec& a, const BufferSpec& b, const BufferSpec& out, size_t rank) {
  const std::string_view meaning = rank == 2 ? "[rows, columns]" : "[batch, rows, columns]";
  RETURN_IF_ERROR(HasRank(a, rank, meaning));
  RETURN_IF_ERROR(HasRank(b, rank, meaning));
  Shape wanted = a.shape;
  wanted[rank - 2] = a.shape[rank - 1];
  wanted[rank - 1] = b.shape[rank - 1];
  RETURN_IF_ERROR(Has(b, wanted));
  wanted[rank - 2] = a.shape[rank - 2];
  return Has(out, wanted);
}

Status CheckLinear(std::span<const BufferSpec* const> buffers) {
  const BufferSpec &input = *buffers[0], &weight = *buffers[1], &out = *buffers.back();
  if (input.shape.empty()) return Misfit(input, "[..., in]");
  RETURN_IF_ERROR(HasRank(weight, 2, "[out, in]"));
  RETURN_IF_ERROR(Has(weight, {weight.shape[0], input.shape.back()}));
  if (buffers.size() == 4) RETURN_IF_ERROR(Has(*buffers[2], {weight.shape[0]}));
  Shape wanted = input.shape;
  wanted.back() = weight.shape[0];
  return Has(out, wanted);
}

Status CheckConvolution(LibraryOp op, const Convolution& by,
                        std::span<const BufferSpec* const> buffers) {
  const BufferSpec &input = *buffers[0], &weight = *buffers[1], &out = *buffers.back();
  const size_t spatial = SpatialDimensions(op);
  const bool transposed = IsTransposed(op);
  RETURN_IF_ERROR(HasRank(input, spatial + 2, fmt::format("[batch, channels, {} sizes]", spatial)));
  RETURN_IF_ERROR(HasRank(
      weight, spatial + 2,
      fmt::format("[{}, {} sizes]",
                  transposed ? "channels, out / groups" : "out, channels / groups", spatial)));
  const int64_t channels = input.shape[1];
  if (channels % by.groups != 0 || (!transposed && weight.shape[0] % by.groups != 0))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("groups is {}, which divides the channels of `{}` and `{}` unevenly",
                            by.groups, input.name, weight.name));
  Shape wanted = weight.shape;
  wanted[transposed ? 0 : 1] = transposed ? channels : channels / by.groups;
  RETURN_IF_ERROR(Has(weight, wanted));
  const int64_t made = transposed ? weight.shape[1] * by.groups : weight.shape[0];
  if (buffers.size() == 4) RETURN_IF_ERROR(Has(*buffers[2], {made}));
  wanted = {input.shape[0], made};
  for (size_t i = 0; i < spatial; ++i) {
    const int64_t size = input.shape[2 + i], reach = by.dilation[i] * (weight.shape[2 + i] - 1);
    const int64_t room = size + 2 * by.padding[i] - reach - 1;
    if (weight.shape[2 + i] < 1 || size < 1 || (!transposed && room < 0))
      return Fail(
          ErrorCode::kInvalidInput,
          fmt::format("`{}` is larger than `{}` with this padding", weight.name, input.name));
    // Beyond that PyTorch leaves cuDNN, and does each element of the batch by itself.
    if (transposed && by.output_padding[i] >= by.stride[i])
      return Fail(ErrorCode::kInvalidInput, "output_padding must be smaller than stride");
    wanted.push_back(transposed ? (size - 1) * by.stride[i] - 2 * by.padding[i] + reach +
                                      by.output_padding[i] + 1
                                : room / by.stride[i] + 1);
    if (wanted.back() < 1)
      return Fail(ErrorCode::kInvalidInput, "the output is empty after the padding is removed");
  }
  return Has(out, wanted);
}

Status CheckAttention(const Attention& settings, std::span<const BufferSpec* const> buffers) {
  const BufferSpec &query = *buffers[0], &key = *buffers[1], &value = *buffers[2];
  const size_t rank = query.shape.size();
  if (rank < 2 || rank > 4)
    return Misfit(query, "[batch, heads, rows, width] or its last dimensions");
  RETURN_IF_ERROR(HasRank(key, rank, "the rank of the query"));
  RETURN_IF_ERROR(HasRank(value, rank, "the rank of the query"));
  Shape wanted = query.shape;
  wanted[rank - 2] = key.shape[rank - 2];
  if (settings.enable_gqa && rank > 2) {
    const int64_t heads = wanted[rank - 3] = key.shape[rank - 3];
    if (heads == 0 || query.shape[rank - 3] % heads != 0)
      return Misfit(key, "a number of heads that divides the query's");
  }
  RETURN_IF_ERROR(Has(key, wanted));
  wanted.back() = value.shape.back();
  RETURN_IF_ERROR(Has(value, wanted));
  wanted = query.shape;
  if (buffers.size() == 5) {
    if (settings.is_causal)
      return Fail(ErrorCode::kInvalidInput, "is_causal excludes a mask; remove one of them");
    wanted.back() = key.shape[rank - 2];
    RETURN_IF_ERROR(Stretches(*buffers[3], wanted));
  }
  wanted.back() = value.shape.back();
  return Has(*buffers.back(), wanted);
}

}  // namespace

std::string LibraryOpNames() {
  const auto& words = EnumWords<LibraryOp>::kWords;
  return fmt::format("{}", fmt::join(words.begin() + 1, words.end(), ", "));
}

std::vector<LibraryOp> LibraryOps(const Plan& plan) {
  std::vector<LibraryOp> ops;
  for (const LaunchSpec& step : plan.launches)
    if (step.op != LibraryOp::kNone && std::ranges::find(ops, step.op) == ops.end())
      ops.push_back(step.op);
  return ops;
}

std::span<const std::string_view> SettingsOf(LibraryOp op) {
  if (op == LibraryOp::kScaledDotProductAttention) return kAttentionSettings;
  if (SpatialDimensions(op) == 0) return {};
  return std::span(kSettings).first(IsTransposed(op) ? 5 : 4);
}

OperandCount OperandsOf(LibraryOp op) {
  switch (op) {
    case LibraryOp::kMm:
    case LibraryOp::kBmm: return {2, 2};
    case LibraryOp::kAddmm:
    case LibraryOp::kBaddbmm: return {3, 3};
    case LibraryOp::kScaledDotProductAttention: return {3, 4};  // A mask may follow.
    default: return {2, 3};                                     // a bias may follow
  }
}

Result<Convolution> ConvolutionOf(const LaunchSpec& step, const Names& names) {
  Convolution made;
  const size_t dimensions = SpatialDimensions(step.op);
  std::vector<int64_t> groups;
  const std::tuple<const char*, int64_t, std::vector<int64_t>*> settings[] = {
      {"stride", 1, &made.stride},
      {"padding", 0, &made.padding},
      {"dilation", 1, &made.dilation},
      {"output_padding", 0, &made.output_padding},
      {"groups", 1, &groups}};
  for (const auto& [name, least, numbers] : settings) {
    const size_t count = numbers == &groups ? 1 : dimensions;
    numbers->assign(count, least);
    const auto written = step.settings.find(name);
    if (written == step.settings.end()) continue;
    const std::vector<std::string>& texts = written->second;
    if (texts.size() != 1 && texts.size() != count)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{}: {} numbers; write one, or {}", name, texts.size(), count));
    for (size_t i = 0; i < count; ++i) {
      const auto value = EvaluateExpression(texts[texts.size() == 1 ? 0 : i], names);
      if (!value) return Wrap(value.error(), name);
      if (*value < least || *value > kMaxSetting)
        return Fail(ErrorCode::kInvalidInput,
                    fmt::format("{} is {}; it may be {} to {}", name, *value, least, kMaxSetting));
      (*numbers)[i] = *value;
    }
  }
  made.groups = groups[0];
  return made;
}

Result<Attention> AttentionOf(const LaunchSpec& step, const Names& names, const BufferSpec& query) {
  const int64_t width = query.shape.empty() ? 1 : std::max<int64_t>(query.shape.back(), 1);
  Attention made{.scale = 1 / std::sqrt(static_cast<double>(width))};
  for (const auto& [name, texts] : step.settings) {
    if (texts.size() != 1) return Fail(ErrorCode::kInvalidInput, name + ": write one number");
    if (name == "scale") {
      const auto scale = ParseWhole<double>(texts[0]);
      if (!scale || !std::isfinite(*scale))
        return Fail(ErrorCode::kInvalidInput, "scale: write a number, such as 0.125");
      made.scale = *scale;
      continue;
    }
    const auto value = EvaluateExpression(texts[0], names);
    if (!value) return Wrap(value.error(), name);
    (name == "is_causal" ? made.is_causal : made.enable_gqa) = *value != 0;
  }
  return made;
}

Status CheckLibraryStep(const ResolvedLaunch& step, std::span<const BufferSpec* const> buffers) {
  const LibraryOp op = step.op;
  const BufferSpec& first = *buffers[0];
  if (IsFloat8(first.dtype))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("`{}` has dtype {}; library steps take no fp8, so convert it in a kernel",
                    first.name, ToString(first.dtype)));
  if (!IsFloating(first.dtype))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("`{}` has dtype {}; library steps need a floating-point dtype",
                            first.name, ToString(first.dtype)));
  const auto is_boolean_mask = [&](const BufferSpec* const& buffer) {
    return buffers.size() == 5 && &buffer == &buffers[3] && buffer->dtype == Dtype::kBool;
  };
  for (const BufferSpec* const& buffer : buffers)
    if (buffer->dtype != first.dtype && !is_boolean_mask(buffer))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("`{}` has dtype {}; expected {}, as in `{}`", buffer->name,
                              ToString(buffer->dtype), ToString(first.dtype), first.name));
  switch (op) {
    case LibraryOp::kMm: return CheckProduct(*buffers[0], *buffers[1], *buffers[2], 2);
    case LibraryOp::kBmm: return CheckProduct(*buffers[0], *buffers[1], *buffers[2], 3);
    case LibraryOp::kAddmm:
    case LibraryOp::kBaddbmm:
      RETURN_IF_ERROR(
          CheckProduct(*buffers[1], *buffers[2], *buffers[3], op == LibraryOp::kAddmm ? 2 : 3));
      return Stretches(first, buffers[3]->shape);
    case LibraryOp::kLinear: return CheckLinear(buffers);
    case LibraryOp::kScaledDotProductAttention: return CheckAttention(step.attention, buffers);
    default: return CheckConvolution(op, step.convolution, buffers);
  }
}

}  // namespace warpsmith
