#include "evaluator/oracle/reference.h"

#include <ATen/Context.h>
#include <ATen/Parallel.h>
#include <c10/core/InferenceMode.h>
#include <torch/csrc/jit/api/compilation_unit.h>
#include <torch/csrc/jit/api/function_impl.h>
#include <torch/csrc/jit/frontend/resolver.h>
#include <torch/csrc/jit/runtime/graph_executor.h>
#include <torch/csrc/jit/runtime/profiling_graph_executor_impl.h>
#include <torch/jit.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#undef CHECK  // libtorch's logging has one of its own
#include "common/base/check.h"
#include "common/base/random.h"
#include "common/model/tensors/float8.h"
#include "common/suite/task_shapes.h"
#include "evaluator/oracle/index_targets.h"
#include "evaluator/oracle/python_reference.h"
#include "evaluator/oracle/reference_graphs.h"
#include "evaluator/oracle/reference_slices.h"
#include "evaluator/oracle/torch_memory.h"
#include "evaluator/oracle/torch_values.h"
#include "evaluator/oracle/work_counts.h"

namespace warpsmith {
namespace {

struct Script {
  std::shared_ptr<torch::jit::CompilationUnit> unit;
  torch::jit::Function* function = nullptr;
};

// This is the name `torch` in a script. It adds the dtypes of tasks to libtorch's operators.
struct TorchNamespace : torch::jit::BuiltinModule {
  TorchNamespace() : BuiltinModule("aten") {}

