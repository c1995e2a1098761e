#include "common/suite/resolve.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "common/base/parse.h"
#include "common/model/tensors/precision.h"
#include "common/suite/expression.h"
#include "common/suite/input_layout.h"
#include "common/suite/launch_shape.h"
#include "common/suite/library_step.h"
#include "common/suite/scalar_bits.h"
#include "common/suite/task_shapes.h"

namespace warpsmith {
namespace {

bool IsWhole(ParameterType type) {
  return type >= ParameterType::kInt8 && type <= ParameterType::kUint64;
}

// Whether a kernel that takes a pointer to `pointee` can mean a buffer of this dtype: its own type,
// bytes, bits as a whole number of the same size, or several short elements at once. What is no
// number (void, float4) says nothing.
bool CanPointAt(ParameterType pointee, Dtype dtype) {
  if (pointee == ParameterType::kUnsupported || pointee == ParameterTypeOf(dtype)) return true;
  const size_t size = SizeOf(pointee), element = SizeOf(dtype);
  if (!IsWhole(pointee)) return pointee == ParameterType::kBool && element == 1;
  return size == 1 || size == element || (size > element && element <= 2);
}

// Works on one plan; the first problem ends it.
class Resolver {
 public:
  Resolver(const Plan& plan, const std::vector<KernelInfo>& kernels, const Task& task,
           const Dims& dims, const DeviceFacts& device)
      : plan_(plan), kernels_(kernels), task_(task), dims_(dims), device_(device) {}

  std::variant<ResolvedPlan, Outcome> Run() {
    if (!(Buffers() && ScopeNames() && Temps() && Zeros())) return *outcome_;
    resolved_.precision = CandidatePrecision(task_);
    for (size_t i = 0; i < plan_.launches.size(); ++i) {
      const LaunchSpec& spec = plan_.launches[i];
      if (!(spec.op == LibraryOp::kNone ? Launch(spec, i) : LibraryStep(spec, i))) return *outcome_;
    }
    return std::move(resolved_);
  }

 private:
  bool Reject(std::string why) {
    outcome_ = Rejected{where_ + std::move(why)};
    return false;
  }
  bool Exceeds(std::string limit) {
    outcome_ = ResourceError{where_ + std::move(limit)};
    return false;
  }
  bool NotThisTask(const Error& error) {
    outcome_ = Infrastructure{InfrastructureKind::kInternal, error.message};
    return false;
  }

  bool Buffers() {
    auto buffers = TaskBuffers(task_, dims_);
    if (!buffers) return NotThisTask(buffers.error());
    resolved_.buffers = std::move(*buffers);
    for (const auto& buffer : resolved_.buffers)
      task_bytes_ += static_cast<int64_t>(DataBytesOf(buffer));
    return true;
  }

  bool ScopeNames() {
    scope_ = dims_;
    for (const auto& scalar : task_.scalars) {
      if (IsFloating(scalar.dtype)) continue;
      const auto value = IntegerScalarValue(scalar, dims_);
      if (!value) return NotThisTask(value.error());
      scope_[scalar.name] = *value;
    }
    for (const auto& buffer : resolved_.buffers)
      for (size_t d = 0; d < buffer.strides.size(); ++d)
        scope_[StrideName(buffer.name, d)] = buffer.strides[d];
    scope_["sm_count"] = device_.sm_count;
    scope_["warp_size"] = device_.warp_size;
    scope_["max_shared"] = device_.max_shared_bytes;
    for (const auto& [name, text] : plan_.let) {
      where_ = fmt::format("let {}: ", name);
      if (scope_.contains(name) || FindBuffer(name) >= 0 || FindScalar(name))
        return Reject("the name is taken already; choose another");
      const auto value = EvaluateExpression(text, scope_);
      if (!value) return Reject(value.error().message);
      scope_[name] = *value;
    }
    return true;
  }

  bool Temps() {
    const int64_t limit = TempLimitOn(device_, task_, task_bytes_);
    resolved_.temp_limit_bytes = limit;
    int64_t total = 0;
    for (const auto& temp : plan_.temps) {
      where_ = fmt::format("temp {}: ", temp.name);
      if (scope_.contains(temp.name) || FindBuffer(temp.name) >= 0 || FindScalar(temp.name))
        return Reject("the name is taken already; choose another");
      auto buffer = SizedBuffer(temp.name, BufferRole::kTemp, temp.dtype, temp.shape, scope_);
      if (!buffer) return Reject("shape: " + buffer.error().message);
      total += static_cast<int64_t>(BytesOf(*buffer));  // 32 temps of at most 2^40: no overflow
      if (total > limit)
        return Exceeds(
            fmt::format("shape: temps take {} bytes; this task allows {}", total, limit));
      resolved_.buffers.push_back(std::move(*buffer));
    }
    return true;
  }

