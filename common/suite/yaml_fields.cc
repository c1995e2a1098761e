#include "common/suite/yaml_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cmath>

#include "common/base/edit_distance.h"
#include "common/base/parse.h"
#include "common/base/utf8.h"
#include "common/suite/expression.h"
#include "common/suite/yaml_text.h"

namespace warpsmith {
namespace {

const char* KindName(const YamlNode& node) {
  switch (node.kind) {
    case YamlNode::Kind::kNull: return "nothing";
    case YamlNode::Kind::kScalar: return "a single value";
    case YamlNode::Kind::kList: return "a list";
    case YamlNode::Kind::kMap: return "a map";
  }
  return "";
}

}  // namespace

std::string Shown(std::string_view text) {
  constexpr size_t kMost = 60;
  std::string shown = RevealInvisibleSpaces(Utf8Prefix(text, kMost));
  for (char& c : shown)
    if (static_cast<unsigned char>(c) < 32 || c == 127) c = ' ';
  return shown + (text.size() > kMost ? "..." : "");
}

std::optional<std::string_view> Nearest(std::string_view word,
                                        const std::vector<std::string_view>& words) {
  std::optional<std::string_view> best;
  if (word.size() > 64) return best;
  size_t least = word.size() / 3 + 1;  // farther away is no misspelling
  for (const auto known : words) {
    const size_t distance = EditDistance(word, known);
    if (distance <= least) {
      if (!best || distance < least) best = known;
      least = distance;
    }
  }
  return best;
}

std::string Alternatives(const std::vector<std::string_view>& words) {
  std::string text;
  for (size_t i = 0; i < words.size(); ++i)
    text += fmt::format("{}{}", i == 0 ? "" : i + 1 == words.size() ? " or " : ", ", words[i]);
  return text;
}

void UniqueNames::Claim(const YamlNode& at, const std::string& name, std::string_view what,
                        YamlProblems* problems) {
  std::string lower = name;
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const auto [known, added] = known_.try_emplace(lower, name, at.place);
  if (added) return;
  const auto& [first, place] = known->second;
  problems->AddTwice(at, place,
                     first == name
                         ? fmt::format("a {} {} is already defined; write another name", what, name)
                         : fmt::format("{} {} differs from {} in case only, and both become file "
                                       "names; write another name",
                                       what, name, first));
}

Fields::Fields(const YamlNode& node, std::string what, const std::vector<std::string_view>& names,
               YamlProblems* problems)
    : node_(node), what_(std::move(what)), problems_(problems) {
  if (!node.is_map()) {
    if (node.kind != YamlNode::Kind::kNull || !names.empty())
      problems_->Add(node, fmt::format("{} is {}; write a map with {}", what_, KindName(node),
                                       Alternatives(names)));
    return;
  }
  for (const auto& [key, value] : node.entries) {
    if (std::find(names.begin(), names.end(), key.text) != names.end()) continue;
    const auto nearest = Nearest(key.text, names);
    problems_->Add(key, fmt::format("{} has no field `{}`; write {}", what_, Shown(key.text),
                                    nearest ? std::string(*nearest) : Alternatives(names)));
  }
}

const YamlNode* Fields::Find(std::string_view name) const {
  for (const auto& [key, value] : node_.entries)
    if (key.text == name) return value.kind == YamlNode::Kind::kNull ? nullptr : &value;
  return nullptr;
}

const YamlNode* Fields::Require(std::string_view name, std::string_view example) const {
  const YamlNode* found = Find(name);
  if (!found && node_.is_map())
    problems_->Add(node_, fmt::format("{} lacks `{}`; write {}", what_, name, example));
  return found;
}

std::optional<double> ReadNumber(const YamlNode& node, std::string_view name,
                                 YamlProblems* problems) {
  if (!node.is_scalar()) {
    problems->Add(node, fmt::format("{} is {}; write a number", name, KindName(node)));
    return std::nullopt;
  }
  std::string_view digits = node.text;
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const auto value = ParseWhole<double>(digits);
  const bool plain = value && std::isfinite(*value);
  if (plain && !node.quoted) return value;
  if (plain && node.quoted)
    problems->Add(node, fmt::format("{} is a quoted number; write {} without quotes", name,
                                    Shown(node.text)));
  else
    problems->Add(node, fmt::format("{} is `{}`; write a finite number such as 1e-3", name,
                                    Shown(node.text)));
  return std::nullopt;
}

std::optional<double> ReadBounded(const YamlNode& node, std::string_view name, double low,
                                  double high, YamlProblems* problems) {
  const auto value = ReadNumber(node, name, problems);
  if (!value || (*value >= low && *value <= high)) return value;
  problems->Add(node,
                std::isfinite(high)
                    ? fmt::format("{} is {}; write a number from {} to {}", name, *value, low, high)
                    : fmt::format("{} is {}; write a number of at least {}", name, *value, low));
  return std::nullopt;
}

std::optional<int64_t> ReadInteger(const YamlNode& node, std::string_view name, int64_t low,
                                   int64_t high, YamlProblems* problems) {
  if (node.is_scalar() && !node.quoted) {
    const auto value = ParseWhole<int64_t>(node.text);
    if (value && *value >= low && *value <= high) return value;
  }
  problems->Add(node, fmt::format("{} is {}; write an integer from {} to {}{}", name,
                                  node.is_scalar() ? "`" + Shown(node.text) + "`"
                                                   : std::string(KindName(node)),
                                  low, high, node.quoted ? ", without quotes" : ""));
  return std::nullopt;
}

std::optional<bool> ReadBool(const YamlNode& node, std::string_view name, YamlProblems* problems) {
  if (node.is_scalar() && !node.quoted) {
    if (node.text == "true" || node.text == "True" || node.text == "TRUE") return true;
    if (node.text == "false" || node.text == "False" || node.text == "FALSE") return false;
  }
  problems->Add(node, fmt::format("{} is {}; write true or false", name,
                                  node.is_scalar() ? "`" + Shown(node.text) + "`"
                                                   : std::string(KindName(node))));
  return std::nullopt;
}

std::optional<std::string> ReadText(const YamlNode& node, std::string_view name,
                                    YamlProblems* problems) {
  if (node.is_scalar()) return node.text;
  problems->Add(node, fmt::format("{} is {}; write a string", name, KindName(node)));
  return std::nullopt;
}

std::optional<std::string> ReadWord(const YamlNode& node, std::string_view name,
                                    const std::vector<std::string_view>& words,
                                    YamlProblems* problems) {
  if (node.is_scalar() && std::find(words.begin(), words.end(), node.text) != words.end())
    return node.text;
  problems->Add(node, fmt::format("{} is {}; write {}", name,
                                  node.is_scalar() ? "`" + Shown(node.text) + "`"
                                                   : std::string(KindName(node)),
                                  Alternatives(words)));
  return std::nullopt;
}

std::optional<std::vector<std::string>> ReadList(const YamlNode& node, std::string_view name,
                                                 YamlProblems* problems) {
  std::string joined;
  if (node.is_scalar()) {
    joined = node.text;
  } else if (node.is_list()) {
    for (const auto& item : node.items) {
      if (!item.is_scalar()) {
        problems->Add(
            item, fmt::format("{} holds {} inside its list; write one string, or a flat list", name,
                              KindName(item)));
        return std::nullopt;
      }
      joined += (joined.empty() ? "" : ", ") + item.text;
    }
  } else {
    problems->Add(node, fmt::format("{} is {}; write one string, or a list", name, KindName(node)));
    return std::nullopt;
  }
  if (joined.find_first_not_of(" \t\r\n") == std::string::npos && node.items.size() < 2)
    return std::vector<std::string>{};
  auto parts = SplitList(joined);
  if (parts) return std::move(*parts);
  problems->Add(node, fmt::format("{}: {}", name, parts.error().message));
  return std::nullopt;
}

std::optional<std::string> ReadExpression(const YamlNode& node, std::string_view name,
                                          YamlProblems* problems) {
  auto text = ReadText(node, name, problems);
  if (!text) return text;
  if (const auto status = CheckExpression(*text); !status) {
    problems->Add(node, fmt::format("{}: {}", name, status.error().message));
    return std::nullopt;
  }
  return text;
}

std::optional<std::vector<std::string>> ReadExpressions(const YamlNode& node, std::string_view name,
                                                        YamlProblems* problems,
                                                        Status (*check)(std::string_view)) {
  auto parts = ReadList(node, name, problems);
  if (!parts) return parts;
  for (const auto& part : *parts) {
    if (const auto status = check(part); !status) {
      problems->Add(node, fmt::format("{}: {}", name, status.error().message));
      return std::nullopt;
    }
  }
  return parts;
}

}  // namespace warpsmith
