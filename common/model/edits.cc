#include "common/model/edits.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/model/reply.h"

namespace warpsmith {
namespace {

constexpr size_t kLeastMarkerLength = 5;  // Models miscount the seven characters.
constexpr size_t kMaxQuotedBytes = 160;
// These bound the work that one reply can cause.
constexpr size_t kMaxEditsPerReply = 256;
constexpr size_t kMaxLooselyMatchedLines = 256;

// Each line keeps its line feed.
std::vector<std::string_view> LinesWithFeeds(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

std::string_view WithoutOuterBlanks(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kSpace) + 1);
}

std::string_view WithoutLineEnd(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (text.ends_with('\r')) text.remove_suffix(1);
  return text;
}

bool IsEditMarker(std::string_view line, char repeated, std::string_view word) {
  line = WithoutOuterBlanks(line);
  const size_t length = std::min(line.find_first_not_of(repeated), line.size());
  return length >= kLeastMarkerLength && WithoutOuterBlanks(line.substr(length)) == word;
}

// Returns the parts of `kernel` that `search` matches. Exact matches hide the loose ones.
std::vector<std::string_view> MatchesOfSearch(std::string_view kernel, std::string_view search) {
  std::vector<std::string_view> matches;
  for (size_t at = kernel.find(search); at != std::string_view::npos && matches.size() < 2;
       at = kernel.find(search, at + 1))
    matches.push_back(kernel.substr(at, search.size()));
  const auto wanted = LinesWithFeeds(search);
  if (!matches.empty() || wanted.size() > kMaxLooselyMatchedLines) return matches;
  const auto lines = LinesWithFeeds(kernel);
  for (size_t first = 0; first + wanted.size() <= lines.size(); ++first) {
    const auto window = std::span(lines).subspan(first, wanted.size());
    if (std::ranges::equal(window, wanted, {}, WithoutOuterBlanks, WithoutOuterBlanks))
      matches.emplace_back(window.front().begin(), WithoutLineEnd(window.back()).end());
  }
  return matches;
}

std::string WhySearchFails(std::string_view kernel, std::string_view search) {
  for (const std::string_view line : LinesWithFeeds(search))
    if (const auto text = WithoutOuterBlanks(line); kernel.find(text) == std::string_view::npos)
      return fmt::format("the kernel does not contain `{}`; copy the SEARCH text exactly",
                         text.substr(0, kMaxQuotedBytes));
  return "the lines of its SEARCH text are not consecutive in the kernel; copy them in order, and "
         "leave none out";
}

struct EditedKernel {
  std::string source;
  size_t applied = 0;
  std::string problem;  // of the next edit
  bool is_ambiguous = false;
};

EditedKernel EditOneKernel(std::span<const KernelEdit> edits, std::string_view kernel) {
  EditedKernel edited{.source = std::string(kernel)};
  for (const auto& [search, replacement] : edits) {
    const auto matches = MatchesOfSearch(edited.source, search);
    edited.is_ambiguous = matches.size() > 1;
    if (matches.size() != 1) {
      edited.problem = edited.is_ambiguous
                           ? "its SEARCH text occurs more than once; add neighboring lines to it"
                           : WhySearchFails(edited.source, search);
      break;
    }
    const auto offset = static_cast<size_t>(matches[0].data() - edited.source.data());
    edited.source.replace(offset, matches[0].size(), replacement);
    ++edited.applied;
  }
  return edited;
}

tl::unexpected<Error> EditFailure(size_t number, std::string_view why) {
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("edit {} does not apply, so none was made: {}", number, why));
}

}  // namespace

Result<std::vector<KernelEdit>> EditsIn(std::string_view reply) {
  enum class Section : uint8_t { kProse, kSearch, kReplacement };
  Section section = Section::kProse;
  std::vector<KernelEdit> edits;
  std::string prose;
  for (const std::string_view line : LinesWithFeeds(WithoutReasoning(reply))) {
    if (IsEditMarker(line, '<', "SEARCH")) {
      if (section != Section::kProse) break;
      edits.emplace_back();
      section = Section::kSearch;
    } else if (section == Section::kProse) {
      prose += line;
    } else if (section == Section::kSearch) {
      if (IsEditMarker(line, '=', ""))
        section = Section::kReplacement;
      else
        edits.back().search += line;
    } else if (IsEditMarker(line, '>', "REPLACE")) {
      section = Section::kProse;
    } else {
      edits.back().replacement += line;
    }
  }
  if (edits.empty() || HasCandidate(prose)) return std::vector<KernelEdit>();
  if (section != Section::kProse)
    return EditFailure(edits.size(), section == Section::kSearch
                                         ? "it lacks the line `=======`"
                                         : "it lacks the line `>>>>>>> REPLACE`");
  if (edits.size() > kMaxEditsPerReply)
    return EditFailure(kMaxEditsPerReply + 1, "there are too many; write the whole candidate");
  for (size_t i = 0; i < edits.size(); ++i) {
    if (WithoutOuterBlanks(edits[i].search).empty())
      return EditFailure(i + 1, "its SEARCH text is empty; to insert, repeat a neighboring line");
    for (std::string* text : {&edits[i].search, &edits[i].replacement})
      text->resize(WithoutLineEnd(*text).size());
  }
  return edits;
}

Result<std::string> ApplyEdits(std::span<const KernelEdit> edits,
                               std::span<const std::string_view> kernels) {
  EditedKernel closest;
  for (const std::string_view kernel : kernels) {
    if (kernel.empty()) continue;
    EditedKernel edited = EditOneKernel(edits, kernel);
    if (edited.problem.empty()) {
      if (edited.source != kernel) return std::move(edited.source);
      return Fail(ErrorCode::kInvalidInput, "the edits leave the kernel unchanged");
    }
    // The model evidently meant this kernel, so a unique match in an older one would be a surprise.
    if (edited.is_ambiguous) return EditFailure(edited.applied + 1, edited.problem);
    if (closest.problem.empty() || edited.applied > closest.applied) closest = std::move(edited);
  }
  if (closest.problem.empty())
    return EditFailure(1, "there is no kernel to edit yet; write the whole candidate");
  return EditFailure(closest.applied + 1, closest.problem);
}

}  // namespace warpsmith
