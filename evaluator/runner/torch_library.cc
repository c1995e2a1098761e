#include <ATen/ATen.h>
#include <ATen/DeviceAccelerator.h>
#include <ATen/Parallel.h>
#include <ATen/ScalarOps.h>
#include <ATen/core/dispatch/Dispatcher.h>
#include <ATen/native/ConvUtils.h>
#include <c10/core/InferenceMode.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "common/suite/aten_operators.h"
#include "common/suite/cudnn_step.h"
#include "common/suite/resolve.h"
#include "devices/device/library.h"
#include "evaluator/runner/cudnn_convolution.h"

namespace warpsmith {
namespace {

constexpr uintptr_t kAlignment = 256;

at::ScalarType TypeOf(Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat64: return at::kDouble;
    case Dtype::kFloat16: return at::kHalf;
    case Dtype::kBFloat16: return at::kBFloat16;
    case Dtype::kFloat32: return at::kFloat;
    case Dtype::kFloat8E4m3fn: return at::kFloat8_e4m3fn;
    case Dtype::kFloat8E5m2: return at::kFloat8_e5m2;
    case Dtype::kInt64: return at::kLong;
    case Dtype::kInt32: return at::kInt;
    case Dtype::kInt16: return at::kShort;
    case Dtype::kInt8: return at::kChar;
    case Dtype::kUint64: return at::kUInt64;
    case Dtype::kUint32: return at::kUInt32;
    case Dtype::kUint16: return at::kUInt16;
    case Dtype::kUint8: return at::kByte;
    case Dtype::kBool: return at::kBool;
  }
  TORCH_CHECK(false, "a tensor has an unknown dtype");
}

// One that cuDNN writes where it belongs. False: PyTorch would take another routine.
bool ConvolveInPlace(const Convolution& by, at::Tensor input, at::Tensor weight,
                     const std::optional<at::Tensor>& bias, at::Tensor out) {
  std::vector<int64_t> stride = by.stride, padding = by.padding, dilation = by.dilation;
  if (stride.size() == 1) {  // as PyTorch does: in two dimensions, the first of which is 1
    for (at::Tensor* tensor : {&input, &weight, &out}) *tensor = tensor->unsqueeze(2);
    stride.insert(stride.begin(), 1);
    padding.insert(padding.begin(), 0);
    dilation.insert(dilation.begin(), 1);
  }
  // cuDNN writes the layout that PyTorch would give the result.
  if (!out.is_contiguous(at::native::cudnn_conv_suggest_memory_format(input, weight))) return false;
  const std::vector<int64_t> none(stride.size(), 0);
  if (at::native::select_conv_backend(
          input, weight, bias, c10::fromIntArrayRefSlow(stride), c10::fromIntArrayRefSlow(padding),
          c10::fromIntArrayRefSlow(dilation), false, c10::fromIntArrayRefSlow(none), by.groups,
          std::nullopt) != at::native::ConvBackend::Cudnn)
    return false;
  const at::Context& context = at::globalContext();
  at::cudnn_convolution_out(out, input, weight, padding, stride, dilation, by.groups,
                            context.benchmarkCuDNN(), context.deterministicCuDNN(),
                            context.allowTF32CuDNN());
  if (!bias) return true;
  std::vector<int64_t> channels(static_cast<size_t>(out.dim()), 1);
  channels[1] = -1;
  out.add_(bias->view(channels));
  return true;
}

// What a routine returns is copied to its place.
void Convolve(const ResolvedLaunch& step, const at::Tensor& input, const at::Tensor& weight,
              const std::optional<at::Tensor>& bias, at::Tensor& out) {
  const Convolution& by = step.convolution;
  const bool transposed = IsTransposed(step.op);
  const bool dense = input.is_contiguous() && weight.is_contiguous();
  if (input.is_cuda() && dense && !transposed && ConvolveInPlace(by, input, weight, bias, out))
    return;
  out.copy_(at::convolution(input, weight, bias, by.stride, by.padding, by.dilation, transposed,
                            by.output_padding, by.groups));
}

// Neither PyTorch's allocator for CPUs nor the GPU's libraries have a type for it.
bool LackedMemory(const std::string& why) {
  constexpr std::array kWords = {"out of memory", "can't allocate memory", "bad_alloc",
                                 "ALLOC_FAILED", "ALLOCATION_FAILED"};
  return std::ranges::any_of(
      kWords, [&](const char* words) { return why.find(words) != std::string::npos; });
}

void Linear(const at::Tensor& input, const at::Tensor& weight,
            const std::optional<at::Tensor>& bias, const at::Tensor& out) {
  at::Tensor rows = out.flatten(0, -2);
  if (bias)
    at::addmm_out(rows, *bias, input.flatten(0, -2), weight.t());
  else
    at::mm_out(rows, input.flatten(0, -2), weight.t());
}

// PyTorch's fused kernels take only tensors with four dimensions.
void Attend(const Attention& settings, std::vector<at::Tensor> tensors) {
  for (at::Tensor& tensor : tensors)
    while (tensor.dim() < 4) tensor = tensor.unsqueeze(0);
  const auto mask = tensors.size() > 4 ? std::optional(tensors[3]) : std::nullopt;
  tensors.back().copy_(at::scaled_dot_product_attention(tensors[0], tensors[1], tensors[2], mask, 0,
                                                        settings.is_causal, settings.scale,
                                                        settings.enable_gqa));
}

// `tensors`: the operands, then what is written.
void Compute(const ResolvedLaunch& step, std::vector<at::Tensor>& tensors) {
  at::Tensor& out = tensors.back();
  const at::Tensor &first = tensors[0], &second = tensors[1];
  const std::optional<at::Tensor> third =
      tensors.size() > 3 ? std::optional(tensors[2]) : std::nullopt;
  switch (step.op) {
    case LibraryOp::kMm: at::mm_out(out, first, second); return;
    case LibraryOp::kBmm: at::bmm_out(out, first, second); return;
    case LibraryOp::kAddmm: at::addmm_out(out, first, second, *third); return;
    case LibraryOp::kBaddbmm: at::baddbmm_out(out, first, second, *third); return;
    case LibraryOp::kLinear: Linear(first, second, third, out); return;
    case LibraryOp::kScaledDotProductAttention: Attend(step.attention, tensors); return;
    default: Convolve(step, first, second, third, out);
  }
}

// These tensors stand for the views of a CudnnStep.
struct CudnnTensors {
  at::Tensor input, weight;
  std::optional<at::Tensor> bias, z;
  at::Tensor out;
};

void ConvolveInCudnn(const CudnnStep& step, const MathMode& math, const CudnnTensors& tensors) {
  const at::Tensor& out = tensors.out;
  // Without a bias, cuDNN finds z in the result. The copy of a misaligned result lacks it so far.
  if (tensors.z && !tensors.bias && tensors.z->data_ptr() != out.data_ptr()) out.copy_(*tensors.z);
  at::Tensor workspace;
  const auto allocate = [&](size_t bytes) {
    workspace = at::empty({static_cast<int64_t>(bytes)}, out.options().dtype(at::kByte));
    return workspace.data_ptr();
  };
  CallCudnn(step, {.input = tensors.input.data_ptr(),
                   .weight = tensors.weight.data_ptr(),
                   .bias = tensors.bias ? tensors.bias->data_ptr() : nullptr,
                   .z = tensors.z ? tensors.z->data_ptr() : nullptr,
                   .result = out.data_ptr(),
                   .tf32 = at::globalContext().allowTF32CuDNN(),
                   .half_accumulation = math.half_accumulation,
                   .deterministic = at::globalContext().deterministicCuDNN(),
                   .workspace = allocate});
}

void ConvolveLikeCudnn(const CudnnStep& step, const CudnnTensors& tensors) {
  const Convolution& by = step.by;
  std::vector<int64_t> spatial(by.stride.size()), per_channel(by.stride.size() + 1, 1);
  std::iota(spatial.begin(), spatial.end(), 2);
  per_channel[0] = -1;
  const at::Tensor weight = step.flips ? tensors.weight.flip(spatial) : tensors.weight;
  const at::Tensor sum =
      at::convolution(tensors.input, weight, std::nullopt, by.stride, by.padding, by.dilation,
                      step.transposed, by.output_padding, by.groups);
  if (step.alpha != 1) sum.mul_(step.alpha);
  if (tensors.z) sum.add_(*tensors.z, step.beta);
  if (tensors.bias) sum.add_(tensors.bias->view(per_channel));
  tensors.out.copy_(step.relu ? sum.relu_() : sum);
}

// Gives PyTorch the settings of the next step.
void SetMathMode(const MathMode& math, Precision precision, bool on_gpu) {
  at::Context& context = at::globalContext();
  const auto uses_tf32 = [&](bool inherited) {
    return math.tf32 == Tf32Request::kInherited ? inherited : math.tf32 == Tf32Request::kAllowed;
  };
  context.setAllowTF32CuDNN(uses_tf32(precision != Precision::kFull));
  context.setAllowTF32CuBLAS(uses_tf32(precision == Precision::kTf32));
  context.setAllowFP16AccumulationCuBLAS(math.half_accumulation);
  context.setAllowFP16ReductionCuBLAS(!math.full_reduction);
  context.setAllowBF16ReductionCuBLAS(!math.full_reduction);
  // A CPU lacks most of a GPU's backends.
  const auto allows = [&](at::SDPBackend backend) {
    return !on_gpu || math.attention_backends.empty() ||
           std::ranges::count(math.attention_backends, static_cast<uint32_t>(backend)) > 0;
  };
  context.setSDPUseMath(allows(at::SDPBackend::math));
  context.setSDPUseFlash(allows(at::SDPBackend::flash_attention));
  context.setSDPUseMemEfficient(allows(at::SDPBackend::efficient_attention));
  context.setSDPUseCuDNN(allows(at::SDPBackend::cudnn_attention));
}

// An allowed operator, and its overload that writes to given tensors if it has one.
struct Overloads {
  c10::OperatorHandle plain;
  std::optional<c10::OperatorHandle> out;
};

bool IsOutOverloadOf(const c10::FunctionSchema& out, const c10::FunctionSchema& plain) {
  const std::span<const c10::Argument> all = out.arguments();
  const size_t inputs = plain.arguments().size();
  const auto same = [](const c10::Argument& one, const c10::Argument& other) {
    return one.name() == other.name() && *one.real_type() == *other.real_type();
  };
  return all.size() == inputs + plain.returns().size() &&
         std::ranges::equal(all.first(inputs), plain.arguments(), same) &&
         std::ranges::all_of(all.subspan(inputs), &c10::Argument::is_out);
}

Overloads FindOverloads(const std::string& name) {
  const size_t dot = name.find('.');
  const std::string base = "aten::" + name.substr(0, dot);
  const std::string overload = dot == std::string::npos ? "" : name.substr(dot + 1);
  c10::Dispatcher& dispatcher = c10::Dispatcher::singleton();
  Overloads found{dispatcher.findSchemaOrThrow(base.c_str(), overload.c_str()), std::nullopt};
  for (const c10::OperatorName& other : dispatcher.getAllOpNames()) {
    if (other.name != base) continue;
    const auto handle = dispatcher.findSchema(other);
    if (handle && IsOutOverloadOf(handle->schema(), found.plain.schema())) found.out = handle;
  }
  return found;
}

// Executes one checked call. Every argument is built from the operator's schema, so the recording
// can never give PyTorch a value of another type, another device or an enumerator that is invalid.
class OperatorRun {
 public:
  // A dry run reads zeros in place of all but the task's inputs, and writes to no buffer.
  OperatorRun(const OperatorCall& call, const ResolvedPlan& plan, std::span<void* const> buffers,
              at::Device device, bool dry)
      : call_(call), plan_(plan), buffers_(buffers), device_(device), dry_(dry) {}

