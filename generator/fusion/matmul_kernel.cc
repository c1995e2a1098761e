#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <optional>
#include <string>

#include "common/model/tensors/dtype.h"
#include "common/suite/resolve.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// A block computes tile_m x tile_n results. Without tensor cores each thread holds a part of
// per_m x per_n of them, and with tensor cores each warp does.
struct MatmulSchedule {
  bool tensor_cores = false;
  Dtype dtype = Dtype::kFloat32;  // The operands' values fit this dtype exactly.
  int64_t tile_m = 1, tile_n = 1, tile_k = 1;
  int64_t per_m = 1, per_n = 1;
  int64_t width = 1;

  [[nodiscard]] int64_t threads() const {
    return (tile_m / per_m) * (tile_n / per_n) * (tensor_cores ? 32 : 1);
  }
};

// Returns the dtype of the buffer from which an operand is loaded unchanged, or nothing.
std::optional<Dtype> LoadedDtype(const Graph& graph, const Group& group, ValueId operand) {
  const Value& value = group.values[operand];
  return value.kind == Value::Kind::kLoad ? std::optional(graph[value.node].dtype) : std::nullopt;
}

// A float32 product of two widened 16-bit tensors, such as attention's scores, is a 16-bit product
// that keeps its float32 sums.
Dtype NarrowestOperandDtype(const Graph& graph, const Group& group) {
  const Dtype declared = graph[graph[group.anchor].operands[0]].dtype;
  for (const Dtype narrow : {Dtype::kFloat16, Dtype::kBFloat16})
    if (declared == Dtype::kFloat32 && LoadedDtype(graph, group, group.operands[0]) == narrow &&
        LoadedDtype(graph, group, group.operands[1]) == narrow)
      return narrow;
  return declared;
}

MatmulSchedule PickMatmulSchedule(const Program& program, const Group& group, Choices& choices) {
  const Target& target = program.target();
  const bool host = target.is_host();
  const std::string scope = choices.NextScope("tiles");
  const Graph& graph = program.graph();
  const Dtype dtype =
      host ? graph[graph[group.anchor].operands[0]].dtype : NarrowestOperandDtype(graph, group);
  MatmulSchedule schedule{.dtype = dtype};
  constexpr int kAmpere = 80;
  if (!host && (dtype == Dtype::kFloat16 || dtype == Dtype::kBFloat16) &&
      ComputeCapability(target.device().architecture).value_or(0) >= kAmpere)
    schedule.tensor_cores = choices.PickFlag(scope + ".tensor_cores", true);
  const int64_t widest = dtype == Dtype::kFloat64 ? 64 : 128;
  const auto pick_side = [&](const char* side, int64_t heuristic) {
    const auto size =
        std::bit_ceil(static_cast<uint64_t>(target.LargestTimed(group.extents.at(side))));
    return choices.PickNumber(fmt::format("{}.tile_{}", scope, side),
                              PowersOfTwo(16, std::min(widest, static_cast<int64_t>(size))),
                              heuristic);
  };
  const bool large = target.Typical(group.extents.at("batch") * group.extents.at("m") *
                                    group.extents.at("n")) >= target.Parallelism() * 32;
  schedule.tile_m = pick_side("m", host ? 16 : (large ? 128 : 64));
  schedule.tile_n = pick_side("n", host ? 16 : (large ? 128 : 64));
  // Both tiles together stay within the 48 KiB of static shared memory.
  schedule.tile_k =
      choices.PickNumber(scope + ".tile_k", PowersOfTwo(16, schedule.tensor_cores ? 64 : 32),
                         schedule.tensor_cores ? 64 : 16);
  if (schedule.tensor_cores) {
    schedule.per_m = choices.PickNumber(scope + ".per_warp_m",
                                        PowersOfTwo(std::max<int64_t>(16, schedule.tile_m / 4),
                                                    std::min<int64_t>(64, schedule.tile_m)),
                                        schedule.tile_m / 2);
    schedule.per_n = choices.PickNumber(scope + ".per_warp_n",
                                        PowersOfTwo(std::max<int64_t>(8, schedule.tile_n / 4),
                                                    std::min<int64_t>(32, schedule.tile_n)),
                                        schedule.tile_m > 16 ? 32 : 16);
  } else {
    const int64_t most = host ? 16 : 8;
    schedule.per_m =
        choices.PickNumber(scope + ".per_thread_m", PowersOfTwo(schedule.tile_m / 16, most),
                           host ? 16 : schedule.tile_m / 16);
    schedule.per_n =
        choices.PickNumber(scope + ".per_thread_n", PowersOfTwo(schedule.tile_n / 16, most),
                           host ? 16 : schedule.tile_n / 16);
  }
  std::vector<int64_t> widths = PowersOfTwo(1, 16 / static_cast<int64_t>(SizeOf(dtype)));
  schedule.width = choices.PickNumber(scope + ".vector", widths, widths.back());
  return schedule;
}

