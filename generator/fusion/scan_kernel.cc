#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

struct Scan {
  std::string operation;
  Dtype dtype = Dtype::kFloat32;
  std::string identity;

  [[nodiscard]] std::string Combine(const std::string& a, const std::string& b) const {
    return CombineText(operation, dtype, a, b);
  }
};

void WriteSequentialScan(KernelText& text, const Group& group, const Scan& scan) {
  // PyTorch's CPU kernels accumulate float32 in float64, and long rows need that precision.
  const bool wide = text.program().target().is_host() && IsFloating(scan.dtype);
  text.Bind("row", "row");
  text.Hoist(group.Roots());
  text.Line(
      fmt::format("{} carry = {};", wide ? "double" : AccumulatorType(scan.dtype), scan.identity));
  text.Open(fmt::format("for ({} col = 0; col < {}; ++col)", text.index_type(),
                        text.IndexText(group.extents.at("col"))));
  text.Bind("col", "col");
  text.Accumulate(scan.operation, "carry", group.operands[0]);
  text.DefineAnchor(wide ? fmt::format("{}(carry)", AccumulatorType(scan.dtype)) : "carry");
  for (const Store& store : group.stores) text.EmitStore(store);
  text.Close();
}

// Emits `before`, the combination of all earlier threads' `own`, and advances `carry`.
void WriteThreadScan(KernelText& text, const Scan& scan, int64_t threads) {
  const std::string type = AccumulatorType(scan.dtype);
  text.Line("#pragma unroll");
  text.Open("for (int offset = 1; offset < 32; offset *= 2)");
  text.Line(fmt::format("const {} other = __shfl_up_sync(0xffffffffu, own, offset);", type));
  text.Line(fmt::format("if (lane % 32 >= offset) own = {};", scan.Combine("other", "own")));
  text.Close();
  text.Line(fmt::format("{} before = __shfl_up_sync(0xffffffffu, own, 1);", type));
  text.Line(fmt::format("if (lane % 32 == 0) before = {};", scan.identity));
  if (threads == kWarpSize) {
    text.Line(fmt::format("before = {};", scan.Combine("carry", "before")));
    text.Line("own = __shfl_sync(0xffffffffu, own, 31);");
    text.Line(fmt::format("carry = {};", scan.Combine("carry", "own")));
    return;
  }
  text.Line(fmt::format("__shared__ {} warp_totals[kThreads / 32];", type));
  text.Line("if (lane % 32 == 31) warp_totals[lane / 32] = own;");
  text.Line("__syncthreads();");
  text.Open("for (int warp = 0; warp < kThreads / 32; ++warp)");
  text.Line(fmt::format("if (warp == lane / 32) before = {};", scan.Combine("carry", "before")));
  text.Line(fmt::format("carry = {};", scan.Combine("carry", "warp_totals[warp]")));
  text.Close();
  text.Line("__syncthreads();");
}

void WriteParallelScan(KernelText& text, const Group& group, const Scan& scan, VectorText& vector,
                       int64_t threads) {
  const std::string type = AccumulatorType(scan.dtype);
  const std::string length = text.IndexText(group.extents.at("col"));
  const std::string scale = vector.vectorized() ? " * kVec" : "";
  const std::string prefix = vector.vectorized() ? "prefix[e]" : "prefix";
  text.Bind("row", "row");
  text.Hoist(group.Roots());
  text.Line(fmt::format("{} carry = {};", type, scan.identity));
  text.Open(fmt::format("for ({} first = 0; first < {}; first += kThreadsPerRow{})",
                        text.index_type(), length, scale));
  text.Line(fmt::format("const {} col = first + lane{};", text.index_type(), scale));
  text.Line(fmt::format("{} own = {}, prefix{};", type, scan.identity,
                        vector.vectorized() ? "[kVec]" : ""));
  text.Open(fmt::format("if (col < {})", length));
  vector.Begin("col", "col");
  vector.ForEach(group.operands, {}, [&] {
    text.Accumulate(scan.operation, "own", group.operands[0]);
    text.Line(prefix + " = own;");
  });
  text.Close();
  WriteThreadScan(text, scan, threads);
  text.traffic().BeginPass();
  text.Open(fmt::format("if (col < {})", length));
  vector.Begin("col", "col");
  vector.ForEach({}, group.stores,
                 [&] { text.DefineAnchor("(" + scan.Combine("before", prefix) + ")"); });
  text.Close();
  text.Close();
}

}  // namespace

void WriteScanKernel(Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const Node& anchor = program.graph()[group.anchor];
  const Dtype dtype = group.values[group.operands[0]].dtype;
  const Scan scan{anchor.name, dtype, IdentityText(anchor.name, dtype)};
  const std::string scope = choices.NextScope("scan");
  const Index& rows = group.extents.at("row");
  const int64_t length = target.Typical(group.extents.at("col"));
  std::vector<int64_t> counts = PowersOfTwo(kWarpSize, std::min<int64_t>(length, 1024));
  counts.insert(counts.begin(), 1);
  const bool adjacent = anchor.axes[0] + 1 == anchor.shape.size();
  const RowThreads threads =
      PickRowThreads(target, scope, counts,
                     adjacent ? std::clamp<int64_t>(length / 16, kWarpSize, 256) : 1, choices);
  const int64_t width =
      threads.per_row == 1
          ? 1
          : choices.PickNumber(scope + ".vector",
                               VectorWidths(target, group.extents.at("col"), false),
                               NaturalWidth(program, group));

  KernelText text(program, group,
                  {"lane", "carry", "own", "other", "before", "prefix", "first", "offset", "warp",
                   "warp_totals"});
  text.Cover(group.extents.at("col") + threads.per_row * width);
  VectorText scalar(text, group, std::nullopt);
  if (width > 1) {
    const std::string parameters = text.index_type() + " row, int lane";
    VectorText vector(text, group, width);
    WriteParallelScan(text, group, scan, vector, threads.per_row);
    const std::string fast =
        text.EndFunction("vectorized", parameters, "Scans a row in aligned vectors.");
    WriteParallelScan(text, group, scan, scalar, threads.per_row);
    const std::string slow = text.EndFunction("general", parameters, "Scans a row of any length.");
    threads.Declare(text, rows);
    text.Constant("kVec", width);
    CallEither(text, vector.Condition(), fast + "row, lane);", slow + "row, lane);");
  } else {
    threads.Declare(text, rows);
    if (threads.per_row == 1)
      WriteSequentialScan(text, group, scan);
    else
      WriteParallelScan(text, group, scan, scalar, threads.per_row);
  }
  text.EndKernel("scan_rows",
                 "Each row has kThreadsPerRow threads, which carry its total from step to step.",
                 threads.Launch(program, rows));
}

}  // namespace warpsmith::fusion