  torch::jit::SugaredValuePtr attr(const torch::jit::SourceRange& place,
                                   torch::jit::GraphFunction& function,
                                   const std::string& name) override {
    const auto dtype = c10::getStringToDtypeMap().find(name);
    if (dtype == c10::getStringToDtypeMap().end() ||
        !ParseWord<Dtype>(c10::getDtypeNames(dtype->second).first))
      return BuiltinModule::attr(place, function, name);
    return std::make_shared<torch::jit::SimpleValue>(
        function.graph()->insertConstant(static_cast<int64_t>(dtype->second), place));
  }
};

struct TorchResolver : torch::jit::Resolver {
  torch::jit::SugaredValuePtr resolveValue(const std::string& name, torch::jit::GraphFunction&,
                                           const torch::jit::SourceRange&) override {
    return name == "torch" ? std::make_shared<TorchNamespace>() : nullptr;
  }
};

// Returns the calls of ATen operators in all functions of a script, including branches and loops.
std::vector<const torch::jit::Node*> OperatorCallsIn(const Script& script) {
  std::vector<const torch::jit::Block*> blocks;
  for (const torch::jit::Function* function : script.unit->get_functions())
    blocks.push_back(torch::jit::toGraphFunction(*function).graph()->block());
  std::vector<const torch::jit::Node*> calls;
  for (size_t i = 0; i < blocks.size(); ++i)
    for (const torch::jit::Node* node : blocks[i]->nodes()) {
      if (node->kind().is_aten()) calls.push_back(node);
      for (const torch::jit::Block* inner : node->blocks()) blocks.push_back(inner);
    }
  return calls;
}

bool IsCastToIndex(const torch::jit::Node& call) {
  const std::string_view name = call.kind().toUnqualString();
  const c10::FunctionSchema* schema =
      name == "to" || name == "_to_copy" ? call.maybeSchema() : nullptr;
  const auto position = schema ? schema->argumentIndexWithName("dtype") : std::nullopt;
  if (!position) return false;
  const auto dtype = torch::jit::toIValue(call.input(static_cast<size_t>(*position)));
  return dtype && dtype->isInt() &&
         (dtype->toScalarType() == at::kLong || dtype->toScalarType() == at::kInt);
}

bool IsElementwise(const torch::jit::Node& call) {
  const std::string_view name = call.kind().toUnqualString();
  const torch::jit::Operator* op = call.maybeOperator();
  return name == "contiguous" || name == "to" ||
         (op != nullptr && std::ranges::count(op->getTags(), at::Tag::pointwise) > 0);
}

void AddOperators(const Script& script, ReferenceOperators& operators) {
  for (const torch::jit::Node* call : OperatorCallsIn(script)) {
    const std::string_view name = call->kind().toUnqualString();
    // A family has many members, such as argmax, softmax and max_pool2d.
    const auto in_family = [&](std::initializer_list<std::string_view> families) {
      return std::ranges::any_of(families, [&](std::string_view family) {
        return name.find(family) != std::string_view::npos;
      });
    };
    operators.elementwise &= IsElementwise(*call);
    operators.ranks_or_scans |= in_family(
        {"topk", "sort", "kthvalue", "median", "quantile", "max", "min", "logsumexp", "cum"});
    operators.has_softmax |= in_family({"softmax", "logsumexp", "cross_entropy"});
    operators.may_be_unspecified |= in_family({"empty", "topk"});
    operators.uses_indices |=
        in_family({"index", "gather", "scatter", "take", "embedding", "arange"});
    operators.may_assert_range |= name == "binary_cross_entropy" ||
                                  in_family({"multinomial", "bernoulli"}) || IsCastToIndex(*call);
  }
}

Result<Script> CompileScript(const Task& task, const std::string& text, const std::string& field) {
  const std::string place = "task " + task.id.value() + ", " + field;
  Script script;
  try {
    script.unit = std::make_shared<torch::jit::CompilationUnit>();
    // The lexer needs a line end.
    script.unit->define(std::nullopt, text + "\n", std::make_shared<TorchResolver>(), nullptr);
    script.function = script.unit->find_function(c10::QualifiedName("reference"));
    for (const torch::jit::Node* call : OperatorCallsIn(script))
      if (const std::string name = call->kind().toUnqualString();
          name == "save" || name == "from_file")
        return Fail(ErrorCode::kInvalidInput,
                    place + ": torch." + name +
                        " is not allowed: a reference reads and writes no files; take what it "
                        "needs as an input");
  } catch (const std::exception& exception) {
    const char* remedy = field.starts_with("reference")
                             ? "\nTo use PyTorch beyond TorchScript, start it with `import torch`."
                             : "";
    return Wrap({ErrorCode::kInvalidInput, FromException(exception).message + remedy}, place);
  }
  if (script.function == nullptr)
    return Fail(ErrorCode::kInvalidInput, place + ": defines no function `reference`");
  return script;
}

// Returns the script with the final rounding of its quantized outputs removed.
Result<Script> UnroundedScript(const Task& task, const Script& script) {
  if (std::ranges::count(task.outputs, CompareKind::kQuantized, &OutputSpec::compare) == 0)
    return script;
  try {
    Script unrounded{script.unit};
    unrounded.function = script.unit->create_function(
        c10::QualifiedName("warpsmith_unrounded"),
        UnroundedGraph(*torch::jit::toGraphFunction(*script.function).graph(), task));
    unrounded.function->setSchema(script.function->getSchema());
    return unrounded;
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "task " + task.id.value() + ", reference");
  }
}

// These functions replace `reference` in the baseline of a task with constants.
struct SplitScript {
  torch::jit::Function* constants = nullptr;
  torch::jit::Function* call = nullptr;
};

Result<SplitScript> SplitScriptOf(const Task& task, const Script& script) {
  if (task.constants.empty()) return SplitScript();
  const std::string place = "task " + task.id.value() + ", constants";
  try {
    const auto split =
        SplitAtConstants(*torch::jit::toGraphFunction(*script.function).graph(), task.constants);
    if (!split) return Wrap(split.error(), place);
    return SplitScript{
        script.unit->create_function(c10::QualifiedName("warpsmith_constants"), split->constants),
        script.unit->create_function(c10::QualifiedName("warpsmith_call"), split->call)};
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), place);
  }
}