  bool Zeros() {
    for (const auto& name : plan_.zero) {
      where_ = fmt::format("zero {}: ", name);
      const int index = FindBuffer(name);
      if (index < 0) return Reject("there is no such output or temp");
      auto& buffer = resolved_.buffers[index];
      if (buffer.role == BufferRole::kInput) return Reject("an input cannot be zero-filled");
      buffer.zero = true;
    }
    return true;
  }

  bool Launch(const LaunchSpec& spec, size_t index) {
    const std::string launch = fmt::format("launch {} ({}): ", index + 1, spec.kernel);
    const auto field = [&](const char* name) { where_ = launch + name + ": "; };
    ResolvedLaunch out;

    field("kernel");
    const auto kernel = std::find_if(kernels_.begin(), kernels_.end(),
                                     [&](const auto& k) { return k.name == spec.kernel; });
    if (kernel == kernels_.end()) return Reject("the source defines no such kernel");
    out.kernel = static_cast<int>(kernel - kernels_.begin());

    field("args");
    if (!Arguments(spec, *kernel, &out)) return false;
    LaunchShape shape;
    field("grid");
    if (!Sizes(spec.grid, &shape.grid)) return false;
    field("block");
    if (!Sizes(spec.block, &shape.block)) return false;
    if (IsEmptyGrid(shape)) return true;
    field("cluster");
    if (!Sizes(spec.cluster, &shape.cluster)) return false;
    field("shared");
    const auto shared = EvaluateExpression(spec.shared, scope_);
    if (!shared) return Reject(shared.error().message);
    shape.shared_bytes = *shared;

    outcome_ = SetLaunchShape(launch, shape, *kernel, device_, out);
    if (outcome_) return false;
    resolved_.launches.push_back(std::move(out));
    return true;
  }

  bool LibraryStep(const LaunchSpec& spec, size_t index) {
    where_ = fmt::format("launch {} ({}): ", index + 1, ToString(spec.op));
    if (task_.ops == LibraryUse::kNone)
      return Reject("this task allows no library steps (`ops: none`); write a kernel");
    const auto [least, most] = OperandsOf(spec.op);
    const bool attends = spec.op == LibraryOp::kScaledDotProductAttention;
    if (attends && task_.ops == LibraryUse::kLibraries)
      return Reject(
          "this task allows only matrix products and convolutions as library steps (`ops: "
          "libraries`); write a kernel");
    if (spec.args.size() < least || spec.args.size() > most)
      return Reject(fmt::format("args: {} operands; it takes {}", spec.args.size(),
                                least == most ? fmt::format("{}", least)
                                              : fmt::format("{}, or {} with a {}", least, most,
                                                            attends ? "mask" : "bias")));
    ResolvedLaunch out{.op = spec.op};
    std::vector<const BufferSpec*> buffers;
    std::vector<std::string> names = spec.args;
    names.push_back(spec.out);
    for (size_t i = 0; i < names.size(); ++i) {
      const std::string& name = names[i];
      const int buffer = FindBuffer(name);
      if (buffer < 0)
        return Reject(fmt::format("`{}` is not a buffer; write one of {}", name, BufferNames()));
      if (resolved_.buffers[buffer].absent) {
        if (i >= least && i < spec.args.size()) continue;  // The step runs without its bias.
        return Reject(
            fmt::format("this case omits the optional input `{}`; only the bias of "
                        "linear or of a convolution may be optional",
                        name));
      }
      buffers.push_back(&resolved_.buffers[buffer]);
      out.arguments.push_back({.buffer = buffer});
    }
    if (buffers.back()->role == BufferRole::kInput)
      return Reject(fmt::format("out: `{}` is an input; write an output or a temp", spec.out));
    if (std::ranges::count(buffers, buffers.back()) > 1)
      return Reject(
          fmt::format("out: `{}` is also an operand of this step; write another temp", spec.out));
    auto convolution = ConvolutionOf(spec, scope_);
    if (!convolution) return Reject(convolution.error().message);
    out.convolution = std::move(*convolution);
    if (attends) {
      const auto attention = AttentionOf(spec, scope_, *buffers[0]);
      if (!attention) return Reject(attention.error().message);
      out.attention = *attention;
    }
    if (ElementsOf(*buffers.back()) == 0) return true;  // nothing to write
    if (const auto fits = CheckLibraryStep(out, buffers); !fits)
      return Reject(fits.error().message);
    resolved_.launches.push_back(std::move(out));
    return true;
  }

  // Up to three sizes, none negative; those not written are 1.
  bool Sizes(const std::vector<std::string>& texts, LaunchShape::Size3* sizes) {
    *sizes = {1, 1, 1};
    if (texts.size() > 3) return Reject(fmt::format("{} sizes; at most 3", texts.size()));
    for (size_t i = 0; i < texts.size(); ++i) {
      const auto value = EvaluateExpression(texts[i], scope_);
      if (!value) return Reject(value.error().message);
      if (*value < 0) return Reject(fmt::format("{} is {}, below zero", "xyz"[i], *value));
      (*sizes)[i] = *value;
    }
    return true;
  }