// Returns the variable along which an operand's loads are adjacent: `side` or "k".
std::string AdjacentVariable(const Group& group, ValueId operand, const std::string& side) {
  for (const ValueId id : group.values.Reachable(std::span(&operand, 1), false))
    if (group.values[id].kind == Value::Kind::kLoad &&
        IsContiguous(group.values, group.values[id].indices[0], side))
      return side;
  return "k";
}

void OpenUnrolled(KernelText& text, const std::string& variable, const std::string& count,
                  int step = 1) {
  text.Line("#pragma unroll");
  text.Open(fmt::format("for (int {0} = 0; {0} < {1}; {2})", variable, count,
                        step == 1 ? "++" + variable : fmt::format("{} += {}", variable, step)));
}

// Emits the statements that copy an operand's tile to shared memory, with zeros beyond the matrix.
class TileLoad {
 public:
  // `which` is 0 for the left operand and 1 for the right. The arguments outlive this.
  TileLoad(KernelText& text, const Group& group, const MatmulSchedule& schedule, size_t which)
      : text_(&text),
        group_(&group),
        schedule_(&schedule),
        which_(which),
        operand_(group.operands[which]),
        loaded_(LoadedDtype(text.program().graph(), group, operand_)),
        side_(which == 0 ? "m" : "n"),
        fast_(AdjacentVariable(group, operand_, side_)),
        slow_(fast_ == "k" ? side_ : "k") {}

  void Write() {
    if (HasUncheckedPath())
      text_->Branch([&] { return WriteUnchecked(); }, [&] { WriteChecked(); });
    else
      WriteChecked();
  }

 private:
  static std::string Tile(const std::string& variable) {
    return fmt::format("kTile{:c}", std::toupper(variable[0]));
  }
  [[nodiscard]] int64_t TileSize(const std::string& variable) const {
    if (variable == "k") return schedule_->tile_k;
    return variable == "m" ? schedule_->tile_m : schedule_->tile_n;
  }
  std::string Extent(const std::string& variable) {
    return text_->IndexText(group_->extents.at(variable));
  }

  // A tile inside the matrix needs no bounds checks, so a thread can issue all its loads at once.
  // That path repeats the operand's code and holds its vectors in registers, so both must be small.
  [[nodiscard]] bool HasUncheckedPath() const {
    constexpr int64_t kMostVectors = 8;
    const Target& target = text_->program().target();
    const int64_t step = schedule_->threads() * schedule_->width;
    const int64_t elements = TileSize(slow_) * TileSize(fast_);
    return !target.is_host() && schedule_->width > 1 && step >= TileSize(fast_) &&
           step <= elements && elements <= step * kMostVectors &&
           target.LargestTimed(group_->extents.at(side_)) >= TileSize(side_) && loaded_.has_value();
  }

  // Returns the condition under which the statements are correct.
  std::string WriteUnchecked() {
    const std::string whole =
        fmt::format("first_{} + {} <= {} && first_{} + {} <= {}", slow_, Tile(slow_), Extent(slow_),
                    fast_, Tile(fast_), Extent(fast_));
    const int64_t rows = schedule_->threads() * schedule_->width / TileSize(fast_);
    OpenUnrolled(*text_, "step", Tile(slow_), static_cast<int>(rows));
    DeclarePosition("int(threadIdx.x) * kVec", "step + ");
    const std::string condition = WriteVector(whole);
    text_->Close();
    return condition;
  }