Status CheckOptionalParameters(const Task& task, const Script& script) {
  for (const c10::Argument& parameter : script.function->getSchema().arguments()) {
    const auto input = std::ranges::find(task.inputs, parameter.name(), &InputSpec::name);
    if (input != task.inputs.end() && !input->present.empty() &&
        !c10::NoneType::get()->isSubtypeOf(*parameter.type()))
      return Fail(ErrorCode::kInvalidInput,
                  "task " + task.id.value() + ": the reference gets None where a case omits `" +
                      input->name + "`; write `" + input->name + ": Optional[Tensor]`");
  }
  return {};
}

// What makes an input's content of the drawn numbers: compiled once a text, since it runs before
// each run of a candidate.
Result<Script> CompileThen(const Task& task, const InputSpec& input) {
  static std::map<std::string, Script> compiled;
  if (const auto known = compiled.find(input.init.then); known != compiled.end())
    return known->second;
  constexpr std::string_view kDraw = "def draw";
  const bool draws = input.init.then.starts_with(kDraw);
  ASSIGN_OR_RETURN(const Script script,
                   CompileScript(task,
                                 draws ? "def reference" + input.init.then.substr(kDraw.size())
                                       : "def reference(x: Tensor) -> Tensor:\n    return " +
                                             input.init.then + "\n",
                                 "input `" + input.name + "`, then"));
  for (const torch::jit::Node* call : OperatorCallsIn(script))
    if (call->isNondeterministic() && !draws)
      return Fail(ErrorCode::kInvalidInput,
                  "task " + task.id.value() + ", input `" + input.name + "`, then: torch." +
                      call->kind().toUnqualString() +
                      " draws random numbers; the same seed must give the same input data");
  return compiled.emplace(input.init.then, script).first->second;
}

Result<std::vector<at::Tensor>> TensorsOf(const c10::IValue& result) {
  std::vector<at::Tensor> tensors;
  if (result.isTensor()) {
    tensors.push_back(result.toTensor());
  } else if (result.isTuple()) {
    for (const auto& element : result.toTupleRef().elements()) {
      if (!element.isTensor())
        return Fail(ErrorCode::kInvalidInput, "the reference returns a value that is not a tensor");
      tensors.push_back(element.toTensor());
    }
  } else {
    return Fail(ErrorCode::kInvalidInput, "the reference returns a value that is not a tensor");
  }
  return tensors;
}

std::string ShapeText(at::IntArrayRef shape) {
  std::string text = "[";
  for (size_t i = 0; i < shape.size(); ++i) text += (i > 0 ? ", " : "") + std::to_string(shape[i]);
  return text + "]";
}

// In fp64. It works in place on one copy, because a large input leaves no room for temporaries.
at::Tensor Nudged(const at::Tensor& tensor, const Nudge& nudge) {
  if (nudge.share == 0) return tensor.to(at::kDouble);
  if (nudge.rises) {
    // A factor with a dimension promotes the product to fp64. Negative values then shrink instead.
    const at::Tensor factor = at::full({1}, 1 + nudge.share, tensor.options().dtype(at::kDouble));
    at::Tensor scaled = Computable(tensor).mul(factor).reshape(tensor.sizes());
    return at::leaky_relu_(scaled, (1 - nudge.share) / (1 + nudge.share));
  }
  const at::Tensor wide =
      at::empty(tensor.sizes(), tensor.options().dtype(at::kDouble)).copy_(tensor);
  const at::Tensor flat = wide.view({-1});
  if (nudge.truncates) {
    flat.view(at::kLong).bitwise_and_(-static_cast<int64_t>(nudge.share * 0x1p52));
    return wide;
  }
  flat.slice(0, 0, flat.numel(), 3).mul_(1 - nudge.share);
  flat.slice(0, 2, flat.numel(), 3).mul_(1 + nudge.share);
  return wide;
}

// Returns the fp64 input with the strides of the original, which a conversion does not keep.
at::Tensor WideInput(const at::Tensor& tensor, const Nudge& nudge) {
  at::Tensor wide = Nudged(tensor, nudge);
  if (wide.strides() == tensor.strides()) return wide;
  return at::empty_strided(tensor.sizes(), tensor.strides(), wide.options()).copy_(wide);
}

