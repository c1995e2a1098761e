// What the readers of models, agents and reward functions share.
#pragma once

#include <fmt/format.h>

#include <filesystem>
#include <string>
#include <utility>
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "common/base/result.h"
#include "common/runtime/files.h"
#include "common/runtime/toml_limits.h"

namespace warpsmith {

[[nodiscard]] inline Result<toml::table> ParseListFile(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(path, kMaxTomlFileBytes));
  RETURN_IF_ERROR(CheckTomlLimits(text, path.string()));
  toml::parse_result parsed = toml::parse(text, path.string());
  if (parsed) return std::move(parsed).table();
  const auto& at = parsed.error().source().begin;
  return Fail(ErrorCode::kInvalidInput, fmt::format("{}:{}:{}: {}", path.string(), at.line,
                                                    at.column, parsed.error().description()));
}

[[nodiscard]] inline bool IsAgentTable(const toml::table& table) {
  return table.contains("agent") || table.contains("command");
}

[[nodiscard]] inline bool IsRewardTable(const toml::table& table) {
  return table.contains("function");
}

}  // namespace warpsmith
