#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "common/model/tensors/dtype.h"
#include "common/suite/resolve.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/row_threads.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// The values that a kernel compares. Integer keys have the order of float32 elements, with the best
// element as the largest key. They need no tests for NaN, and every key exceeds an empty slot's.
struct Ranking {
  bool largest = true;
  Dtype element_dtype = Dtype::kFloat32;
  bool integer_keys = false;

  [[nodiscard]] Dtype dtype() const { return integer_keys ? Dtype::kInt32 : element_dtype; }
  [[nodiscard]] std::string operation() const {
    if (largest || integer_keys) return "max";
    return IsFloating(element_dtype) ? "fmin" : "min";
  }
  [[nodiscard]] std::string Worst() const { return IdentityText(operation(), dtype()); }

  // Emits the statements that the compared value of an element needs, and returns its name.
  std::string Emit(KernelText& text, ValueId element) const {
    std::string value = text.Name(element);
    if (!integer_keys) return value;
    text.Line("// Both zeros get the same key, and NaN is above every number.");
    text.Line(fmt::format("const int bits = {0} != {0} ? 0x7fc00000 : __float_as_int({0} + 0.0f);",
                          value));
    text.Line(
        fmt::format("const int key = {}bits ^ (bits >> 31 & 0x7fffffff);", largest ? "" : "~"));
    return "key";
  }
};

// Appends a value to a thread's list, and swaps it forward to its place.
void InsertValue(KernelText& text, const Ranking& ranking, const std::string& value,
                 const std::string& position) {
  // PyTorch sorts NaN above every number.
  const auto precedes = [&](const std::string& a, const std::string& b) {
    return ranking.largest ? IsBetterText(true, ranking.dtype(), a, b)
                           : IsBetterText(true, ranking.dtype(), b, a);
  };
  text.Open(
      fmt::format("if (({}) || where[kCount - 1] == kEmpty)", precedes(value, "best[kCount - 1]")));
  text.Line(fmt::format("best[kCount - 1] = {};", value));
  text.Line(fmt::format("where[kCount - 1] = {};", position));
  text.Line("#pragma unroll");
  text.Open("for (int slot = kCount - 1; slot > 0; --slot)");
  text.Open(fmt::format("if (({}) || where[slot - 1] == kEmpty)",
                        precedes("best[slot]", "best[slot - 1]")));
  text.Line("std::swap(best[slot], best[slot - 1]);");
  text.Line("std::swap(where[slot], where[slot - 1]);");
  text.Close();
  text.Close();
  text.Close();
}

// Moves the smaller keys of a thread's list back by one slot. A thread that has a row to itself
// needs no first test, because the row is short and some thread of its warp usually inserts.
void InsertKey(KernelText& text, const std::string& key, const std::string& position) {
  text.Open(fmt::format("if (kThreadsPerRow == 1 || {} > best[kCount - 1])", key));
  text.Line("#pragma unroll");
  text.Open("for (int slot = kCount - 1; slot >= 0; --slot)");
  text.Open(fmt::format("if ({} > best[slot])", key));
  text.Open("if (slot + 1 < kCount)");
  text.Line("best[slot + 1] = best[slot];");
  text.Line("where[slot + 1] = where[slot];");
  text.Close();
  text.Line(fmt::format("best[slot] = {};", key));
  text.Line(fmt::format("where[slot] = {};", position));
  text.Close();
  text.Close();
  text.Close();
}

// Emits the loop in which each thread inserts its elements into a sorted list.
void WriteInsertion(KernelText& text, const Group& group, VectorText& vector,
                    const Ranking& ranking) {
  const std::string scale = vector.vectorized() ? " * kVec" : "";
  text.Open(fmt::format("for ({0} col = lane{1}; col < {2}; col += kThreadsPerRow{1})",
                        text.index_type(), scale, text.IndexText(group.extents.at("col"))));
  vector.Begin("col", "col");
  vector.ForEach(group.operands, {}, [&] {
    const std::string value = ranking.Emit(text, group.operands[0]);
    const std::string position = vector.vectorized() ? "col + e" : "col";
    if (ranking.integer_keys)
      InsertKey(text, value, position);
    else
      InsertValue(text, ranking, value, position);
  });
  text.Close();
}