  void Execute(const Overloads& overloads) const {
    const c10::FunctionSchema& schema = overloads.plain.schema();
    TORCH_CHECK(call_.results.size() == schema.returns().size(), "it returns ",
                schema.returns().size(), " tensors");
    torch::jit::Stack stack = Arguments(schema);
    std::vector<at::Tensor> outs;
    if (overloads.out || HasDirectRoutine())
      for (const BufferView& result : call_.results) outs.push_back(Placed(result, false));
    if (HasDirectRoutine() && RanDirectly(stack, outs[0])) {
      stack = {outs[0]};
    } else if (const auto product = device_.is_cpu() ? GpuProductOnCpu(stack) : std::nullopt) {
      stack = {*product};
    } else if (overloads.out && SuitsOutOverload(outs)) {
      stack.insert(stack.end(), outs.begin(), outs.end());
      overloads.out->callBoxed(stack);
    } else {
      overloads.plain.callBoxed(stack);
    }
    for (size_t i = 0; i < call_.results.size(); ++i) Keep(stack.at(i).toTensor(), i);
  }

  void ExecuteCudnnStep() const {
    const Result<CudnnStep> step = ReadCudnnStep(call_);
    TORCH_CHECK(step.has_value(), step.error().message);
    const auto placed = [&](const std::optional<BufferView>& view) {
      return view ? std::optional(Placed(*view, true)) : std::nullopt;
    };
    const CudnnTensors tensors{.input = Placed(step->input, true),
                               .weight = Placed(step->weight, true),
                               .bias = placed(step->bias),
                               .z = placed(step->z),
                               .out = Placed(step->result, false)};
    if (device_.is_cuda())
      ConvolveInCudnn(*step, call_.math, tensors);
    else
      ConvolveLikeCudnn(*step, tensors);
    Keep(tensors.out, 0);
  }

