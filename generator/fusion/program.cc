#include "generator/fusion/program.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <string_view>
#include <utility>

#include "common/model/tasks/plan.h"
#include "common/suite/plan_file.h"
#include "common/suite/resolve.h"
#include "common/suite/task_shapes.h"

namespace warpsmith::fusion {
namespace {

// A task may give these names to its tensors and dimensions.
constexpr std::string_view kReservedWords =
    " alignas alignof and asm auto bitand bitor bool break case catch char class compl concept "
    "const"
    " continue default delete do double else enum explicit export extern false float for friend "
    "goto"
    " if inline int long mutable namespace new not operator or private protected public register"
    " requires return short signed sizeof static struct switch template this throw true try typedef"
    " typename union unsigned using virtual void volatile while xor"
    " blockDim blockIdx gridDim threadIdx warpSize vec min max ceil_div fabs fmod floor ceil trunc "
    "rint"
    " sqrt rsqrt exp expm1 log log1p pow tanh erf sin cos std linux unix NAN INFINITY NULL"
    " fma fmaf memcpy fmin fminf to_float from_float fast_erf fast_exp fast_expm1 fast_log1p "
    "fast_tanh"
    " fmax fmaxf expf row_reduce sm_count warp_size max_shared ";

std::string Quoted(const std::vector<std::string>& texts) {
  const std::string joined = fmt::format("{}", fmt::join(texts, ", "));
  const bool plain =
      std::ranges::all_of(joined, [](char c) { return std::isalnum(c) != 0 || c == '_'; });
  return plain ? joined : "\"" + joined + "\"";
}

std::string LaunchText(const LaunchSpec& launch) {
  if (launch.op != LibraryOp::kNone) {
    std::string text = fmt::format("  - {{op: {}, args: {}, out: {}", ToString(launch.op),
                                   Quoted(launch.args), launch.out);
    for (const auto& [name, sizes] : launch.settings)
      text += fmt::format(", {}: {}", name, Quoted(sizes));
    return text + "}\n";
  }
  std::string text = fmt::format("  - kernel: {}\n    grid: {}\n    block: {}\n", launch.kernel,
                                 Quoted(launch.grid), Quoted(launch.block));
  if (launch.shared != "0") text += fmt::format("    shared: {}\n", Quoted({launch.shared}));
  if (!launch.cluster.empty()) text += fmt::format("    cluster: {}\n", Quoted(launch.cluster));
  return text + fmt::format("    args: {}\n", Quoted(launch.args));
}

Status CheckCount(std::string_view what, size_t count, size_t limit) {
  if (count <= limit) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("the candidate needs {} {}; the limit is {}", count, what, limit));
}

}  // namespace

std::string Identifiers::Fresh(const std::string& wanted) {
  for (int i = 0;; ++i) {
    const bool digit = std::isdigit(wanted.back()) != 0;
    std::string name = i == 0 ? wanted : fmt::format("{}{}{}", wanted, digit ? "_" : "", i);
    if (kReservedWords.find(" " + name + " ") == std::string_view::npos &&
        taken_.insert(name).second)
      return name;
  }
}

Program::Program(const Fused& fused, const Target& target, MathOptions math)
    : fused_(&fused), target_(&target), math_(math) {
  const Task& task = target.task();
  for (const InputSpec& input : task.inputs) names_.Reserve(input.name);
  for (const OutputSpec& output : task.outputs) names_.Reserve(output.name);
  for (const ScalarSpec& scalar : task.scalars) names_.Reserve(scalar.name);
  for (const auto& [name, size] : target.cases().front()) names_.Reserve(name);
  AssignBuffers();
  for (NodeId id = 0; id < graph().size(); ++id)
    if (IsFloat8(graph()[id].dtype)) Include("cuda_fp8.h");
}

void Program::AssignBuffers() {
  for (NodeId id = 0; id < graph().size(); ++id)
    if (graph()[id].kind == Node::Kind::kInput) buffers_[id] = graph()[id].name;
  for (const Graph::Output& output : graph().outputs()) buffers_[output.node] = output.name;
  const std::vector<Group>& groups = fused_->groups;
  std::map<NodeId, size_t> last_use;
  for (size_t step = 0; step < groups.size(); ++step)
    for (const NodeId read : groups[step].Reads(graph())) last_use[read] = step;

  std::vector<size_t> busy_until;
  for (size_t step = 0; step < groups.size(); ++step) {
    for (const NodeId id : groups[step].Writes()) {
      if (buffers_.contains(id)) continue;
      const Node& node = graph()[id];
      size_t temp = 0;
      while (temp < temps_.size() &&
             (busy_until[temp] >= step || graph()[temps_[temp]].dtype != node.dtype ||
              graph()[temps_[temp]].shape != node.shape))
        ++temp;
      if (temp == temps_.size()) {
        temps_.push_back(id);
        busy_until.push_back(0);
        TempSpec spec{.name = names_.Fresh(fmt::format("temp{}", temp)), .dtype = node.dtype};
        for (const Index& size : node.shape) spec.shape.push_back(SizeText(size));
        plan_.temps.push_back(std::move(spec));
      }
      busy_until[temp] = std::max(step, last_use[id]);
      buffers_[id] = plan_.temps[temp].name;
    }
  }
}

