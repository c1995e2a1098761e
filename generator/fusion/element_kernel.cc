#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "generator/fusion/accumulators.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

struct ElementSchedule {
  std::string scope;
  std::optional<Index> row_length;  // Set if a vector stays within rows of this length.
  int64_t width = 1;
  int64_t threads = 1;
  int64_t iterations = 1;     // Of a thread's grid-stride loop.
  int64_t blocks_per_sm = 0;  // Above 0, the grid is persistent.
  int64_t unroll = 1;         // Of the passes.
  OnlineSoftmax softmax = OnlineSoftmax::kNo;
  bool streaming = false;
};

ElementSchedule PickElementSchedule(const Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const bool host = target.is_host();
  const std::string scope = choices.NextScope(group.reduces_rows ? "columns" : "elements");
  const Index& rows = group.extents.at("row");
  const int64_t count = target.Typical(rows);
  ElementSchedule schedule{.scope = scope};
  int64_t natural = NaturalWidth(program, group);
  // Wide vectors must not leave the device short of threads.
  while (natural > 1 && count * group.extents.at("part").constant().value_or(1) / natural <
                            target.Parallelism() / 4)
    natural /= 2;
  if (const auto divisor = InnermostDivisor(group, "row")) {
    const bool aligned = target.IsMultiple(*divisor, std::min<int64_t>(natural, 4));
    if (choices.Pick(scope + ".indexing", {"flat", "rows"}, aligned ? "rows" : "flat") == "rows")
      schedule.row_length = divisor;
  }
  std::vector<int64_t> widths =
      VectorWidths(target, schedule.row_length.value_or(rows), !schedule.row_length);
  // Unrolling a window for many elements would take long to compile.
  int64_t statements = 0;
  for (const ValueId id : group.values.Reachable(group.Roots(), true)) {
    int64_t taps = 1;
    if (group.values[id].kind == Value::Kind::kWindow)
      for (const Index& loop : group.values[id].loops) taps *= target.Typical(ExtentOf(loop));
    statements += taps > 1 ? taps * 8 : 1;
  }
  constexpr int64_t kMostStatements = 640;
  std::erase_if(widths,
                [&](int64_t width) { return width > 1 && width * statements > kMostStatements; });
  schedule.width = choices.PickNumber(scope + ".vector", widths, natural);
  schedule.threads = choices.PickNumber(
      scope + ".threads", PowersOfTwo(host ? 1 : 32, target.device().max_threads_per_block),
      host ? 1 : 256);
  if (choices.Pick(scope + ".grid", {"exact", "persistent"}, host ? "persistent" : "exact") ==
      "exact")
    schedule.iterations = choices.PickNumber(scope + ".iterations", PowersOfTwo(1, 8), 1);
  else
    schedule.blocks_per_sm =
        choices.PickNumber(scope + ".blocks_per_sm", PowersOfTwo(1, 16), host ? 1 : 8);
  if (group.reduces_rows && target.unrolls_on_request())
    schedule.unroll = choices.PickNumber(scope + ".unroll", PowersOfTwo(1, 8), 4);
  schedule.softmax = PickOnlineSoftmax(program, group, scope, !host, choices);
  if (!host && schedule.width > 1)
    schedule.streaming = choices.PickFlag(scope + ".streaming", false);
  return schedule;
}

// Returns the most elements that the whole grid takes in one iteration.
Index LargestStride(const Index& rows, const ElementSchedule& schedule) {
  // A persistent grid follows the device that runs it, which may be larger than the target.
  constexpr int64_t kMostMultiprocessors = 1024;
  const int64_t per_block = schedule.threads * schedule.width;
  const Index blocks = CeilDiv(rows, per_block * schedule.iterations);
  if (schedule.blocks_per_sm == 0) return blocks * per_block;
  return Min(blocks, kMostMultiprocessors * schedule.blocks_per_sm) * per_block;
}