 private:
  static constexpr int64_t kMaxInteger = INT32_MAX;

  // Some out= overloads, such as that of avg_pool3d, ignore the strides of their result. Others,
  // such as those of the losses, resize a result with fewer than two dimensions.
  [[nodiscard]] bool SuitsOutOverload(const std::vector<at::Tensor>& outs) const {
    const auto is_plain = [](const at::Tensor& out) {
      return out.is_contiguous() && out.dim() > 1;
    };
    return ClassOfOperator(call_.name) == OperatorClass::kPointwise ||
           call_.library == CalledLibrary::kCublas || std::ranges::all_of(outs, is_plain);
  }

  // A CPU has no product with a wider result, and its fused GELU is not cuBLASLt's approximation.
  [[nodiscard]] std::optional<at::Tensor> GpuProductOnCpu(const torch::jit::Stack& stack) const {
    if (call_.name == "mm.dtype" || call_.name == "bmm.dtype") {
      const auto wide = [&](size_t i) { return stack[i].toTensor().to(stack[2].toScalarType()); };
      return call_.name == "mm.dtype" ? at::mm(wide(0), wide(1)) : at::bmm(wide(0), wide(1));
    }
    if (call_.name != "_addmm_activation" || !stack[5].toBool()) return std::nullopt;
    return at::gelu(at::addmm(stack[0].toTensor(), stack[1].toTensor(), stack[2].toTensor(),
                              stack[3].toScalar(), stack[4].toScalar()),
                    "tanh");
  }