  void WriteChecked() {
    text_->Open(fmt::format(
        "for (int cell = threadIdx.x * kVec; cell < {} * kTileK; cell += kThreads * kVec)",
        Tile(side_)));
    DeclarePosition("cell", "");
    const std::string inside = fmt::format("{} < {}", slow_, Extent(slow_));
    const std::string length = Extent(fast_);
    const auto one_by_one = [&] {
      text_->Open("for (int e = 0; e < kVec; ++e)");
      text_->Bind(fast_, fast_ + " + e");
      text_->Line(fmt::format("{} element = 0;", TypeName(group_->values[operand_].dtype)));
      text_->Open(fmt::format("if ({} && {} + e < {})", inside, fast_, length));
      text_->Line(fmt::format("element = {};", text_->Expression(operand_)));
      text_->Close();
      Assign(Converted("element"));
      text_->Close();
    };
    const std::string whole = fmt::format("{} && {} + kVec <= {}", inside, fast_, length);
    if (schedule_->width == 1)
      one_by_one();
    else
      text_->Branch([&] { return WriteVector(whole); }, one_by_one);
    text_->Close();
  }

  // Declares the coordinates of the tile's element number `cell`, in the tile and in the matrix.
  void DeclarePosition(const std::string& cell, const std::string& slow_offset) {
    text_->Line(fmt::format("const int tile_{0} = {1}{2} / {3}, tile_{4} = {2} % {3};", slow_,
                            slow_offset, cell, Tile(fast_), fast_));
    text_->Declare(slow_, fmt::format("first_{0} + tile_{0}", slow_));
    text_->Line(fmt::format("const {0} {1} = first_{1} + tile_{1};", text_->index_type(), fast_));
  }

  // Copies one vector. Returns `in_bounds` together with the vector's condition of alignment.
  std::string WriteVector(const std::string& in_bounds) {
    VectorText vector(*text_, *group_, schedule_->width);
    vector.Begin(fast_, fast_, true);
    vector.ForEach(std::span(&operand_, 1), {}, [&] {
      // The compiler does not remove a conversion to float32 and back.
      std::optional<std::string> element;
      if (schedule_->tensor_cores && loaded_ == schedule_->dtype)
        element = vector.UnconvertedElement(operand_);
      Assign(element ? *element : Converted(text_->Expression(operand_)));
    });
    const std::string aligned = vector.Condition();
    return aligned.empty() ? in_bounds : fmt::format("{} && {}", in_bounds, aligned);
  }

  [[nodiscard]] std::string Converted(const std::string& value) const {
    if (!schedule_->tensor_cores) return value;
    return fmt::format("from_float<{}>({})", TypeName(schedule_->dtype), value);
  }

  // Writes element `e` of the current vector to shared memory.
  void Assign(const std::string& value) {
    std::string along = "tile_" + side_ + (fast_ == side_ ? " + e" : "");
    if (schedule_->tensor_cores && which_ == 1) along = fmt::format("b_row({})", along);
    const std::string deep = fast_ == "k" ? "tile_k + e" : "tile_k";
    // Tensor cores read pairs along k, and plain threads read along m and n.
    text_->Line(fmt::format("{}_tile[{}][{}] = {};", which_ == 0 ? 'a' : 'b',
                            schedule_->tensor_cores ? along : deep,
                            schedule_->tensor_cores ? deep : along, value));
  }

  KernelText* text_;
  const Group* group_;
  const MatmulSchedule* schedule_;
  size_t which_;
  ValueId operand_;
  std::optional<Dtype> loaded_;
  std::string side_;
  std::string fast_;  // The operand's elements are adjacent along this variable.
  std::string slow_;
};

void WritePlainProduct(KernelText& text) {
  if (!text.program().target().is_host()) text.Line("#pragma unroll");
  text.Open("for (int step = 0; step < kTileK; ++step)");
  if (!text.program().target().is_host()) text.Line("#pragma unroll");
  text.Open("for (int i = 0; i < kPerM; ++i)");
  OpenUnrolled(text, "j", "kPerN");
  text.Line("sums[i][j] += a_tile[step][own_m + i] * b_tile[step][own_n + j];");
  text.Close();
  text.Close();
  text.Close();
}

