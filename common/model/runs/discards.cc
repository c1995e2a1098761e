#include "common/model/runs/discards.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <utility>

namespace warpsmith {
namespace {

// The counts come from a peer, and their sums must not overflow.
int64_t BoundedDiscardCount(int64_t count) {
  return std::clamp<int64_t>(count, 0, int64_t{1} << 40);
}

void AddDiscardFates(const DiscardCount& count, DiscardCount& sum) {
  sum.stale = BoundedDiscardCount(sum.stale + BoundedDiscardCount(count.stale));
  sum.dropped = BoundedDiscardCount(sum.dropped + BoundedDiscardCount(count.dropped));
}

void AppendDiscardFates(const std::string& label, const DiscardCount& sum, std::string& line) {
  line += fmt::format("{} {} {}", line.back() == ':' ? "" : ",", label, sum.stale + sum.dropped);
  if (sum.stale > 0) line += fmt::format(" ({} stale)", sum.stale);
}

}  // namespace

int64_t ReplyTokensOf(std::span<const Step> steps) {
  int64_t tokens = 0;
  for (const Step& step : steps)
    if (const auto* generation = std::get_if<Generation>(&step))
      tokens += std::ssize(generation->ids);
  return tokens;
}

void AddDiscards(DiscardCount count, std::vector<DiscardCount>& rows) {
  const auto tokens = static_cast<uint64_t>(BoundedDiscardCount(count.max_reply_tokens));
  count.max_reply_tokens = tokens == 0 ? 0 : static_cast<int64_t>(std::bit_ceil(tokens));
  const auto matches = [&](const DiscardCount& row) {
    return row.task == count.task && row.max_reply_tokens == count.max_reply_tokens;
  };
  if (rows.size() >= kMaxDiscardRows && std::ranges::none_of(rows, matches)) count.task = TaskId();
  auto row = std::ranges::find_if(rows, matches);
  if (row == rows.end())
    row = rows.insert(row, {.task = count.task, .max_reply_tokens = count.max_reply_tokens});
  AddDiscardFates(count, *row);
}

std::vector<std::string> DescribeDiscards(const std::vector<DiscardCount>& rows) {
  if (rows.empty()) return {};
  std::map<std::string, DiscardCount> by_task;
  std::map<int64_t, DiscardCount> by_length;
  for (const DiscardCount& row : rows) {
    AddDiscardFates(row, by_task[row.task.value()]);
    AddDiscardFates(row, by_length[row.max_reply_tokens]);
  }
  std::string tasks = "discarded by task:";
  for (const auto& [task, sum] : by_task)
    AppendDiscardFates(task.empty() ? "other tasks" : task, sum, tasks);
  std::string lengths = "discarded by reply tokens:";
  for (const auto& [tokens, sum] : by_length)
    AppendDiscardFates(tokens == 0 ? "[unknown]" : fmt::format("[{}-{}]", tokens / 2 + 1, tokens),
                       sum, lengths);
  return {std::move(tasks), std::move(lengths)};
}

}  // namespace warpsmith