// Emits the loop in which a warp inserts its elements into one list, whose slot i is in lane i.
// The list's last key rejects all but about k log(length / k) elements of a row in random order.
void WriteWarpInsertion(KernelText& text, const Group& group, VectorText& vector,
                        const Ranking& ranking) {
  const std::string& index = text.index_type();
  const std::string length = text.IndexText(group.extents.at("col"));
  const char* width = vector.vectorized() ? "kVec" : "1";
  const auto for_each_key = [&](const std::string& statement) {
    text.Line("#pragma unroll");
    text.Line(fmt::format("for (int e = {} - 1; e >= 0; --e) {}", width, statement));
  };
  text.Open(fmt::format("for ({} first = 0; first < {}; first += 32 * {})", index, length, width));
  text.Line(fmt::format("const {} col = first + lane * {};", index, width));
  text.Line(fmt::format("int keys[{}];", width));
  for_each_key("keys[e] = kWorst;");
  text.Open(fmt::format("if (col < {})", length));
  vector.Begin("col", "col");
  vector.ForEach(group.operands, {}, [&] {
    const std::string key = ranking.Emit(text, group.operands[0]);
    text.Line(fmt::format("keys[{}] = {};", vector.vectorized() ? "e" : "0", key));
  });
  text.Close();
  text.Open("while (true)");
  text.Line("int head = kWorst;");
  for_each_key("head = max(head, keys[e]);");
  text.Line("head = __reduce_max_sync(0xffffffffu, head);");
  text.Line("if (head <= threshold) break;");
  text.Line(fmt::format("int winner = 32 * {};", width));
  for_each_key(fmt::format("if (keys[e] == head) winner = lane * {} + e;", width));
  text.Line("winner = __reduce_min_sync(0xffffffffu, winner);");
  for_each_key(fmt::format("if (winner == lane * {} + e) keys[e] = kWorst;", width));
  text.Line("const int previous = __shfl_up_sync(0xffffffffu, best, 1);");
  text.Line(fmt::format("const {} previous_where = __shfl_up_sync(0xffffffffu, where, 1);", index));
  text.Open("if (head > best)");
  text.Line("const bool shifts = lane > 0 && head > previous;");
  text.Line("best = shifts ? previous : head;");
  text.Line("where = shifts ? previous_where : first + winner;");
  text.Close();
  text.Line("threshold = __shfl_sync(0xffffffffu, best, kCount - 1);");
  text.Close();
  text.Close();
}

// Emits the rounds in which the best head of all lists is taken and stored.
void WriteMerge(KernelText& text, const Group& group, const Ranking& ranking, int64_t threads) {
  const Dtype dtype = ranking.dtype();
  text.Line("#pragma unroll 1");
  text.Open(fmt::format("for ({} rank = 0; rank < kCount; ++rank)", text.index_type()));
  text.Bind("rank", "rank");
  if (threads == 1) {
    text.Line(fmt::format("const {} winner = where[0];", text.index_type()));
  } else {
    text.Line(fmt::format("const {} head = {};", AccumulatorType(dtype),
                          AllReduceText(ranking.operation(), dtype, "best[0]", threads)));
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
  text.Line(fmt::format("best[kCount - 1] = {};", ranking.Worst()));
  text.Line("where[kCount - 1] = kEmpty;");
  text.Close();
  text.Close();
}

void DeclareThreadLists(KernelText& text, const Ranking& ranking) {
  text.Line(fmt::format("{} best[kCount];", AccumulatorType(ranking.dtype())));
  text.Line(text.index_type() + " where[kCount];");
  text.Line("#pragma unroll");
  text.Open("for (int slot = 0; slot < kCount; ++slot)");
  text.Line(fmt::format("best[slot] = {};", ranking.Worst()));
  text.Line("where[slot] = kEmpty;");
  text.Close();
}

void DeclareWarpList(KernelText& text, const Ranking& ranking) {
  text.Line(fmt::format("constexpr int kWorst = {};", ranking.Worst()));
  text.Line("int best = kWorst, threshold = kWorst;");
  text.Line(text.index_type() + " where = kEmpty;");
}

void StoreWarpList(KernelText& text, const Group& group) {
  text.Open("if (lane < kCount)");
  text.Declare("rank", "lane");
  text.DefineAnchor("int64_t(where)");
  for (const Store& store : group.stores) text.EmitStore(store);
  text.Close();
}

// Returns the default number of a GPU's threads per row.
int64_t TopKThreads(const Target& target, const Group& group) {
  // Up to this length, most elements enter a list, which costs a thread less than it costs a warp.
  constexpr int64_t kShortRow = 256;
  const int64_t length = target.Typical(group.extents.at("col"));
  const int64_t least = target.Parallelism() / 2;
  const int64_t rows = target.Typical(group.extents.at("row"));
  if (length <= kShortRow && rows >= least) return 1;
  return rows * kWarpSize >= least ? kWarpSize : std::max(kWarpSize, length / 256);
}

}  // namespace