  [[nodiscard]] bool HasDirectRoutine() const {
    const std::string& name = call_.name;
    return name == "linear" || (device_.is_cuda() && (name == "conv1d" || name == "conv2d" ||
                                                      name == "conv3d" || name == "convolution"));
  }

  // The out= overload of `linear` adds the bias in a second pass, and convolutions have none.
  [[nodiscard]] bool RanDirectly(const torch::jit::Stack& stack, const at::Tensor& out) const {
    const at::Tensor &input = stack[0].toTensor(), &weight = stack[1].toTensor();
    const auto bias = stack[2].toOptional<at::Tensor>();
    const bool dense = input.is_contiguous() && out.is_contiguous();
    if (out.dim() != input.dim()) return false;
    if (call_.name == "linear") {
      if (!dense || input.dim() < 2 || weight.dim() != 2 || out.size(-1) != weight.size(0) ||
          out.sizes().slice(0, out.dim() - 1) != input.sizes().slice(0, input.dim() - 1))
        return false;
      Linear(input, weight, bias, out);
      return true;
    }
    const bool is_general = call_.name == "convolution";
    if (is_general && stack[6].toBool()) return false;  // It is transposed.
    const Convolution by{.stride = stack[3].toIntVector(),
                         .padding = stack[4].toIntVector(),
                         .dilation = stack[5].toIntVector(),
                         .groups = stack[is_general ? 8 : 6].toInt()};
    const size_t spatial = by.stride.size();
    return (spatial > 1 || (dense && weight.is_contiguous())) && weight.dim() == input.dim() &&
           std::cmp_equal(input.dim(), spatial + 2) && by.padding.size() == spatial &&
           by.dilation.size() == spatial && ConvolveInPlace(by, input, weight, bias, out);
  }

