#include "common/suite/plan_comment.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

// Inside an expression, each of these characters is replaced by the control character below it,
// which means nothing to YAML. The lengths stay equal, so problems keep their lines and columns.
constexpr std::string_view kYamlIndicators = "?:,!";
constexpr std::string_view kIndicatorMasks = "\x1c\x1d\x1e\x1f";

// Blanks the leading `*` of every line after the first, if all lines that are not blank have one.
void BlankLeadingStars(std::string& body) {
  std::vector<size_t> stars;
  for (size_t at = body.find('\n'); at != std::string::npos; at = body.find('\n', at)) {
    at = body.find_first_not_of(" \t\r\n", at);
    if (at == std::string::npos) break;
    if (body[at] != '*') return;
    stars.push_back(at);
  }
  for (const size_t star : stars) body[star] = ' ';
}

void MaskExpressions(std::string& body) {
  int open_conditionals = 0;
  int parentheses = 0;
  bool line_start = true;
  for (size_t at = 0; at < body.size(); ++at) {
    const char c = body[at];
    const char next = body[at + 1];
    if (c == '\n' || c == '"' || c == '\'') open_conditionals = parentheses = 0;
    if (c == '(') ++parentheses;
    if (c == ')' && parentheses > 0) --parentheses;
    if (c == ',' && parentheses == 0) open_conditionals = 0;
    const bool ends_conditional = c == ':' && open_conditionals > 0;
    // `!!` begins one of YAML's standard tags, which ParseYaml rejects by name.
    const bool negates = c == '!' && next != '!' && (at == 0 || body[at - 1] != '!');
    // A `?` that starts a line is YAML's mark of a key.
    const bool begins_conditional = c == '?' && !line_start;
    if (c != ' ') line_start = c == '\n';
    if (begins_conditional) ++open_conditionals;
    if (ends_conditional) --open_conditionals;
    if (begins_conditional || ends_conditional || negates || (c == ',' && parentheses > 0))
      body[at] = kIndicatorMasks[kYamlIndicators.find(c)];
  }
}

void Unmask(YamlNode& node) {
  for (char& c : node.text) {
    if (const size_t mask = kIndicatorMasks.find(c); mask != std::string_view::npos)
      c = kYamlIndicators[mask];
  }
  for (YamlNode& item : node.items) Unmask(item);
  for (YamlEntry& entry : node.entries) {
    Unmask(entry.key);
    Unmask(entry.value);
  }
}

}  // namespace

std::optional<YamlNode> ParsePlanYaml(std::string_view body, YamlProblems* problems) {
  if (const size_t at = body.find_first_of(kIndicatorMasks); at != std::string_view::npos) {
    const auto line = 1 + static_cast<int>(std::ranges::count(body.substr(0, at), '\n'));
    problems->Add(YamlPlace{line, 1}, "a control character; remove it");
    return std::nullopt;
  }
  std::string yaml(body);
  BlankLeadingStars(yaml);
  MaskExpressions(yaml);
  auto root =
      ParseYaml(yaml, {kMaxPlanBytes, static_cast<int>(kMaxPlanDepth), /*strict=*/true}, problems);
  if (root) Unmask(*root);
  return root;
}

}  // namespace warpsmith