// Values beyond the type's range become the infinity that rounding to it gives.
at::Tensor Saturated(const at::Tensor& exact, at::ScalarType type) {
  if (!exact.is_floating_point() || !at::isFloatingType(type) || type == at::kDouble) return exact;
  if (exact.numel() == 0) return exact;
  // One pass finds that nothing is near the type's end, as nearly always; a NaN anywhere is
  // neither.
  const auto [least, most] = at::aminmax(exact);
  const double largest = type == at::kHalf ? 65504.0 : type == at::kFloat8_e5m2 ? 57344.0 : 3.38e38;
  if (least.item<double>() >= -largest && most.item<double>() <= largest) return exact;
  const at::Tensor rounded = exact.to(type);
  const at::Tensor beyond = Computable(rounded).isinf();
  return beyond.any().item<bool>() ? at::where(beyond, rounded.to(at::kDouble), exact) : exact;
}

}  // namespace

void ConfigureTorch(int threads) {
  at::set_num_threads(threads);
  static bool once = [] {
    at::set_num_interop_threads(1);  // may be set but once
    CountTorchCpuMemory();
    // The baseline is eager PyTorch: each operation as it is written.
    torch::jit::getProfilingMode() = false;
    torch::jit::getExecutorMode() = false;
    torch::jit::setGraphExecutorOptimize(false);
    return true;
  }();
  (void)once;
}

double Rounded(double value, Dtype dtype) {
  switch (dtype) {
    case Dtype::kFloat32: return static_cast<double>(static_cast<float>(value));
    case Dtype::kFloat16:
      return static_cast<double>(static_cast<at::Half>(static_cast<float>(value)));
    case Dtype::kBFloat16:
      return static_cast<double>(static_cast<at::BFloat16>(static_cast<float>(value)));
    case Dtype::kFloat8E4m3fn: return static_cast<double>(FromFloat8<E4m3>(ToFloat8<E4m3>(value)));
    case Dtype::kFloat8E5m2: return static_cast<double>(FromFloat8<E5m2>(ToFloat8<E5m2>(value)));
    default: return value;
  }
}

void KeepPrecision(Precision precision) {
  // Setting it is not free, and baselines are timed.
  static std::optional<Precision> kept;
  if (kept == precision) return;
  at::globalContext().setAllowTF32CuDNN(precision != Precision::kFull);
  at::globalContext().setAllowTF32CuBLAS(precision == Precision::kTf32);
  kept = precision;
}

namespace {

// While it lives, equal inputs give equal bits, on a GPU too.
class Repeatable {
 public:
  explicit Repeatable(Precision after) : after_(after) {
    KeepPrecision(Precision::kFull);
    at::globalContext().setDeterministicAlgorithms(true, /*warn_only=*/true);
  }
  ~Repeatable() {
    at::globalContext().setDeterministicAlgorithms(false, false);
    KeepPrecision(after_);  // not inside a baseline that is timed
  }
  Repeatable(const Repeatable&) = delete;
  Repeatable& operator=(const Repeatable&) = delete;

 private:
  const Precision after_;
};

}  // namespace

Status MakeOfDrawn(const Task& task, size_t input, const Values& inputs, const Dims& dims,
                   uint64_t seed) {
  const InputSpec& spec = task.inputs[input];
  const at::Tensor& drawn = TensorOf(inputs, input);
  if (spec.init.then.empty() || drawn.numel() == 0) return {};
  const std::string place = "task " + task.id.value() + ", input `" + spec.name + "`, then";
  c10::InferenceMode inference;
  try {
    ASSIGN_OR_RETURN(const Script script, CompileThen(task, spec));
    torch::jit::Stack stack{drawn.clone()};
    // All inputs get one seed, so that several can repeat the same draw. A script may add to it.
    const auto shared_seed = static_cast<int64_t>(MixSeed({seed}) >> 2);
    const auto& parameters = script.function->getSchema().arguments();
    for (size_t i = 1; i < parameters.size(); ++i) {
      const std::string& name = parameters[i].name();
      if (name != "seed" && !dims.contains(name))
        return Fail(ErrorCode::kInvalidInput,
                    place + ": `" + name + "` is neither `seed` nor a dim");
      stack.emplace_back(name == "seed" ? shared_seed : dims.at(name));
    }
    if (spec.init.then.starts_with("def ")) at::manual_seed(static_cast<uint64_t>(shared_seed));
    {
      const Repeatable repeatable(task.precision);
      script.function->run(stack);
    }
    const at::Tensor made = stack.back().toTensor();
    if (made.sizes() != drawn.sizes())
      return Fail(ErrorCode::kInvalidInput, place + ": gives shape " + ShapeText(made.sizes()) +
                                                ", the input has " + ShapeText(drawn.sizes()));
    StoreComputed(drawn, Computable(made));
    return {};
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), place);
  }
}

