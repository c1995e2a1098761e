#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/kernels.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/vector_text.h"

namespace warpsmith::fusion {
namespace {

// A group over `batch`, `across` and `along`. Its stores are contiguous along `along`, and the
// `loads` along `across`.
struct Transposition {
  Group group;
  std::vector<ValueId> loads;
};

// Tries the stored tensor's axes from `axis` up to `split` as `across`, and the rest as `along`.
std::optional<Transposition> TryAxes(Program& program, const Group& original, size_t axis,
                                     size_t split) {
  const std::span<const Index> shape = program.graph()[original.anchor].shape;
  const Index before = Product(shape.first(axis));
  const Index between = Product(shape.subspan(axis + 1, split - axis - 1));
  Group group = original;
  group.extents.insert({{"batch", before * between},
                        {"across", shape[axis]},
                        {"along", Product(shape.subspan(split))}});
  constexpr int64_t kShortestSide = 8;
  const Target& target = program.target();
  if (std::min(target.Typical(shape[axis]), target.Typical(group.extents.at("along"))) <
      kShortestSide)
    return std::nullopt;
  const std::vector<Index> batch = Delinearize(group.Variable("batch"), Shape{before, between});
  group = group.Substitute(
      {{"row", Linearize(std::vector{batch[0], group.Variable("across"), batch[1],
                                     group.Variable("along")},
                         Shape{before, shape[axis], between, group.extents.at("along")})}});
  std::vector<ValueId> loads;
  for (const ValueId id : KernelText(program, group, {}).Unconditional(group.Roots())) {
    const Value& load = group.values[id];
    if (load.kind == Value::Kind::kLoad && IsContiguous(group.values, load.indices[0], "across") &&
        load.indices[0].Uses("along") && group.values.Inputs(id).empty() &&
        std::ranges::none_of(load.variables,
                             [](const std::string& name) { return name.starts_with("tap"); }))
      loads.push_back(id);
  }
  constexpr size_t kMostTiles = 2;
  if (loads.empty() || loads.size() > kMostTiles) return std::nullopt;
  return Transposition{std::move(group), std::move(loads)};
}

std::optional<Transposition> FindTransposition(Program& program, const Group& group) {
  const size_t rank = program.graph()[group.anchor].shape.size();
  for (size_t axis = 0; axis + 1 < rank; ++axis)
    for (const size_t split : {axis + 1, rank - 1})
      if (auto found = TryAxes(program, group, axis, split)) return found;
  return std::nullopt;
}

// Opens a loop over the tile in which adjacent threads take adjacent vectors along `fast`. Returns
// the condition that `slow` is within the tensor.
std::string OpenTile(KernelText& text, const Group& group, const std::string& slow,
                     const std::string& fast, bool vectorized) {
  // The loop's counter is the same in all threads, so its part of each offset is a constant.
  text.Line("#pragma unroll 16");
  text.Open(fmt::format(
      "for (int cell = 0; cell < kTile * kTile && own < kTile * kTile; cell += kThreads{})",
      vectorized ? " * kVec" : ""));
  text.Line(
      "const int tile_row = cell / kTile + own / kTile, tile_col = cell % kTile + own % kTile;");
  text.Declare(slow, fmt::format("first_{} + tile_row", slow));
  text.Line(fmt::format("const {0} {1} = first_{1} + tile_col;", text.index_type(), fast));
  return fmt::format("{} < {}", slow, text.IndexText(group.extents.at(slow)));
}

// Returns the vector width, or nothing for single elements.
std::optional<int64_t> PickTileWidth(const Program& program, const Transposition& found,
                                     const std::string& scope, Choices& choices) {
  const Target& target = program.target();
  const Group& group = found.group;
  // Vectors reach the tile by way of float, from which fp8 does not get an infinity back.
  const bool has_fp8 = std::ranges::any_of(found.loads, [&](ValueId load) {
    const Dtype dtype = program.graph()[group.values[load].node].dtype;
    return IsFloating(dtype) && SizeOf(dtype) == 1;
  });
  if (target.is_host() || has_fp8) return std::nullopt;
  const int64_t width =
      choices.PickNumber(scope + ".vector",
                         std::ranges::min({VectorWidths(target, group.extents.at("across"), false),
                                           VectorWidths(target, group.extents.at("along"), false)}),
                         NaturalWidth(program, group));
  return width > 1 ? std::optional(width) : std::nullopt;
}

// A single thread needs no staging, because a CPU's cache holds the tile.
void WriteDirectTile(KernelText& text, const Group& group) {
  for (const char* side : {"across", "along"}) {
    text.Open(
        fmt::format("for ({0} {1} = first_{1}; {1} < std::min<{0}>(first_{1} + kTile, {2}); ++{1})",
                    text.index_type(), side, text.IndexText(group.extents.at(side))));
    text.Bind(side, side);
  }
  VectorText(text, group, std::nullopt).ForEach({}, group.stores, nullptr);
  text.Close();
  text.Close();
}

void WriteStagedTile(KernelText& text, const Transposition& found, std::optional<int64_t> width) {
  const Group& group = found.group;
  std::vector<std::string> tiles;
  text.Line("// The padding spreads a tile's column over all banks.");
  for (const ValueId load : found.loads) {
    const NodeId node = group.values[load].node;
    const Dtype dtype = text.program().graph()[node].dtype;
    tiles.push_back(text.Fresh(text.Buffer(node) + "_tile"));
    text.Line(fmt::format("__shared__ {} {}[kTile][kTile + {}];", TypeName(dtype), tiles.back(),
                          std::max<size_t>(1, 4 / SizeOf(dtype))));
  }
  text.Line(fmt::format("const unsigned own = threadIdx.x{};", width ? " * kVec" : ""));
  const std::string column = width ? "tile_col + e" : "tile_col";
  std::string inside = OpenTile(text, group, "along", "across", width.has_value());
  VectorText(text, group, width).ForEachInTile("across", inside, found.loads, {}, [&] {
    for (size_t i = 0; i < tiles.size(); ++i) {
      const Value& load = group.values[found.loads[i]];
      text.traffic().Count(found.loads[i]);
      const std::string element =
          width ? text.Stored(load.node, text.Expression(found.loads[i]))
                : fmt::format("{}[{}]", text.Buffer(load.node), text.IndexText(load.indices[0]));
      text.Line(fmt::format("{}[tile_row][{}] = {};", tiles[i], column, element));
    }
  });
  text.Close();
  text.Line("__syncthreads();");
  inside = OpenTile(text, group, "across", "along", width.has_value());
  for (size_t i = 0; i < tiles.size(); ++i)
    text.Define(found.loads[i], text.Loaded(group.values[found.loads[i]].node,
                                            fmt::format("{}[{}][tile_row]", tiles[i], column)));
  VectorText(text, group, width).ForEachInTile("along", inside, {}, group.stores, nullptr);
  text.Close();
}

}  // namespace

bool WriteTransposeKernel(Program& program, const Group& original, Choices& choices) {
  const auto found = FindTransposition(program, original);
  if (!found) return false;
  const bool host = program.target().is_host();
  const std::string scope = choices.NextScope("transpose");
  if (!choices.PickFlag(scope + ".tiled", true)) return false;
  const Group& group = found->group;
  int64_t bytes = 0;
  for (const ValueId load : found->loads)
    bytes += static_cast<int64_t>(SizeOf(program.graph()[group.values[load].node].dtype));
  constexpr int64_t kStaticSharedBytes = 40 << 10;
  const int64_t tile = choices.PickNumber(
      scope + ".tile", PowersOfTwo(16, 64 * 64 * bytes <= kStaticSharedBytes ? 64 : 32),
      host ? 32 : 64);
  const int64_t threads = choices.PickNumber(
      scope + ".threads", PowersOfTwo(host ? 1 : 32, std::min<int64_t>(tile * tile, 512)),
      host ? 1 : 256);
  const std::optional<int64_t> width = PickTileWidth(program, *found, scope, choices);

  KernelText text(program, group,
                  {"cell", "own", "tile_row", "tile_col", "first_across", "first_along",
                   "tiles_across", "tiles_along", "kTile"});
  const std::string& index = text.index_type();
  text.Constant("kThreads", threads);
  text.Constant("kTile", tile);
  if (width) text.Constant("kVec", *width);
  text.Cover(group.extents.at("batch"));
  for (const char* side : {"across", "along"}) {
    text.Cover(group.extents.at(side) + tile);
    text.Line(fmt::format("const {} tiles_{} = ceil_div({}, kTile);", index, side,
                          text.IndexText(group.extents.at(side))));
  }
  text.Line(fmt::format("const {} first_along = blockIdx.x % tiles_along * kTile;", index));
  text.Line(fmt::format("const {} first_across = blockIdx.x / tiles_along % tiles_across * kTile;",
                        index));
  if (group.extents.at("batch") != 1)
    text.Declare("batch", "blockIdx.x / tiles_along / tiles_across");
  if (threads == 1)
    WriteDirectTile(text, group);
  else
    WriteStagedTile(text, *found, width);
  const std::string across = program.SizeText(group.extents.at("across"));
  const std::string along = program.SizeText(group.extents.at("along"));
  text.EndKernel(
      "transpose_tiles",
      "Each block transposes one tile, so that loads and stores are both coalesced.",
      {.grid = {fmt::format("{0} * ceil_div({1}, {3}) * ceil_div({2}, {3})",
                            program.SizeText(group.extents.at("batch")), across, along, tile)},
       .block = {std::to_string(threads)}});
  return true;
}

}  // namespace warpsmith::fusion