std::string Program::SizeText(const Index& size) {
  return size.Print([this](const Atom& atom) { return SizeName(atom); });
}

std::string Program::SizeName(const Atom& size) {
  if (size.kind == Atom::Kind::kDimension) return size.name;
  if (const auto known = sizes_.find(size.key); known != sizes_.end()) return known->second;
  const std::string a = SizeText(size.a);
  const std::string b = SizeText(size.b);
  std::string text = a;
  if (size.kind == Atom::Kind::kMin || size.kind == Atom::Kind::kMax) {
    text = fmt::format("{}({}, {})", size.kind == Atom::Kind::kMin ? "min" : "max", a, b);
  } else if (size.kind != Atom::Kind::kSize) {
    // The divisor is zero only in an empty tensor.
    text = fmt::format("{} {} {}", size.a.terms().size() > 1 ? "(" + a + ")" : a,
                       size.kind == Atom::Kind::kQuotient ? '/' : '%',
                       size.b.constant() ? b : fmt::format("max({}, 1)", b));
  }
  plan_.let.push_back({names_.Fresh(fmt::format("size{}", plan_.let.size())), text});
  return sizes_[size.key] = plan_.let.back().name;
}

void Program::AddKernel(LaunchSpec launch, const std::string& text, Traffic traffic) {
  traffic_.push_back(std::move(traffic));
  plan_.launches.push_back(std::move(launch));
  kernels_ += (kernels_.empty() ? "" : "\n") + text;
}

void Program::AddLibraryStep(NodeId id) {
  const Node& node = graph()[id];
  traffic_.push_back(LibraryTraffic(graph(), id, target()));
  LaunchSpec step{.op = node.op, .out = BufferName(id)};
  for (const NodeId operand : node.operands) step.args.push_back(BufferName(operand));
  for (const auto& [name, text] : node.settings) step.settings[name] = {text};
  const auto set = [&](const char* name, const std::vector<int64_t>& numbers, int64_t usual) {
    if (std::ranges::all_of(numbers, [&](int64_t number) { return number == usual; })) return;
    for (const int64_t number : numbers) step.settings[name].push_back(std::to_string(number));
  };
  const Convolution& by = node.convolution;
  set("stride", by.stride, 1);
  set("padding", by.padding, 0);
  set("dilation", by.dilation, 1);
  set("output_padding", by.output_padding, 0);
  if (!node.indices.empty())
    step.settings["groups"] = {SizeText(node.indices[0])};
  else
    set("groups", {by.groups}, 1);
  plan_.launches.push_back(std::move(step));
}

Status Program::CheckTempBytes() const {
  for (const Case& listed : CasesOf(target_->task(), target_->device().kind)) {
    ASSIGN_OR_RETURN(const auto buffers, TaskBuffers(target_->task(), listed.dims));
    int64_t task_bytes = 0;
    for (const BufferSpec& buffer : buffers) task_bytes += static_cast<int64_t>(BytesOf(buffer));
    const Dims values = Target::ValuesOf(target_->task(), listed);
    int64_t bytes = 0;
    for (const NodeId id : temps_)
      bytes += Product(graph()[id].shape).Evaluate(values) *
               static_cast<int64_t>(SizeOf(graph()[id].dtype));
    const int64_t limit = TempLimit(task_bytes);
    RETURN_IF_ERROR(
        CheckCount("bytes of temps", static_cast<size_t>(bytes), static_cast<size_t>(limit)));
  }
  return {};
}

Result<std::string> Program::Finish() const {
  RETURN_IF_ERROR(CheckCount("launches", plan_.launches.size(), kMaxLaunches));
  RETURN_IF_ERROR(CheckCount("temps", plan_.temps.size(), kMaxPlanTemps));
  RETURN_IF_ERROR(CheckCount("named sizes", plan_.let.size(), kMaxPlanLets));
  RETURN_IF_ERROR(CheckTempBytes());
  std::string text = "/* warpsmith\n";
  if (!plan_.let.empty()) text += "let:\n";
  for (const NamedText& let : plan_.let)
    text += fmt::format("  {}: {}\n", let.name, Quoted({let.text}));
  if (!plan_.temps.empty()) text += "temps:\n";
  for (const TempSpec& temp : plan_.temps) {
    RETURN_IF_ERROR(CheckCount("axes in a temp", temp.shape.size(), kMaxPlanRank));
    text += fmt::format("  {}: {{dtype: {}, shape: {}}}\n", temp.name, ToString(temp.dtype),
                        temp.shape.empty() ? "1" : Quoted(temp.shape));
  }
  text += "launches:\n";
  for (const LaunchSpec& launch : plan_.launches) {
    RETURN_IF_ERROR(CheckCount("arguments in a launch", launch.args.size(), kMaxArguments));
    text += LaunchText(launch);
  }
  RETURN_IF_ERROR(CheckCount("bytes of launch plan", text.size(), kMaxPlanBytes));
  text += "*/\n";
  for (const std::string& header : headers_) text += fmt::format("#include <{}>\n", header);
  text += kernels_;
  RETURN_IF_ERROR(CheckCount("bytes of source", text.size(), kMaxCandidateBytes));
  return text;
}

}  // namespace warpsmith::fusion
