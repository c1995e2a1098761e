#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "common/model/dtype.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// Emits the loop in which each thread inserts its elements into a sorted list.
void WriteInsertion(KernelText& text, const Group& group, VectorText& vector, bool largest) {
  const std::string scale = vector.vectorized() ? " * kVec" : "";
  // PyTorch sorts NaN above every number.
  const auto precedes = [&](const std::string& a, const std::string& b) {
    const Dtype dtype = group.values[group.operands[0]].dtype;
    return largest ? IsBetterText(true, dtype, a, b) : IsBetterText(true, dtype, b, a);
  };
  text.Open(fmt::format("for ({0} col = lane{1}; col < {2}; col += kThreadsPerRow{1})",
                        text.index_type(), scale, text.IndexText(group.extents.at("col"))));
  vector.Begin("col", "col");
  vector.ForEach(group.operands, {}, [&] {
    const std::string value = text.Name(group.operands[0]);
    text.Open(fmt::format("if (({}) || where[kCount - 1] == kEmpty)",
                          precedes(value, "best[kCount - 1]")));
    text.Line(fmt::format("best[kCount - 1] = {};", value));
    text.Line(fmt::format("where[kCount - 1] = col{};", vector.vectorized() ? " + e" : ""));
    text.Line("#pragma unroll");
    text.Open("for (int slot = kCount - 1; slot > 0; --slot)");
    text.Open(fmt::format("if (({}) || where[slot - 1] == kEmpty)",
                          precedes("best[slot]", "best[slot - 1]")));
    text.Line("std::swap(best[slot], best[slot - 1]);");
    text.Line("std::swap(where[slot], where[slot - 1]);");
    text.Close();
    text.Close();
    text.Close();
  });
  text.Close();
}

// Emits the rounds in which the best head of all lists is taken and stored.
void WriteMerge(KernelText& text, const Group& group, const std::string& operation,
                int64_t threads) {
  const Dtype dtype = group.values[group.operands[0]].dtype;
  text.Line("#pragma unroll 1");
  text.Open(fmt::format("for ({} rank = 0; rank < kCount; ++rank)", text.index_type()));
  text.Bind("rank", "rank");
  if (threads == 1) {
    text.Line(fmt::format("const {} winner = where[0];", text.index_type()));
  } else {
    text.Line(fmt::format("const {} head = {};", AccumulatorType(dtype),
                          AllReduceText(operation, dtype, "best[0]", threads)));
    text.Line("// A NaN differs from itself, and still has to win its round.");
    text.Line(fmt::format(
        "const {} winner = {};", text.index_type(),
        AllReduceText("min", Dtype::kInt32,
                      "best[0] == head || (best[0] != best[0] && head != head) ? where[0] : kEmpty",
                      threads)));
  }
  text.Open("if (where[0] == winner)");
  text.DefineAnchor("int64_t(winner)");
  for (const Store& store : group.stores) text.EmitStore(store);
  text.Line("#pragma unroll");
  text.Open("for (int slot = 1; slot < kCount; ++slot)");
  text.Line("best[slot - 1] = best[slot];");
  text.Line("where[slot - 1] = where[slot];");
  text.Close();
  text.Line(fmt::format("best[kCount - 1] = {};", IdentityText(operation, dtype)));
  text.Line("where[kCount - 1] = kEmpty;");
  text.Close();
  text.Close();
}

}  // namespace

void WriteTopKKernel(Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const bool largest = program.graph()[group.anchor].name == "largest";
  const Dtype dtype = group.values[group.operands[0]].dtype;
  const std::string operation = largest ? "max" : (IsFloating(dtype) ? "fmin" : "min");
  const std::string scope = choices.NextScope("topk");
  const int64_t length = target.Typical(group.extents.at("col"));
  const int64_t count = target.Typical(group.extents.at("rank"));
  std::vector<int64_t> counts = PowersOfTwo(kWarpSize, std::min<int64_t>(length, 256));
  counts.insert(counts.begin(), 1);
  const RowThreads threads =
      PickRowThreads(target, scope, counts, std::max(kWarpSize, length / 256), choices);
  std::vector<int64_t> widths = VectorWidths(target, group.extents.at("col"), false);
  // Each element of a vector unrolls the insertion again.
  std::erase_if(widths, [&](int64_t width) { return width * count > 2 * kMaxTopK; });
  const int64_t width = choices.PickNumber(scope + ".vector", widths,
                                           target.is_host() ? 1 : NaturalWidth(program, group));

  KernelText text(
      program, group,
      {"lane", "best", "where", "slot", "head", "winner", "aligned", "kCount", "kEmpty"});
  threads.Declare(text, group.extents.at("row"));
  text.Constant("kCount", count);
  text.Cover(group.extents.at("col") + threads.per_row * width);
  text.Line(
      fmt::format("constexpr {0} kEmpty = std::numeric_limits<{0}>::max();", text.index_type()));
  text.Bind("row", "row");
  text.Hoist(group.operands);
  text.Line(fmt::format("{} best[kCount];", AccumulatorType(dtype)));
  text.Line(text.index_type() + " where[kCount];");
  text.Line("#pragma unroll");
  text.Open("for (int slot = 0; slot < kCount; ++slot)");
  text.Line(fmt::format("best[slot] = {};", IdentityText(operation, dtype)));
  text.Line("where[slot] = kEmpty;");
  text.Close();
  VectorText scalar(text, group, std::nullopt);
  if (width > 1) {
    text.Constant("kVec", width);
    VectorText vector(text, group, width);
    text.Branch(
        [&] {
          WriteInsertion(text, group, vector, largest);
          return vector.Condition();
        },
        [&] { WriteInsertion(text, group, scalar, largest); });
  } else {
    WriteInsertion(text, group, scalar, largest);
  }
  WriteMerge(text, group, operation, threads.per_row);
  text.EndKernel(
      "top_k",
      "Each thread keeps a sorted list of its best elements, and the row's lists are merged.",
      threads.Launch(program, group.extents.at("row")));
}

}  // namespace warpsmith::fusion
