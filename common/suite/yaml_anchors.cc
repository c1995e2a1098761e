#include "common/suite/yaml_anchors.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

struct YamlExtent {
  size_t bytes = 0;
  int depth = 0;
};

YamlExtent ExtentOfYaml(const YamlNode& root) {
  YamlExtent extent;
  std::vector<std::pair<const YamlNode*, int>> pending{{&root, 1}};
  while (!pending.empty()) {
    const auto [node, level] = pending.back();
    pending.pop_back();
    extent.bytes += sizeof(YamlNode) + node->text.size();
    if (node->is_list() || node->is_map()) extent.depth = std::max(extent.depth, level);
    for (const YamlNode& item : node->items) pending.emplace_back(&item, level + 1);
    for (const YamlEntry& entry : node->entries) {
      pending.emplace_back(&entry.key, level + 1);
      pending.emplace_back(&entry.value, level + 1);
    }
  }
  return extent;
}

}  // namespace

Status YamlAnchors::Charge(size_t bytes) {
  used_bytes_ += bytes;
  if (used_bytes_ <= budget_bytes_) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("anchors and aliases expand to more than {} MiB; use fewer aliases, or "
                          "split the file",
                          budget_bytes_ >> 20));
}

Status YamlAnchors::Define(size_t anchor, const YamlNode& node) {
  const YamlExtent extent = ExtentOfYaml(node);
  RETURN_IF_ERROR(Charge(extent.bytes));
  anchored_[anchor] = {node, extent.bytes, extent.depth};
  return {};
}

Result<YamlNode> YamlAnchors::Expand(size_t anchor, int max_depth) {
  const auto found = anchored_.find(anchor);
  if (found == anchored_.end())
    return Fail(ErrorCode::kInvalidInput,
                "this alias is inside the value that it refers to; write the value out");
  if (found->second.depth > max_depth)
    return Fail(ErrorCode::kInvalidInput, "this alias makes the file nested too deeply");
  RETURN_IF_ERROR(Charge(found->second.bytes));
  return found->second.node;
}

void ApplyMergeKey(YamlNode& map, YamlProblems* problems) {
  const auto merge = std::ranges::find_if(map.entries, [](const YamlEntry& entry) {
    return entry.key.text == "<<" && !entry.key.quoted;
  });
  if (merge == map.entries.end()) return;
  std::vector<YamlNode> sources;
  if (merge->value.is_list())
    sources = std::move(merge->value.items);
  else
    sources.push_back(std::move(merge->value));
  map.entries.erase(merge);

  std::vector<YamlEntry> entries;
  std::map<std::string, size_t> index_of_key;
  const auto add = [&](YamlEntry& entry, bool overrides) {
    const auto [known, added] = index_of_key.emplace(entry.key.text, entries.size());
    if (added)
      entries.push_back(std::move(entry));
    else if (overrides)
      entries[known->second] = std::move(entry);
  };
  for (YamlNode& source : sources) {
    if (!source.is_map())
      problems->Add(source, "`<<` merges maps; write `<<: *name` with the anchor of a map");
    for (YamlEntry& entry : source.entries) add(entry, false);
  }
  for (YamlEntry& entry : map.entries) add(entry, true);
  map.entries = std::move(entries);
}

}  // namespace warpsmith