  bool Arguments(const LaunchSpec& spec, const KernelInfo& kernel, ResolvedLaunch* out) {
    if (spec.args.size() != kernel.parameters.size())
      return Reject(fmt::format("{} arguments; the kernel takes {}", spec.args.size(),
                                kernel.parameters.size()));
    for (size_t i = 0; i < spec.args.size(); ++i) {
      ResolvedArgument argument{.type = kernel.parameters[i]};
      auto problem = Argument(spec.args[i], &argument);
      if (!problem && argument.buffer >= 0 && i < kernel.pointees.size())
        problem = Pointee(resolved_.buffers[argument.buffer], kernel.pointees[i]);
      if (problem)
        return Reject(fmt::format("argument {} (`{}`): {}", i + 1, spec.args[i], *problem));
      // The runner passes the zero bits of the argument, which are a null pointer.
      if (argument.buffer >= 0 && resolved_.buffers[argument.buffer].absent) argument.buffer = -1;
      out->arguments.push_back(argument);
    }
    return true;
  }

  std::optional<std::string> Argument(const std::string& text, ResolvedArgument* argument) {
    const ParameterType type = argument->type;
    if (type == ParameterType::kUnsupported || type == ParameterType::kAggregate)
      return "the kernel's parameter has an unsupported type; use pointers and scalars";
    const int buffer = FindBuffer(text);
    if (buffer >= 0 && type != ParameterType::kPointer)
      return fmt::format("is a buffer, but the kernel takes a scalar of type {} here",
                         ToString(type));
    if (buffer >= 0) {
      argument->buffer = buffer;
      return std::nullopt;
    }
    if (type == ParameterType::kPointer)
      return fmt::format("the kernel takes a pointer here; write one of {}", BufferNames());
    const auto bits = ScalarArgument(text, type);
    if (!bits) return bits.error().message;
    argument->bits = *bits;
    return std::nullopt;
  }

  static std::optional<std::string> Pointee(const BufferSpec& buffer, ParameterType pointee) {
    // A temp is its author's own memory.
    if (buffer.role == BufferRole::kTemp || CanPointAt(pointee, buffer.dtype)) return std::nullopt;
    return fmt::format("holds {}, but the kernel takes a pointer to {} here; take a pointer to {}",
                       ToString(buffer.dtype), ToString(pointee), ToString(buffer.dtype));
  }

  Result<ScalarBits> ScalarArgument(const std::string& text, ParameterType type) {
    const ScalarSpec* scalar = FindScalar(text);
    if (scalar && IsFloating(scalar->dtype)) {
      ASSIGN_OR_RETURN(const double value, ScalarValue(*scalar, dims_));
      return RealBits(value, type);
    }
    if (const auto real = RealLiteral(text)) return RealBits(*real, type);
    ASSIGN_OR_RETURN(const int64_t value, EvaluateExpression(text, scope_));
    return IntegerBits(value, type);
  }

  // Of an input and the output that updates it, the output, which stands behind.
  int FindBuffer(const std::string& name) const {
    for (size_t i = resolved_.buffers.size(); i-- > 0;)
      if (resolved_.buffers[i].name == name) return static_cast<int>(i);
    return -1;
  }

  const ScalarSpec* FindScalar(const std::string& name) const {
    for (const auto& scalar : task_.scalars)
      if (scalar.name == name) return &scalar;
    return nullptr;
  }

  std::string BufferNames() const {
    std::vector<std::string> names;
    for (const auto& buffer : resolved_.buffers)
      if (&buffer == &resolved_.buffers[FindBuffer(buffer.name)]) names.push_back(buffer.name);
    return fmt::format("{}", fmt::join(names, ", "));
  }

  const Plan& plan_;
  const std::vector<KernelInfo>& kernels_;
  const Task& task_;
  const Dims& dims_;
  const DeviceFacts& device_;
  ResolvedPlan resolved_;
  Names scope_;
  int64_t task_bytes_ = 0;
  std::string where_;
  std::optional<Outcome> outcome_;
};

}  // namespace

std::variant<ResolvedPlan, Outcome> ResolvePlan(const Plan& plan,
                                                const std::vector<KernelInfo>& kernels,
                                                const Task& task, const Dims& dims,
                                                const DeviceFacts& device) {
  return Resolver(plan, kernels, task, dims, device).Run();
}

std::optional<int> ComputeCapability(std::string_view architecture) {
  if (!architecture.starts_with("sm_")) return std::nullopt;
  architecture.remove_prefix(3);
  if (architecture.ends_with('a') || architecture.ends_with('f')) architecture.remove_suffix(1);
  return ParseWhole<int>(architecture);
}

}  // namespace warpsmith
