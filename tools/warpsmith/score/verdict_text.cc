#include "tools/warpsmith/score/verdict_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxShownReason = 160;
constexpr size_t kMaxAnswersPerCause = 10;

// Returns a message's first line without its outcome and without a compiler's source location.
// An ellipsis ends a line that was too long.
std::string ReasonOf(const std::string& message) {
  std::string line = message.substr(0, message.find('\n'));
  if (const size_t error = line.rfind("error: "); error != std::string::npos)
    line.erase(0, error + std::string_view("error: ").size());
  else if (const size_t end = line.find_first_of(":("); end < line.find(' '))
    line.erase(0, line.find_first_not_of(":( ", end));
  if (line.size() > kMaxShownReason) line = line.substr(0, kMaxShownReason) + "...";
  return line;
}

// Answers that differ only in numbers, such as lines and sizes, share a heading.
std::string HeadingOf(const Json& result) {
  const std::string outcome = result["outcome"];
  if (result.value("cause", "") == ToString(Cause::kTf32)) return outcome + " because of TF32";
  if (outcome == "wrong_output") return outcome;
  std::string cause = outcome + ": ";
  bool in_word = false;
  for (const unsigned char c : ReasonOf(result["message"])) {
    if (std::isdigit(c) == 0) in_word = std::isalpha(c) != 0 || c == '_';
    if (std::isdigit(c) == 0 || in_word)
      cause += static_cast<char>(c);
    else if (!cause.ends_with('N'))
      cause += 'N';
  }
  return cause;
}

}  // namespace

std::string VerdictLine(const std::string& source, const AnswerVerdict& verdict) {
  std::string line = source + ": " + (verdict.unsupported ? "unsupported" : verdict.outcome);
  if (!verdict.correct()) line += ": " + ReasonOf(verdict.message);
  if (verdict.resized) line += ", but only at other sizes";
  for (const auto& [baseline, speedup] : verdict.speedups)
    if (speedup > 0) line += fmt::format(", {:.3g}x {}", speedup, baseline);
  return Printable(line);
}

std::string FailuresByCause(const Json& results) {
  using Group = std::pair<std::string, std::vector<std::string>>;
  std::map<std::string, std::vector<std::string>> by_cause;
  size_t failed = 0;
  for (const Json& result : results) {
    if (result["outcome"] == "correct") continue;
    ++failed;
    by_cause[HeadingOf(result)].push_back(result["source"]);
  }
  if (failed == 0) return "";
  std::vector<Group> groups(by_cause.begin(), by_cause.end());
  std::ranges::stable_sort(groups, std::greater(),
                           [](const Group& group) { return group.second.size(); });
  std::string text = fmt::format("Failed answers ({} of {}):\n", failed, results.size());
  for (const auto& [cause, sources] : groups) {
    text += fmt::format("  {} ({})\n", cause, sources.size());
    for (size_t i = 0; i < std::min(sources.size(), kMaxAnswersPerCause); ++i)
      text += fmt::format("    {}\n", sources[i]);
    if (sources.size() > kMaxAnswersPerCause)
      text += fmt::format("    and {} more in score.json\n", sources.size() - kMaxAnswersPerCause);
  }
  return text + "\n";
}

}  // namespace warpsmith