struct BoundReference::Impl {
  std::shared_ptr<torch::jit::CompilationUnit> unit;  // owns the function
  torch::jit::Function* function = nullptr;
  std::vector<c10::IValue> arguments;
  Values updated, given;  // arguments that the reference may write to, and the inputs they are of
  std::string task;
  Precision precision = Precision::kPytorch;
  std::function<Result<Values>()> in_python;  // If set, it replaces `function`.
};

void BoundReference::Renew() const {
  for (size_t i = 0; i < impl_->updated.size(); ++i) CopyInto(impl_->updated, i, impl_->given, i);
}

bool BoundReference::runs_in_python() const { return impl_->in_python != nullptr; }

Result<Values> BoundReference::Run() const {
  c10::InferenceMode inference;
  const CountedReference counted(false);
  KeepPrecision(impl_->precision);
  try {
    if (impl_->in_python) return impl_->in_python();
    torch::jit::Stack stack = impl_->arguments;
    impl_->function->run(stack);
    auto tensors = TensorsOf(stack.back());
    if (!tensors) return Wrap(tensors.error(), "task " + impl_->task);
    return MakeValues(std::move(*tensors));
  } catch (const std::exception& exception) {
    return Wrap(FromException(exception), "task " + impl_->task + ": the reference failed");
  }
}

struct Reference::Impl {
  Task task;
  DeviceKind kind = DeviceKind::kHost;
  int device_index = 0;
  Script script;
  Script script64;
  SplitScript split;
  ReferenceOperators operators;
  std::map<size_t, Script> intermediates;  // The key is the output's number.

  Result<c10::IValue> NumberFor(const c10::Argument& parameter, const Dims& dims) const {
    double real = 0;
    int64_t whole = 0;
    bool floating = false;
    if (const auto dim = dims.find(parameter.name()); dim != dims.end()) {
      whole = dim->second;
    } else {
      const ScalarSpec* scalar = nullptr;
      for (const ScalarSpec& candidate : task.scalars)
        if (candidate.name == parameter.name()) scalar = &candidate;
      if (scalar == nullptr)
        return Fail(ErrorCode::kInvalidInput,
                    "task " + task.id.value() + ": the reference's parameter `" + parameter.name() +
                        "` is not an input, scalar or dim of the task");
      floating = IsFloating(scalar->dtype);
      if (floating) {
        ASSIGN_OR_RETURN(real, ScalarValue(*scalar, dims));
        real = Rounded(real, scalar->dtype);
      } else {
        ASSIGN_OR_RETURN(whole, IntegerScalarValue(*scalar, dims));
      }
    }
    const auto type = parameter.type()->kind();
    if (type == c10::TypeKind::FloatType)
      return c10::IValue(floating ? real : static_cast<double>(whole));
    if (type == c10::TypeKind::BoolType && !floating) return c10::IValue(whole != 0);
    if (type == c10::TypeKind::IntType && !floating) return c10::IValue(whole);
    if (type == c10::TypeKind::NumberType) return floating ? c10::IValue(real) : c10::IValue(whole);
    return Fail(ErrorCode::kInvalidInput,
                "task " + task.id.value() + ": the reference takes `" + parameter.name() + "` as " +
                    parameter.type()->annotation_str() + "; write `" + parameter.name() +
                    (floating ? ": float`" : ": int`"));
  }