void WriteTopKKernel(Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const std::string scope = choices.NextScope("topk");
  const int64_t length = target.Typical(group.extents.at("col"));
  const int64_t count = target.Typical(group.extents.at("rank"));
  std::vector<int64_t> counts = PowersOfTwo(kWarpSize, std::min<int64_t>(length, 256));
  counts.insert(counts.begin(), 1);
  const RowThreads threads =
      PickRowThreads(target, scope, counts, TopKThreads(target, group), choices);
  Ranking ranking{.largest = program.graph()[group.anchor].name == "largest",
                  .element_dtype = group.values[group.operands[0]].dtype};
  ranking.integer_keys = ranking.element_dtype == Dtype::kFloat32 &&
                         choices.PickFlag(scope + ".integer_keys", !target.is_host());
  constexpr int kAmpere = 80;  // Earlier GPUs lack __reduce_max_sync.
  const bool warp_list =
      ranking.integer_keys && threads.per_row == kWarpSize &&
      (target.is_host() || ComputeCapability(target.device().architecture) >= kAmpere);
  std::vector<int64_t> widths = VectorWidths(target, group.extents.at("col"), false);
  // Each element of a vector unrolls a thread's insertion again.
  std::erase_if(widths, [&](int64_t width) { return !warp_list && width * count > 2 * kMaxTopK; });
  // A thread that has a row to itself reads whole 32-byte sectors.
  const int64_t natural = NaturalWidth(program, group) * (threads.per_row == 1 ? 2 : 1);
  const int64_t width =
      choices.PickNumber(scope + ".vector", widths, target.is_host() ? 1 : natural);

  KernelText text(
      program, group,
      {"lane", "best", "where", "slot", "head", "winner", "aligned", "kCount", "kEmpty", "bits",
       "key", "keys", "first", "threshold", "previous", "previous_where", "shifts", "kWorst"});
  threads.Declare(text, group.extents.at("row"));
  text.Constant("kCount", count);
  text.Cover(group.extents.at("col") + threads.per_row * width);
  text.Line(
      fmt::format("constexpr {0} kEmpty = std::numeric_limits<{0}>::max();", text.index_type()));
  text.Bind("row", "row");
  text.Hoist(group.operands);
  (warp_list ? DeclareWarpList : DeclareThreadLists)(text, ranking);
  const auto insert = warp_list ? WriteWarpInsertion : WriteInsertion;
  VectorText scalar(text, group, std::nullopt);
  if (width > 1) {
    text.Constant("kVec", width);
    VectorText vector(text, group, width);
    text.Branch(
        [&] {
          insert(text, group, vector, ranking);
          return vector.Condition();
        },
        [&] { insert(text, group, scalar, ranking); });
  } else {
    insert(text, group, scalar, ranking);
  }
  if (warp_list)
    StoreWarpList(text, group);
  else
    WriteMerge(text, group, ranking, threads.per_row);
  text.EndKernel(
      "top_k",
      warp_list
          ? "Each warp keeps a sorted list of its row's best elements."
          : "Each thread keeps a sorted list of its best elements, and the row's lists are merged.",
      threads.Launch(program, group.extents.at("row")));
}

}  // namespace warpsmith::fusion