  void Keep(const at::Tensor& made, size_t result) const {
    const BufferView& view = call_.results[result];
    TORCH_CHECK(
        made.sizes() == at::IntArrayRef(view.shape) && made.scalar_type() == TypeOf(view.dtype),
        "it returns ", made.scalar_type(), " ", made.sizes(), ", but the trace expects ",
        TypeOf(view.dtype), " ", at::IntArrayRef(view.shape));
    if (dry_ || made.numel() == 0) return;
    if (made.data_ptr() != AddressOf(view) || made.strides() != at::IntArrayRef(view.strides))
      ViewAt(AddressOf(view), view).copy_(made);
  }

  [[nodiscard]] char* AddressOf(const BufferView& view) const {
    return static_cast<char*>(buffers_[static_cast<size_t>(view.buffer)]) + view.offset;
  }

  [[nodiscard]] at::Tensor ViewAt(void* address, const BufferView& view) const {
    return at::for_blob(address, view.shape)
        .strides(at::IntArrayRef(view.strides))
        .options(at::TensorOptions(TypeOf(view.dtype)).device(device_))
        .target_device(device_)
        .make_tensor();
  }

  // PyTorch chooses its kernels by alignment, and the result must not depend on where a buffer
  // lies. A view of a misaligned buffer is therefore replaced by a copy with the usual alignment.
  [[nodiscard]] at::Tensor Placed(const BufferView& view, bool read) const {
    const auto options = at::TensorOptions(TypeOf(view.dtype)).device(device_);
    const auto size = static_cast<int64_t>(SizeOf(view.dtype));
    const int64_t span = static_cast<int64_t>(SpanBytesOf(view)) / size;
    if (span == 0) return at::empty(view.shape, options);
    const auto index = static_cast<size_t>(view.buffer);
    const bool blank = dry_ && plan_.buffers[index].role != BufferRole::kInput;
    if (!blank && reinterpret_cast<uintptr_t>(buffers_[index]) % kAlignment == 0)
      return ViewAt(AddressOf(view), view);
    const int64_t lead = view.offset % static_cast<int64_t>(kAlignment) / size;
    const at::Tensor flat = at::empty({lead + span}, options).narrow(0, lead, span);
    if (blank)
      flat.zero_();
    else if (read)
      flat.copy_(ViewAt(AddressOf(view), {.dtype = view.dtype, .shape = {span}, .strides = {1}}));
    return flat.as_strided(view.shape, view.strides, lead);
  }

  [[nodiscard]] torch::jit::Stack Arguments(const c10::FunctionSchema& schema) const {
    const std::vector<c10::Argument>& declared = schema.arguments();
    TORCH_CHECK(call_.arguments.size() <= declared.size(), "it has too many arguments");
    torch::jit::Stack stack;
    for (size_t i = 0; i < declared.size(); ++i) {
      if (i < call_.arguments.size()) {
        stack.push_back(Value(declared[i], call_.arguments[i]));
      } else if (declared[i].name() == "device") {
        stack.emplace_back(device_);
      } else {
        TORCH_CHECK(declared[i].default_value(), "argument `", declared[i].name(), "` is missing");
        stack.push_back(declared[i].default_value().value_or(c10::IValue()));
      }
    }
    const auto named = [&](const char* name) -> c10::IValue* {
      const auto index = schema.argumentIndexWithName(name);
      return index ? &stack[static_cast<size_t>(*index)] : nullptr;
    };
    const auto is_set = [&](const char* name) {
      return named(name) != nullptr && named(name)->isBool() && named(name)->toBool();
    };
    TORCH_CHECK(!is_set("pin_memory"), "pinned memory is host memory");
    for (const char* rate : {"dropout_p", "dropout"})
      TORCH_CHECK(named(rate) == nullptr || named(rate)->toDouble() == 0 ||
                      (named("train") != nullptr && !is_set("train")),
                  "dropout draws random numbers");
    // A normalization in training mode would update these, and its result does not depend on them.
    if (is_set("training") || is_set("use_input_stats"))
      for (const char* statistic : {"running_mean", "running_var"})
        if (named(statistic) != nullptr) *named(statistic) = c10::IValue();
    return stack;
  }

  static std::optional<at::Scalar> NumberIn(const OperatorArgument& given) {
    switch (given.kind) {
      case OperatorArgumentKind::kInteger: return given.integers[0];
      case OperatorArgumentKind::kBoolean: return given.integers[0] != 0;
      case OperatorArgumentKind::kReal: return given.reals[0];
      default: return std::nullopt;
    }
  }