  Result<std::vector<c10::IValue>> Arguments(const Script& with, const Dims& dims,
                                             std::span<const TensorView> inputs, bool in_fp64,
                                             const Nudge& nudge) const {
    CHECK(inputs.size() == task.inputs.size(), "one view an input");
    const Values views = ViewOf(inputs, kind, device_index);
    std::vector<c10::IValue> arguments;
    for (const c10::Argument& parameter : with.function->getSchema().arguments()) {
      bool found = false;
      for (size_t i = 0; i < task.inputs.size() && !found; ++i) {
        if (task.inputs[i].name != parameter.name()) continue;
        found = true;
        if (inputs[i].absent) {
          arguments.emplace_back();
          continue;
        }
        const at::Tensor& given = TensorOf(views, i);  // what it may write to is a copy
        const at::Tensor tensor = IsUpdatedInPlace(task, parameter.name()) ? given.clone() : given;
        arguments.emplace_back(in_fp64 && tensor.is_floating_point() ? WideInput(tensor, nudge)
                                                                     : tensor);
      }
      if (found) continue;
      ASSIGN_OR_RETURN(c10::IValue number, NumberFor(parameter, dims));
      arguments.push_back(std::move(number));
    }
    return arguments;
  }

  static bool LiesIn(const at::Tensor& tensor, const TensorView& input, const BufferSpec& buffer) {
    const auto* begin = static_cast<const char*>(input.data);
    const auto* data = static_cast<const char*>(tensor.const_data_ptr());
    return begin <= data && data < begin + BytesOf(buffer);
  }

  // A single row or column is laid out alike either way, so that .contiguous() and the like return
  // their input: the copy that any larger case makes is made here.
  static void OwnVectors(std::vector<at::Tensor>& tensors, std::span<const TensorView> inputs,
                         std::span<const BufferSpec> buffers) {
    for (at::Tensor& tensor : tensors) {
      const auto sizes = tensor.sizes();
      const bool vector = std::ranges::count_if(sizes, [](int64_t n) { return n > 1; }) <= 1;
      if (!vector || tensor.numel() == 0) continue;
      for (size_t in = 0; in < inputs.size(); ++in)
        if (LiesIn(tensor, inputs[in], buffers[in])) tensor = tensor.clone();
    }
  }

  Status CheckOutputs(const Values& values, std::span<const BufferSpec> buffers,
                      std::span<const TensorView> inputs, bool in_fp64) const {
    const std::string place = "task " + task.id.value();
    if (values.size() != task.outputs.size())
      return Fail(ErrorCode::kInvalidInput,
                  place + ": the reference returns " + std::to_string(values.size()) +
                      " tensors, the task has " + std::to_string(task.outputs.size()) + " outputs");
    for (size_t i = 0; i < values.size(); ++i) {
      const at::Tensor& tensor = TensorOf(values, i);
      const BufferSpec& output = buffers[task.inputs.size() + i];
      const std::string name = place + ": output `" + output.name + "`: the reference ";
      if (tensor.sizes() != at::IntArrayRef(output.shape))
        return Fail(ErrorCode::kInvalidInput, name + "returns shape " + ShapeText(tensor.sizes()) +
                                                  ", the task declares " + ShapeText(output.shape));
      if (in_fp64 && task.outputs[i].compare == CompareKind::kQuantized &&
          (!tensor.is_floating_point() || tensor.element_size() < 4))
        return Fail(ErrorCode::kInvalidInput,
                    name +
                        "does not end in the cast that `compare: quantized` removes; return the "
                        "result of .to(DTYPE), or write a reference64 that returns the unrounded "
                        "values");
      if (in_fp64) continue;
      if (tensor.scalar_type() != ScalarTypeOf(output.dtype))
        return Fail(ErrorCode::kInvalidInput, name + "returns " +
                                                  at::toString(tensor.scalar_type()) +
                                                  ", the task declares " + ToString(output.dtype));
      if (!tensor.is_contiguous())
        return Fail(ErrorCode::kInvalidInput, name + "returns a strided view; add .contiguous()");
      for (size_t in = 0; in < inputs.size() && tensor.numel() > 0; ++in) {
        if (LiesIn(tensor, inputs[in], buffers[in]))
          return Fail(
              ErrorCode::kInvalidInput,
              name + "returns a part of its input; a baseline must do the work: add .clone()");
      }
    }
    return {};
  }