// The fragment layouts are those of PTX's mma.m16n8k16.
void WriteTensorCoreProduct(KernelText& text, Dtype dtype) {
  OpenUnrolled(text, "step", "kTileK", 16);
  text.Line("const int pair = step + lane % 4 * 2;");
  text.Line(
      "const auto word = [](const auto& half) { return *reinterpret_cast<const unsigned*>(&half); "
      "};");
  OpenUnrolled(text, "i", "kPerM / 16");
  text.Line("const int top = own_m + i * 16 + lane / 4;");
  text.Line(
      "const unsigned a_fragment[4] = {word(a_tile[top][pair]), word(a_tile[top + 8][pair]), "
      "word(a_tile[top][pair + 8]), word(a_tile[top + 8][pair + 8])};");
  OpenUnrolled(text, "j", "kPerN / 8");
  text.Line("const int left = own_n + j * 8 + lane / 4;");
  text.Line(
      "const unsigned b_fragment[2] = {word(b_tile[left][pair]), word(b_tile[left][pair + 8])};");
  text.Line(fmt::format("mma_m16n8k16_{}(sums[i][j], a_fragment, b_fragment);",
                        dtype == Dtype::kFloat16 ? "f16" : "bf16"));
  text.Close();
  text.Close();
  text.Close();
}

// A thread has runs of adjacent results, one in each of its rows.
void WriteEpilogue(KernelText& text, const Group& group, const MatmulSchedule& schedule) {
  const bool host = text.program().target().is_host();
  const bool tensor_cores = schedule.tensor_cores;
  const int64_t run = schedule.per_n / (tensor_cores ? 4 : 1);
  const bool vectorized = !host && schedule.width > 1 && schedule.width <= run;
  // The host device would take long to compile an unrolled epilogue, and gains nothing from it.
  const auto open = [&](const std::string& variable, const std::string& count, const char* step) {
    if (!host) text.Line("#pragma unroll");
    text.Open(fmt::format("for (int {0} = 0; {0} < {1}; {0} += {2})", variable, count, step));
  };
  open("i", tensor_cores ? "kPerM / 8" : "kPerM", "1");
  open("j", tensor_cores ? "kPerN / 4" : "kPerN", vectorized ? "kVec" : "1");
  text.Declare("m", tensor_cores ? "first_m + own_m + i * 8 + lane / 4" : "first_m + own_m + i");
  text.Line(fmt::format("const {} n = first_n + own_n + {}j;", text.index_type(),
                        tensor_cores ? "lane % 4 * (kPerN / 4) + " : ""));
  const std::string column = vectorized ? "(j + e)" : "j";
  const std::string sum = tensor_cores
                              ? fmt::format("sums[i / 2][{0} / 2][i % 2 * 2 + {0} % 2]", column)
                              : fmt::format("sums[i][{}]", column);
  VectorText(text, group, vectorized ? std::optional(schedule.width) : std::nullopt)
      .ForEachInTile("n", "m < " + text.IndexText(group.extents.at("m")), {}, group.stores,
                     [&] { text.DefineAnchor(sum); });
  text.Close();
  text.Close();
}

}  // namespace