  static bool IsValidInteger(c10::TypeKind kind, int64_t value) {
    if (kind == c10::TypeKind::LayoutType) return value == static_cast<int64_t>(at::kStrided);
    if (kind == c10::TypeKind::MemoryFormatType)
      return value >= 0 && value < static_cast<int64_t>(at::MemoryFormat::NumOptions);
    if (kind != c10::TypeKind::ScalarTypeType) return value >= -kMaxInteger && value <= kMaxInteger;
    for (size_t dtype = 0; dtype < EnumWords<Dtype>::kWords.size(); ++dtype)
      if (value == static_cast<int64_t>(TypeOf(static_cast<Dtype>(dtype)))) return true;
    return false;
  }

  [[nodiscard]] std::optional<c10::IValue> ListValue(const c10::Argument& declared,
                                                     c10::TypeKind element,
                                                     const OperatorArgument& given) const {
    using Kind = c10::TypeKind;
    if (element == Kind::TensorType || element == Kind::OptionalType) {
      c10::List<at::Tensor> tensors;
      c10::List<std::optional<at::Tensor>> indices;
      for (const BufferView& view : given.tensors) {
        if (element == Kind::TensorType)
          tensors.push_back(Placed(view, true));
        else
          indices.push_back(view.buffer < 0 ? std::nullopt : std::optional(Placed(view, true)));
      }
      return element == Kind::TensorType ? c10::IValue(tensors) : c10::IValue(indices);
    }
    if (element == Kind::FloatType) {
      std::vector<double> reals = given.reals;
      for (const int64_t integer : given.integers) reals.push_back(static_cast<double>(integer));
      return reals;
    }
    const auto valid = [&](int64_t value) { return IsValidInteger(element, value); };
    if ((element != Kind::IntType && element != Kind::SymIntType) || !given.tensors.empty() ||
        !given.reals.empty() || !std::ranges::all_of(given.integers, valid))
      return std::nullopt;
    if (given.kind != OperatorArgumentKind::kInteger) return given.integers;
    return std::vector(static_cast<size_t>(declared.N().value_or(1)), given.integers[0]);
  }

  [[nodiscard]] std::optional<c10::IValue> TypedValue(const c10::Argument& declared,
                                                      const c10::Type& type,
                                                      const OperatorArgument& given) const {
    using Kind = c10::TypeKind;
    const std::optional<at::Scalar> number = NumberIn(given);
    switch (type.kind()) {
      case Kind::TensorType:
        if (given.kind == OperatorArgumentKind::kTensor) return Placed(given.tensors[0], true);
        if (!number || ClassOfOperator(call_.name) != OperatorClass::kPointwise) break;
        return at::native::wrapped_scalar_tensor(*number);
      case Kind::ListType: return ListValue(declared, type.containedType(0)->kind(), given);
      case Kind::NumberType: return number;
      case Kind::FloatType: return number ? std::optional(number->toDouble()) : std::nullopt;
      case Kind::BoolType: return number ? std::optional(number->toBool()) : std::nullopt;
      case Kind::StringType:
        if (given.kind == OperatorArgumentKind::kText) return given.text;
        break;
      case Kind::IntType:
      case Kind::SymIntType:
      case Kind::ScalarTypeType:
      case Kind::LayoutType:
      case Kind::MemoryFormatType:
        if (number && number->isIntegral(true) && IsValidInteger(type.kind(), number->toLong()))
          return number->toLong();
        break;
      default: break;
    }
    return std::nullopt;
  }

  [[nodiscard]] c10::IValue Value(const c10::Argument& declared,
                                  const OperatorArgument& given) const {
    const bool optional = declared.real_type()->kind() == c10::TypeKind::OptionalType;
    const c10::TypePtr type =
        optional ? declared.real_type()->containedType(0) : declared.real_type();
    if (type->kind() == c10::TypeKind::DeviceObjType) return device_;
    const bool none = given.kind == OperatorArgumentKind::kNone;
    if (none && optional) return {};
    auto value = none ? std::nullopt : TypedValue(declared, *type, given);
    TORCH_CHECK(value, "argument `", declared.name(), "` is not a valid ", type->str());
    return std::move(value).value_or(c10::IValue());
  }

