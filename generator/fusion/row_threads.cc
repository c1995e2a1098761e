#include "generator/fusion/row_threads.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith::fusion {

void RowThreads::Declare(KernelText& text, const Index& count, const std::string& name) const {
  text.Constant("kThreads", per_row * rows);
  text.Constant("kThreadsPerRow", per_row);
  const std::string& index = text.index_type();
  text.Cover(count + rows);
  if (rows == 1) {
    text.Line(fmt::format("const {} {} = blockIdx.x;", index, name));
    text.Line("const int lane = threadIdx.x;");
    return;
  }
  const std::string row = fmt::format(
      "{}(blockIdx.x) * (kThreads / kThreadsPerRow) + threadIdx.x / kThreadsPerRow", index);
  text.Line("const int lane = threadIdx.x % kThreadsPerRow;");
  if (!masked()) {
    text.Line(fmt::format("const {} {} = {};", index, name, row));
    text.Line(fmt::format("if ({} >= {}) return;", name, text.IndexText(count)));
    return;
  }
  text.Line("// Threads beyond the last row stay for their warp's shuffles.");
  text.Line(fmt::format("{} {} = {};", index, name, row));
  text.Line(fmt::format("const bool active = {} < {};", name, text.IndexText(count)));
  text.Line(fmt::format("if (!active) {} = 0;", name));
}

LaunchSpec RowThreads::Launch(Program& program, const Index& count) const {
  const std::string total = program.SizeText(count);
  return {.grid = {rows == 1 ? total : fmt::format("ceil_div({}, {})", total, rows)},
          .block = {std::to_string(per_row * rows)}};
}

RowThreads PickRowThreads(const Target& target, const std::string& scope,
                          std::vector<int64_t> per_row, int64_t heuristic, Choices& choices) {
  const bool host = target.is_host();
  const int64_t most = target.device().max_threads_per_block;
  std::erase_if(per_row, [&](int64_t threads) { return threads > most; });
  RowThreads threads{
      .per_row = choices.PickNumber(scope + ".threads_per_row", per_row, host ? 1 : heuristic)};
  if (threads.per_row > kWarpSize) return threads;
  // Shuffles need whole warps.
  const int64_t least = threads.per_row > 1 || !host ? kWarpSize : 1;
  threads.rows =
      choices.PickNumber(scope + ".threads", PowersOfTwo(least, std::min<int64_t>(most, 512)),
                         host ? 32 : 128) /
      threads.per_row;
  return threads;
}

bool PickConstantSizes(const KernelText& text, const std::string& scope, Choices& choices) {
  return text.HasFixedSizes() && !text.program().target().is_host() &&
         choices.PickFlag(scope + ".constant_sizes", true);
}

void CallEither(KernelText& text, const std::string& condition, const std::string& first,
                const std::string& second, bool specialize) {
  if (condition.empty()) return text.Call(first, specialize);
  text.Open(fmt::format("if ({})", condition));
  text.Call(first, specialize);
  text.Else();
  text.Line(second);
  text.Close();
}

}  // namespace warpsmith::fusion
