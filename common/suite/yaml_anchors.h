// YAML's anchors, aliases and merge keys, with a bound on the memory that they expand to. Pure.
#pragma once

#include <cstddef>
#include <map>

#include "common/base/result.h"
#include "common/suite/yaml_tree.h"

namespace warpsmith {

// Holds the anchored nodes of one document. Every copy of a node counts against one budget, so
// nested aliases ("billion laughs") fail before they use much memory or time.
class YamlAnchors {
 public:
  explicit YamlAnchors(size_t budget_bytes) : budget_bytes_(budget_bytes) {}

  // Stores a copy of a finished node. Fails if the budget is used up.
  [[nodiscard]] Status Define(size_t anchor, const YamlNode& node);

  // Returns a copy of the anchor's node. Fails if the budget is used up, if the node has more than
  // `max_depth` levels of lists and maps, or if the node is unfinished and so contains the alias.
  [[nodiscard]] Result<YamlNode> Expand(size_t anchor, int max_depth);

 private:
  struct Anchored {
    YamlNode node;
    size_t bytes = 0;
    int depth = 0;
  };

  [[nodiscard]] Status Charge(size_t bytes);

  size_t budget_bytes_;
  size_t used_bytes_ = 0;
  std::map<size_t, Anchored> anchored_;
};

// Replaces the map's merge key, `<<: MAP` or `<<: [MAP, ...]`, with the entries of those maps. The
// map's own entries take precedence, and then those of earlier maps. Merged keys come first.
void ApplyMergeKey(YamlNode& map, YamlProblems* problems);

}  // namespace warpsmith