// Writes the work for the vector or the element that starts at `row`.
void WriteElements(KernelText& text, VectorText& vector, const Group& group,
                   const ElementSchedule& schedule) {
  const int64_t parts = group.extents.at("part").constant().value_or(1);
  if (parts > 1) text.Declare("part", "blockIdx.y");
  vector.Begin("row", "row", !schedule.row_length);
  for (const RowPass& pass : RowPasses(group, schedule.softmax != OnlineSoftmax::kNo)) {
    const std::vector<ValueId> roots = pass.Roots(group.values);
    text.traffic().BeginPass();
    vector.Prepare(roots);
    Accumulators accumulators(
        text, pass,
        vector.vectorized() ? Accumulators::Layout::kPerRow : Accumulators::Layout::kSingle,
        pass.Length(group, text.program().target()), schedule.softmax);
    const std::string col = pass.variable.empty() ? "col" : pass.variable;
    const std::string length = pass.variable.empty() ? "1" : text.IndexText(group.extents.at(col));
    if (schedule.unroll > 1) text.Line(fmt::format("#pragma unroll {}", schedule.unroll));
    text.Open(fmt::format("for ({0} {1} = {2}; {1} < {3}; {4})", text.index_type(), col,
                          pass.partial ? "part" : "0", length,
                          pass.partial ? col + " += kParts" : "++" + col));
    text.Bind(col, col);
    if (pass.partial && !pass.variable.empty()) text.Cover(group.extents.at(col) + parts);
    vector.ForEach(roots, pass.stores, [&] { accumulators.Update(col); });
    text.Close();
    accumulators.Finish();
  }
  if (const auto stores = RowStores(group); !stores.empty()) vector.ForEach({}, stores, nullptr);
}

}  // namespace

void WriteElementKernel(Program& program, const Group& original, Choices& choices) {
  const ElementSchedule schedule = PickElementSchedule(program, original, choices);
  const Group group =
      schedule.row_length ? SplitVariable(original, "row", *schedule.row_length) : original;
  const Index& rows = group.extents.at("row");
  const int64_t parts = group.extents.at("part").constant().value_or(1);
  KernelText text(program, group, {"col", "count", "first", "kParts"});
  const std::string& index = text.index_type();
  text.Constant("kThreads", schedule.threads);
  if (parts > 1) text.Constant("kParts", parts);
  const std::string thread = index + "(blockIdx.x) * kThreads + threadIdx.x";
  const std::string stride = fmt::format("{}(gridDim.x) * kThreads", index);
  text.Cover(rows + LargestStride(rows, schedule));
  VectorText scalar(text, group, std::nullopt);
  if (schedule.width == 1) {
    text.Open(fmt::format("for ({} row = {}; row < {}; row += {})", index, thread,
                          text.IndexText(rows), stride));
    WriteElements(text, scalar, group, schedule);
    text.Close();
  } else {
    text.Constant("kVec", schedule.width);
    VectorText vector(text, group, schedule.width);
    vector.set_streaming(schedule.streaming);
    WriteElements(text, vector, group, schedule);
    const std::string fast =
        text.EndFunction("vectorized", index + " row", "Computes kVec adjacent results.");
    WriteElements(text, scalar, group, schedule);
    const std::string slow = text.EndFunction(
        "single", index + " row", "Computes one result of a tail or of a misaligned tensor.");
    const std::string aligned = vector.Condition();
    const bool specialize = PickConstantSizes(text, schedule.scope, choices);
    text.Line(fmt::format("const {} count = {};", index, text.IndexText(rows)));
    text.Open(fmt::format("for ({} first = ({}) * kVec; first < count; first += {} * kVec)", index,
                          thread, stride));
    text.Open(fmt::format("if ({}first + kVec <= count)", aligned.empty() ? "" : aligned + " && "));
    text.Call(fast + "first);", specialize);
    text.Else();
    text.Line("#pragma unroll 1");
    text.Open(fmt::format("for ({} row = first; row < first + kVec && row < count; ++row)", index));
    text.Line(slow + "row);");
    text.Close();
    text.Close();
    text.Close();
  }
  std::string blocks = fmt::format("ceil_div({}, {})", program.SizeText(rows),
                                   schedule.threads * schedule.width * schedule.iterations);
  if (schedule.blocks_per_sm > 0)
    blocks = fmt::format("min({}, sm_count * {})", blocks, schedule.blocks_per_sm);
  LaunchSpec launch{.grid = {blocks}, .block = {std::to_string(schedule.threads)}};
  if (parts > 1) launch.grid.push_back(std::to_string(parts));
  text.EndKernel(group.reduces_rows ? "columns" : "elementwise",
                 group.reduces_rows ? "Each thread reduces its own columns."
                                    : "A grid-stride loop covers all elements.",
                 std::move(launch));
}

}  // namespace warpsmith::fusion