  Result<Values> Call(const Script& with, const Dims& dims, std::span<const TensorView> inputs,
                      std::span<const BufferSpec> buffers, bool in_fp64,
                      const Nudge& nudge = {}) const {
    c10::InferenceMode inference;
    KeepPrecision(Precision::kFull);
    try {
      if (task.python_reference) {
        std::vector<at::Tensor> given = ViewOf(inputs, kind, device_index).impl().tensors;
        for (at::Tensor& tensor : given)
          if (in_fp64 && tensor.is_floating_point()) tensor = WideInput(tensor, nudge);
        return RunPythonReference(task, dims, MakeValues(std::move(given)), in_fp64);
      }
      ASSIGN_OR_RETURN(torch::jit::Stack stack, Arguments(with, dims, inputs, in_fp64, nudge));
      with.function->run(stack);
      ASSIGN_OR_RETURN(std::vector<at::Tensor> tensors, TensorsOf(stack.back()));
      OwnVectors(tensors, inputs, buffers);
      Values values = MakeValues(std::move(tensors));
      RETURN_IF_ERROR(CheckOutputs(values, buffers, inputs, in_fp64));
      return values;
    } catch (const std::exception& exception) {
      return Wrap(FromException(exception), "task " + task.id.value() + ": the reference failed");
    }
  }
};

Result<Reference> Reference::Compile(const Task& task, DeviceKind kind, int device_index) {
  auto impl = std::make_shared<Impl>();
  impl->task = task;
  impl->kind = kind;
  impl->device_index = device_index;
  ASSIGN_OR_RETURN(impl->script, CompileScript(task, task.reference, "reference"));
  impl->script64 = impl->script;
  ASSIGN_OR_RETURN(impl->split, SplitScriptOf(task, impl->script));
  for (const InputSpec& input : task.inputs)
    if (!input.init.then.empty()) RETURN_IF_ERROR(CompileThen(task, input));
  if (!task.reference64.empty()) {
    ASSIGN_OR_RETURN(impl->script64, CompileScript(task, task.reference64, "reference64"));
  }
  impl->operators.may_assert_range = task.python_reference;
  impl->operators.elementwise = !task.python_reference;
  for (const Script* script : {&impl->script, &impl->script64}) {
    RETURN_IF_ERROR(CheckOptionalParameters(task, *script));
    AddOperators(*script, impl->operators);
  }
  ASSIGN_OR_RETURN(impl->script64, UnroundedScript(task, impl->script64));
  for (size_t i = 0; i < task.outputs.size(); ++i) {
    const OutputSpec& output = task.outputs[i];
    if (!IndexesIntermediate(task, output)) continue;
    ASSIGN_OR_RETURN(impl->intermediates[i],
                     CompileScript(task, IntermediateScript(task, output),
                                   "output `" + output.name + "`, index_into"));
  }
  Reference reference;
  reference.impl_ = std::move(impl);
  return reference;
}

const ReferenceOperators& Reference::operators() const { return impl_->operators; }