  const OperatorCall& call_;
  const ResolvedPlan& plan_;
  std::span<void* const> buffers_;
  at::Device device_;
  bool dry_;
};

// Uses each of PyTorch's libraries that keeps state in device memory, on fixed data.
at::Tensor SelfTestResult(at::Device device) {
  const at::Tensor data = at::arange(64, at::device(device).dtype(at::kFloat)).remainder_(7);
  const at::Tensor image = data.view({1, 4, 4, 4}), matrix = data.view({8, 8});
  return at::cat({at::conv2d(image, data.view({4, 4, 2, 2})).flatten(),
                  at::mm(matrix, matrix).flatten(), at::addmm(matrix[0], matrix, matrix).sum(0)})
      .cpu();
}

class TorchLibrary : public Library {
 public:
  TorchLibrary(int gpu, int threads)
      : device_(gpu < 0 ? at::Device(at::kCPU)
                        : at::Device(at::kCUDA, static_cast<c10::DeviceIndex>(gpu))) {
    if (gpu >= 0) at::globalContext().lazyInitDevice(at::kCUDA);
    // Once through, on one thread: what is read of the machine is read now, since a runner on the
    // host device has no files later, and may not have threads before.
    at::set_num_threads(1);
    undamaged_ = SelfTestResult(device_);
    at::set_num_threads(threads);
  }

  void Begin(const ResolvedPlan& plan) override {
    plan_ = plan;
    at::globalContext().setDeterministicCuDNN(!plan.timed);
    ready_ = false;
    checked_.assign(plan.launches.size(), nullptr);
    GiveBackMemory();
  }

  std::optional<Outcome> MakeReady(std::span<void* const> buffers) override {
    if (std::exchange(ready_, true)) return std::nullopt;
    if (auto damage = FindDamage()) return damage;
    for (size_t i = 0; i < plan_.launches.size(); ++i)
      if (IsLibraryStep(plan_.launches[i]))
        if (auto refused = Try(i, buffers, false)) return refused;
    return std::nullopt;
  }

  std::optional<Outcome> Do(size_t launch, std::span<void* const> buffers) override {
    return Try(launch, buffers, true);
  }

 private:
  // A kernel shares the device's memory with PyTorch, so a stray write can outlive its candidate.
  std::optional<Outcome> FindDamage() const {
    constexpr double kRounding = 0.25;  // The results are integers.
    std::string why = "its self-test gives other results";
    try {
      if (SelfTestResult(device_).allclose(undamaged_, 0, kRounding)) return std::nullopt;
    } catch (const std::exception& exception) {
      why = exception.what();
      if (LackedMemory(why)) return Infrastructure{InfrastructureKind::kOutOfMemory, why};
    }
    return DeviceFault{"a kernel has damaged PyTorch's memory: " + why};
  }

  std::optional<Outcome> Try(size_t launch, std::span<void* const> buffers, bool keeps_result) {
    const c10::InferenceMode inference;
    const ResolvedLaunch& step = plan_.launches.at(launch);
    try {
      SetMathMode(step.call.math, plan_.precision, device_.is_cuda());
      if (step.kind == StepKind::kOperatorCall) {
        const OperatorRun run(step.call, plan_, buffers, device_, !keeps_result);
        if (step.call.name == kCudnnConvolution) {
          CheckCall(step.call);
          run.ExecuteCudnnStep();
        } else {
          run.Execute(Checked(launch));
        }
        return std::nullopt;
      }
      std::vector<at::Tensor> tensors;
      for (const ResolvedArgument& argument : step.arguments) {
        const auto index = static_cast<size_t>(argument.buffer);
        const BufferSpec& buffer = plan_.buffers.at(index);
        const auto options = at::TensorOptions(TypeOf(buffer.dtype)).device(device_);
        at::OptionalIntArrayRef strides;
        if (!buffer.strides.empty()) strides = at::IntArrayRef(buffer.strides);
        tensors.push_back(ElementsOf(buffer) == 0 ? at::empty(buffer.shape, options)
                                                  : at::for_blob(buffers[index], buffer.shape)
                                                        .strides(strides)
                                                        .options(options)
                                                        .target_device(device_)
                                                        .make_tensor());
      }
      const at::Tensor out = tensors.back();
      if (!keeps_result) tensors.back() = at::empty_like(out);
      // The same inputs must give the same bits wherever they lie, and routines are chosen by that,
      // too: what begins at an odder place than timed buffers do goes through a copy.
      for (at::Tensor& tensor : tensors)
        if (reinterpret_cast<uintptr_t>(tensor.data_ptr()) % kAlignment != 0)
          tensor =
              at::empty_strided(tensor.sizes(), tensor.strides(), tensor.options()).copy_(tensor);
      Compute(step, tensors);
      if (keeps_result && !tensors.back().is_same(out)) out.copy_(tensors.back());
      return std::nullopt;
    } catch (const c10::Error& error) {
      return Refusal(launch, error.what_without_backtrace());
    } catch (const std::exception& exception) {
      return Refusal(launch, exception.what());
    }
  }