void WriteMatmulKernel(Program& program, const Group& group, Choices& choices) {
  const MatmulSchedule schedule = PickMatmulSchedule(program, group, choices);
  const Node& anchor = program.graph()[group.anchor];
  const Dtype dtype = schedule.dtype;
  KernelText text(
      program, group,
      {"a_tile", "b_tile", "a_fragment", "b_fragment", "sums",    "cell",    "element", "tile_m",
       "tile_n", "tile_k", "first_m",    "first_n",    "first_k", "tiles_m", "tiles_n", "own_m",
       "own_n",  "lane",   "step",       "pair",       "word",    "top",     "left",    "i",
       "j",      "kTileM", "kTileN",     "kTileK",     "kPerM",   "kPerN",   "kParts",  "b_row"});
  const std::string& index = text.index_type();
  for (const auto& [name, value] :
       std::initializer_list<std::pair<const char*, int64_t>>{{"kThreads", schedule.threads()},
                                                              {"kTileM", schedule.tile_m},
                                                              {"kTileN", schedule.tile_n},
                                                              {"kTileK", schedule.tile_k},
                                                              {"kPerM", schedule.per_m},
                                                              {"kPerN", schedule.per_n},
                                                              {"kVec", schedule.width},
                                                              {"kParts", anchor.parts}})
    text.Constant(name, value);
  text.Cover(group.extents.at("batch"));
  text.Cover(group.extents.at("m") + schedule.tile_m);
  text.Cover(group.extents.at("n") + schedule.tile_n);
  text.Cover(group.extents.at("k") + anchor.parts * schedule.tile_k);
  text.Line(fmt::format("const {} tiles_m = ceil_div({}, kTileM);", index,
                        text.IndexText(group.extents.at("m"))));
  text.Line(fmt::format("const {} tiles_n = ceil_div({}, kTileN);", index,
                        text.IndexText(group.extents.at("n"))));
  text.Line(fmt::format("const {} first_n = blockIdx.x % tiles_n * kTileN;", index));
  text.Line(fmt::format("const {} first_m = blockIdx.x / tiles_n % tiles_m * kTileM;", index));
  if (group.extents.at("batch") != 1) text.Declare("batch", "blockIdx.x / tiles_n / tiles_m");
  text.Declare("part", "blockIdx.y");
  const std::string owner = schedule.tensor_cores ? "threadIdx.x / 32" : "threadIdx.x";
  text.Line(fmt::format(
      "const int own_m = {0} / (kTileN / kPerN) * kPerM, own_n = {0} % (kTileN / kPerN) * kPerN;",
      owner));
  text.Line("// The padding avoids bank conflicts.");
  if (schedule.tensor_cores) {
    program.Include("warpsmith/mma.cuh");
    text.traffic().UseTensorCores(dtype);
    text.Line(fmt::format(
        "__shared__ __align__(16) {} a_tile[kTileM][kTileK + 8], b_tile[kTileN][kTileK + 8];",
        TypeName(dtype)));
    text.Line("const int lane = threadIdx.x % 32;");
    text.Line("// This order of b's columns gives each lane adjacent results.");
    text.Line(
        "const auto b_row = [](int n) { return n / kPerN * kPerN + n % (kPerN / 4) / 2 * 8 + n % "
        "kPerN / (kPerN / 4) * 2 + n % 2; };");
    text.Line("float sums[kPerM / 16][kPerN / 8][4] = {};");
  } else {
    const std::string type = TypeName(ComputeType(dtype));
    text.Line(fmt::format(
        "__shared__ __align__(16) {} a_tile[kTileK][kTileM + 4], b_tile[kTileK][kTileN + 4];",
        type));
    text.Line(fmt::format("{} sums[kPerM][kPerN] = {{}};", type));
  }
  text.Open(
      fmt::format("for ({} first_k = part * kTileK; first_k < {}; first_k += kParts * kTileK)",
                  index, text.IndexText(group.extents.at("k"))));
  TileLoad(text, group, schedule, 0).Write();
  TileLoad(text, group, schedule, 1).Write();
  if (schedule.threads() > 1) text.Line("__syncthreads();");
  if (schedule.tensor_cores)
    WriteTensorCoreProduct(text, dtype);
  else
    WritePlainProduct(text);
  if (schedule.threads() > 1) text.Line("__syncthreads();");
  text.Close();
  WriteEpilogue(text, group, schedule);
  const std::string batch = program.SizeText(group.extents.at("batch"));
  const std::string rows = program.SizeText(group.extents.at("m"));
  text.EndKernel("matmul_tiles",
                 "Each block multiplies one tile from operands that it stages in shared memory.",
                 {.grid = {fmt::format("{} * ceil_div({}, {}) * ceil_div({}, {})", batch, rows,
                                       schedule.tile_m, program.SizeText(group.extents.at("n")),
                                       schedule.tile_n),
                           std::to_string(anchor.parts)},
                  .block = {std::to_string(schedule.threads())}});
}

}  // namespace warpsmith::fusion