Result<BoundReference> Reference::Bind(const Dims& dims, std::span<const TensorView> inputs) const {
  c10::InferenceMode inference;
  auto bound = std::make_shared<BoundReference::Impl>();
  bound->unit = impl_->script.unit;
  bound->function = impl_->script.function;
  bound->task = impl_->task.id.value();
  bound->precision = impl_->task.precision;
  ASSIGN_OR_RETURN(bound->arguments, impl_->Arguments(impl_->script, dims, inputs, false, {}));
  const Values views = ViewOf(inputs, impl_->kind, impl_->device_index);
  if (impl_->task.python_reference)
    bound->in_python = [impl = impl_, dims, views] {
      return RunPythonReference(impl->task, dims, views, false);
    };
  std::vector<at::Tensor> updated, given;
  for (size_t p = 0; p < bound->arguments.size(); ++p)
    for (size_t i = 0; i < inputs.size(); ++i)
      if (IsUpdatedInPlace(impl_->task, impl_->task.inputs[i].name) &&
          bound->function->getSchema().arguments()[p].name() == impl_->task.inputs[i].name) {
        updated.push_back(bound->arguments[p].toTensor());
        given.push_back(TensorOf(views, i));
      }
  bound->updated = MakeValues(std::move(updated));
  bound->given = MakeValues(std::move(given));
  if (impl_->split.constants != nullptr) {
    try {
      torch::jit::Stack stack = bound->arguments;
      KeepPrecision(Precision::kFull);  // A constructor runs on the CPU, which has no TF32.
      impl_->split.constants->run(stack);
      for (const c10::IValue& constant : stack.back().toTupleRef().elements())
        bound->arguments.push_back(constant);
      KeepPrecision(bound->precision);
    } catch (const std::exception& exception) {
      return Wrap(FromException(exception), "task " + bound->task + ": the reference failed");
    }
    bound->function = impl_->split.call;
  }
  BoundReference reference;
  reference.impl_ = std::move(bound);
  return reference;
}

Result<Values> Reference::Run(const Dims& dims, std::span<const TensorView> inputs,
                              std::span<const BufferSpec> buffers) const {
  const CountedReference counted(false);
  return impl_->Call(impl_->script, dims, inputs, buffers, false);
}

Result<Values> Reference::RunIntermediates(const Dims& dims,
                                           std::span<const TensorView> inputs) const {
  if (impl_->intermediates.empty()) return Values();
  c10::InferenceMode inference;
  KeepPrecision(Precision::kFull);
  std::vector<at::Tensor> tensors(impl_->task.outputs.size());
  for (const auto& [output, script] : impl_->intermediates) {
    try {
      ASSIGN_OR_RETURN(torch::jit::Stack stack, impl_->Arguments(script, dims, inputs, false, {}));
      script.function->run(stack);
      tensors[output] = stack.back().toTensor();
    } catch (const std::exception& exception) {
      return Wrap(FromException(exception), "task " + impl_->task.id.value() + ": output `" +
                                                impl_->task.outputs[output].name +
                                                "`: index_into failed");
    }
  }
  return MakeValues(std::move(tensors));
}

Result<Values> Reference::RunExact(const Dims& dims, std::span<const TensorView> inputs,
                                   std::span<const BufferSpec> buffers, const Nudge& nudge,
                                   const Slicing& slicing) const {
  const CountedReference counted(true);
  const auto run = [&](const ReferenceCall& call) -> Result<Values> {
    ASSIGN_OR_RETURN(const Values values, impl_->Call(impl_->script64, call.dims, call.inputs,
                                                      call.buffers, true, nudge));
    const c10::InferenceMode inference;
    try {
      std::vector<at::Tensor> tensors;
      for (size_t i = 0; i < values.size(); ++i) {
        const at::Tensor& result = TensorOf(values, i);
        const at::Tensor exact = result.is_floating_point() ? Computable(result) : result;
        tensors.push_back(
            Saturated(exact, ScalarTypeOf(impl_->task.outputs[i].dtype)).contiguous());
      }
      return MakeValues(std::move(tensors));
    } catch (const std::exception& exception) {
      return Wrap(FromException(exception), "task " + impl_->task.id.value());
    }
  };
  Work().fp64_slices = std::max(Work().fp64_slices, static_cast<uint64_t>(slicing.count));
  if (slicing.count <= 1) return run({dims, inputs, buffers});
  return RunInSlices(impl_->task, {dims, inputs, buffers}, slicing,
                     {.kind = impl_->kind, .index = impl_->device_index}, run);
}

}  // namespace warpsmith