  // The runner repeats the validator's checks, because it is the process that they protect.
  void CheckCall(const OperatorCall& call) const {
    Status valid = CheckOperatorCall(call);
    if (valid) valid = CheckOperatorViews(call, plan_.buffers);
    TORCH_CHECK(valid.has_value(), valid.error().message);
  }

  const Overloads& Checked(size_t launch) {
    if (checked_[launch] != nullptr) return *checked_[launch];
    const OperatorCall& call = plan_.launches[launch].call;
    CheckCall(call);
    auto known = overloads_.find(call.name);
    if (known == overloads_.end())
      known = overloads_.emplace(call.name, FindOverloads(call.name)).first;
    checked_[launch] = &known->second;
    return known->second;
  }

  // Whose doing it is that a step was not done. What a routine takes for itself is its plan's doing
  // as temps are, and together they may take what these may.
  Outcome Refusal(size_t launch, const std::string& why) const {
    const ResolvedLaunch& step = plan_.launches[launch];
    const std::string name =
        step.kind == StepKind::kOperatorCall
            ? "PyTorch operator " + step.call.name + ": "
            : "launch " + std::to_string(launch + 1) + " (" + ToString(step.op) + "): ";
    const bool memory = LackedMemory(why);
    // cuDNN has several engines for a convolution, and does not say what each of them lacked.
    if (!memory && why.find("unable to find an engine") == std::string::npos)
      return LaunchError{name + why};
    int64_t task_bytes = 0, temp_bytes = 0;
    for (const BufferSpec& buffer : plan_.buffers)
      (buffer.role == BufferRole::kTemp ? temp_bytes : task_bytes) +=
          static_cast<int64_t>(BytesOf(buffer));
    const int64_t left = std::max(TempLimit(task_bytes), plan_.temp_limit_bytes) - temp_bytes;
    const std::string mib = std::to_string(left >> 20) + " MiB";
    if (!HasRoom(left))
      return Infrastructure{InfrastructureKind::kOutOfMemory,
                            name + "the device has no " + mib + " left for PyTorch: " + why};
    if (!memory) return LaunchError{name + why};
    return ResourceError{name + "out of memory: PyTorch needs more than the " + mib +
                         " that this task allows beside the plan's temps: " + why};
  }

  bool HasRoom(int64_t bytes) const {
    bool has = true;
    try {
      at::empty({bytes}, at::device(device_).dtype(at::kByte));
    } catch (const std::exception&) {
      has = false;
    }
    GiveBackMemory();
    return has;
  }

  // That PyTorch keeps for later.
  void GiveBackMemory() const {
    if (!device_.is_cuda()) return;
    try {
      at::getDeviceAllocator(at::kCUDA)->emptyCache();
    } catch (const std::exception&) {  // a device that is lost is noticed by what is done next
    }
  }

  const at::Device device_;
  at::Tensor undamaged_;  // This is the self-test's result before any candidate ran.
  ResolvedPlan plan_;
  bool ready_ = false;                          // its steps have been done once
  std::map<std::string, Overloads> overloads_;  // The key is the operator's name.
  std::vector<const Overloads*> checked_;       // A step's entry is null until it has been checked.
};

}  // namespace
}  // namespace warpsmith

extern "C" __attribute__((visibility("default"))) warpsmith::Library* warpsmith_make_library(
    int gpu, int threads, std::string& why) {
  try {
    return std::make_unique<warpsmith::TorchLibrary>(gpu, threads).release();
  } catch (const std::exception& exception) {
    why = exception.what();
    return nullptr;
  }
}
