#include "common/serving/reward_list.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <vector>

#include "common/serving/list_file.h"

namespace warpsmith {
namespace {

constexpr std::array<std::string_view, 3> kRewardKeys = {"function", "options", "timeout_s"};

Result<RewardFunction> ReadRewardEntry(const std::filesystem::path& list, const std::string& name,
                                       const toml::table& table) {
  const auto refuse = [&](const std::string& why) {
    return Fail(ErrorCode::kInvalidInput, fmt::format("{}: [{}] {}", list.string(), name, why));
  };
  for (const auto& [key, value] : table)
    if (std::ranges::find(kRewardKeys, key.str()) == kRewardKeys.end())
      return refuse(fmt::format("unknown setting `{}`", std::string(key.str())));
  RewardFunction entry{.name = name, .function = table["function"].value_or(std::string())};
  const size_t colon = entry.function.rfind(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == entry.function.size())
    return refuse("function: write FILE.py:NAME or MODULE:NAME");
  if (entry.function.substr(0, colon).ends_with(".py")) {
    std::error_code ignored;
    entry.function = std::filesystem::absolute(list.parent_path() / entry.function, ignored);
  }
  if (table.contains("timeout_s")) entry.timeout_s = table["timeout_s"].value_or(0.0);
  const bool is_in_range = entry.timeout_s >= 0.1 && entry.timeout_s <= 86400;
  if (!is_in_range) return refuse("timeout_s: write a number from 0.1 to 86400");
  if (!table.contains("options")) return entry;
  const toml::table* options = table["options"].as_table();
  if (options == nullptr) return refuse("options: write a table, as {weight = 0.2}");
  std::ostringstream json;
  json << toml::json_formatter(*options);
  entry.options = json.str();
  return entry;
}

}  // namespace

Result<RewardFunction> FindRewardFunction(const std::filesystem::path& list,
                                          const std::string& name) {
  ASSIGN_OR_RETURN(const toml::table tables, ParseListFile(list));
  std::vector<std::string> names;
  for (const auto& [key, value] : tables) {
    if (!value.is_table() || !IsRewardTable(*value.as_table())) continue;
    if (key.str() == name) return ReadRewardEntry(list, name, *value.as_table());
    names.emplace_back(key.str());
  }
  return Fail(
      ErrorCode::kInvalidInput,
      fmt::format("algorithm.reward_function: the learner's model list has no function '{}': {}",
                  name,
                  names.empty() ? "its operator can add one (docs/rewards.md)"
                                : fmt::format("write one of {}", fmt::join(names, ", "))));
}

}  // namespace warpsmith
