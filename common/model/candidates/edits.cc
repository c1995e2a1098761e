#include "common/model/candidates/edits.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/model/candidates/candidate.h"
#include "common/model/candidates/edit_lines.h"
#include "common/model/candidates/edit_parser.h"
#include "common/model/candidates/reply.h"
#include "common/model/candidates/same_kernel.h"
#include "common/model/candidates/text_search.h"

namespace warpsmith {
namespace {

using edit_lines::IndentOf;
using edit_lines::WithoutLineEnd;
using SourceLines = std::span<const std::string_view>;

// Each edit reads the whole kernel. Edits may shorten one that was too long for the evaluator.
constexpr size_t kMaxEditedBytes = size_t{1} << 20;
constexpr std::string_view kIndentationDiffers =
    "its indentation differs from the kernel's; copy both texts with their full indentation";

struct EditProblem {
  std::string why;
  bool text_occurs = false;  // The model evidently meant this kernel.
};
template <typename T>
using EditResult = tl::expected<T, EditProblem>;

tl::unexpected<EditProblem> ProblemAtMatch(std::string_view why) {
  return tl::unexpected(EditProblem{std::string(why), true});
}

tl::unexpected<EditProblem> TextIsAbsent(std::string_view kernel, std::string_view search) {
  LineLookup lookup(kernel);
  for (const std::string_view line : edit_lines::Split(search)) {
    if (lookup.Contains(line)) continue;
    if (FindText(kernel, Trim(line)) != std::string_view::npos) break;  // It is part of a line.
    return tl::unexpected(EditProblem{fmt::format(
        "the kernel does not contain `{}`; copy the old text exactly", edit_lines::Quoted(line))});
  }
  return tl::unexpected(
      EditProblem{"the lines of its old text are not consecutive lines of the kernel; copy them "
                  "whole and in order, and leave none out"});
}

tl::unexpected<EditProblem> TextIsAmbiguous() {
  return ProblemAtMatch("its old text occurs more than once; add neighboring lines to it");
}

// Returns the first index of each run of `lines` that equals `wanted`. Exact matches hide those
// that differ in blanks.
std::vector<size_t> MatchingLines(SourceLines lines, SourceLines wanted) {
  std::vector<size_t> matches;
  const auto trimmed = +[](std::string_view line) { return Trim(line); };
  for (const auto normalize : {WithoutLineEnd, trimmed}) {
    const auto normalized = [&](SourceLines own) {
      std::vector<std::string_view> result(own.size());
      std::ranges::transform(own, result.begin(), normalize);
      return result;
    };
    matches = FindLineRuns(normalized(lines), normalized(wanted));
    if (!matches.empty()) break;
  }
  return matches;
}

// A change of indentation. At most one member is not empty.
struct IndentShift {
  std::string_view removed, added;
  bool operator==(const IndentShift&) const = default;
};

// Returns the shift that turns each of the `written` lines into the `found` one, if there is one.
std::optional<IndentShift> CommonShift(SourceLines written, SourceLines found) {
  std::optional<IndentShift> common;
  for (size_t i = 0; i < written.size(); ++i) {
    if (Trim(written[i]).empty()) continue;
    const std::string_view from = IndentOf(written[i]), to = IndentOf(found[i]);
    if (!to.ends_with(from) && !from.ends_with(to)) return std::nullopt;
    const size_t shared = std::min(from.size(), to.size());
    const IndentShift shift{from.substr(0, from.size() - shared), to.substr(0, to.size() - shared)};
    if (common && shift != *common) return std::nullopt;
    common = shift;
  }
  return common.value_or(IndentShift{});
}

// Stops early if the result is too long for a kernel, which EditOneKernel then refuses.
std::optional<std::string> ShiftedLines(std::string_view text, const IndentShift& shift) {
  std::string shifted;
  for (std::string_view line : edit_lines::Split(text)) {
    if (shifted.size() > kMaxEditedBytes) break;
    if (!Trim(line).empty()) {
      if (!line.starts_with(shift.removed)) return std::nullopt;
      line.remove_prefix(shift.removed.size());
      shifted += shift.added;
    }
    shifted += line;
  }
  return shifted;
}

// Returns the replacement with the indentation of the lines that its old text has matched.
EditResult<std::string> ReplacementFor(SourceLines found, const KernelEdit& edit,
                                       std::string_view kernel) {
  if (const auto shift = CommonShift(edit_lines::Split(edit.search), found))
    if (auto shifted = ShiftedLines(edit.replacement, *shift)) return *std::move(shifted);
  if (IsPython(kernel)) return ProblemAtMatch(kIndentationDiffers);
  return edit.replacement;
}

bool StartsDefinition(std::string_view line) {
  line = Trim(line);
  return line.starts_with("def ") || line.starts_with("class ") || line.starts_with('@');
}

// Returns the replacement for a text that was found exactly. If the text lacks its first line's
// indentation, the replacement's lines may lack it too, or be written as in the kernel.
EditResult<std::string> ReplacementAt(std::string_view kernel, size_t at, const KernelEdit& edit) {
  const size_t line_start = at == 0 ? 0 : kernel.rfind('\n', at - 1) + 1;
  const std::string_view indent = IndentOf(kernel.substr(line_start));
  const std::string_view missing = indent.substr(0, at - line_start);
  const size_t written = indent.size() - missing.size();
  if (line_start + missing.size() == at && IndentOf(edit.replacement) == indent)
    return edit.replacement.substr(missing.size());
  const size_t first_end = edit.replacement.find('\n');
  // The later lines of an old text have matched with their indentation.
  if (missing.empty() || first_end == std::string::npos ||
      edit.search.find('\n') != std::string::npos)
    return edit.replacement;
  const std::string first = edit.replacement.substr(0, first_end + 1);
  const std::string rest = edit.replacement.substr(first_end + 1);
  const bool replaces_definition = StartsDefinition(edit.search);
  bool lacks_indent = false, starts_body = Trim(first).ends_with(':');
  for (const std::string_view line : edit_lines::Split(rest)) {
    if (Trim(line).empty()) continue;
    const size_t own = IndentOf(line).size();
    // A definition after a statement may be meant for either depth.
    if (own <= written && StartsDefinition(line) && !replaces_definition)
      return ProblemAtMatch(kIndentationDiffers);
    lacks_indent = lacks_indent || own <= written || (starts_body && own <= indent.size());
    starts_body = false;
  }
  return lacks_indent ? first + ShiftedLines(rest, {.added = missing}).value_or(rest)
                      : edit.replacement;
}

EditResult<void> ApplySearchBlock(const KernelEdit& edit, std::string& kernel) {
  if (const size_t at = FindText(kernel, edit.search); at != std::string::npos) {
    if (FindText(kernel, edit.search, at + 1) != std::string::npos) return TextIsAmbiguous();
    return ReplacementAt(kernel, at, edit).map([&](const std::string& text) {
      kernel.replace(at, edit.search.size(), text);
    });
  }
  const auto lines = edit_lines::Split(kernel), wanted = edit_lines::Split(edit.search);
  const std::vector<size_t> matches = MatchingLines(lines, wanted);
  if (matches.empty()) return TextIsAbsent(kernel, edit.search);
  if (matches.size() > 1) return TextIsAmbiguous();
  const SourceLines found = SourceLines(lines).subspan(matches[0], wanted.size());
  const auto at = static_cast<size_t>(found.front().data() - kernel.data());
  const std::string_view old(found.front().begin(), WithoutLineEnd(found.back()).end());
  return ReplacementFor(found, edit, kernel).map([&](const std::string& text) {
    kernel.replace(at, old.size(), text);
  });
}

// Returns the index of the line that the hunk's last anchor names.
EditResult<size_t> FindAnchors(SourceLines lines, const KernelEdit& hunk) {
  size_t from = 0;
  for (const std::string& anchor : hunk.anchors) {
    std::vector<size_t> equal, containing;
    for (size_t i = from; i < lines.size(); ++i) {
      if (Trim(lines[i]) == anchor) equal.push_back(i);
      if (FindText(lines[i], anchor) != std::string_view::npos) containing.push_back(i);
    }
    const std::vector<size_t>& found = equal.empty() ? containing : equal;
    if (found.empty())
      return tl::unexpected(EditProblem{
          fmt::format("the kernel has no line `{}`; after `@@`, copy an earlier line exactly",
                      edit_lines::Quoted(anchor))});
    // An outer anchor has narrowed the search, so the nearest inner one is meant.
    if (found.size() > 1 && &anchor == &hunk.anchors.front()) return TextIsAmbiguous();
    from = found.front();
  }
  return from;
}

// Returns the index of the hunk's first line. `cursor` is where the previous hunk ended.
EditResult<size_t> LocateHunk(std::string_view kernel, SourceLines lines, const KernelEdit& hunk,
                              size_t cursor) {
  const auto wanted = edit_lines::Split(hunk.search);
  if (wanted.empty()) {
    if (hunk.at_end) return lines.size();
    if (hunk.line && *hunk.line <= lines.size()) return *hunk.line;
    if (!hunk.anchors.empty()) return FindAnchors(lines, hunk).map([](size_t i) { return i + 1; });
    return ProblemAtMatch("it only adds lines; put an unchanged line of the kernel before them");
  }
  std::vector<size_t> matches = MatchingLines(lines, wanted);
  if (matches.empty()) return TextIsAbsent(kernel, hunk.search);
  if (hunk.line && std::ranges::binary_search(matches, *hunk.line)) return *hunk.line;
  if (hunk.at_end && matches.back() + wanted.size() == lines.size()) return matches.back();
  if (matches.size() == 1) return matches.front();
  if (hunk.follows_hunk && matches.back() >= cursor)
    std::erase_if(matches, [&](size_t first) { return first < cursor; });
  if (!hunk.anchors.empty()) {
    const EditResult<size_t> anchor = FindAnchors(lines, hunk);
    if (!anchor) return ProblemAtMatch(anchor.error().why);
    if (matches.back() >= *anchor) return *std::ranges::lower_bound(matches, *anchor);
    return TextIsAmbiguous();
  }
  if (matches.size() > 1) return TextIsAmbiguous();
  return matches.front();
}

EditResult<void> ApplyHunk(const KernelEdit& hunk, std::string& kernel, size_t& cursor) {
  if (!kernel.empty() && !kernel.ends_with('\n')) kernel += '\n';
  const auto lines = edit_lines::Split(kernel);
  const EditResult<size_t> first = LocateHunk(kernel, lines, hunk, cursor);
  if (!first) return tl::unexpected(first.error());
  const auto count = static_cast<size_t>(std::ranges::count(hunk.search, '\n'));
  const auto offset_of = [&](size_t line) {
    return line < lines.size() ? static_cast<size_t>(lines[line].data() - kernel.data())
                               : kernel.size();
  };
  const size_t begin = offset_of(*first), end = offset_of(*first + count);
  cursor = *first + static_cast<size_t>(std::ranges::count(hunk.replacement, '\n'));
  return ReplacementFor(SourceLines(lines).subspan(*first, count), hunk, kernel)
      .map([&](const std::string& text) { kernel.replace(begin, end - begin, text); });
}

struct EditedKernel {
  std::string source;
  size_t applied = 0;
  std::optional<EditProblem> problem;  // of the next edit
};

EditedKernel EditOneKernel(std::span<const KernelEdit> edits, std::string_view kernel) {
  const auto too_long = [] {
    return fmt::format("edits apply only while a kernel has at most {} MiB; write a shorter one",
                       kMaxEditedBytes >> 20);
  };
  if (kernel.size() > kMaxEditedBytes) return {.problem = EditProblem{too_long()}};
  EditedKernel edited{.source = std::string(kernel)};
  size_t cursor = 0;
  for (const KernelEdit& edit : edits) {
    const EditResult<void> done = edit.is_hunk ? ApplyHunk(edit, edited.source, cursor)
                                               : ApplySearchBlock(edit, edited.source);
    if (!done || edited.source.size() > kMaxEditedBytes) {
      edited.problem = done ? EditProblem{too_long(), true} : done.error();
      break;
    }
    ++edited.applied;
  }
  return edited;
}

Result<std::string> ResultOfEdits(EditedKernel edited, std::string_view kernel) {
  if (edited.problem)
    return Fail(ErrorCode::kInvalidInput, EditFeedback(edited.applied + 1, edited.problem->why));
  if (Trim(edited.source) == Trim(kernel))
    return Fail(ErrorCode::kInvalidInput, "the edits leave the kernel unchanged");
  return std::move(edited.source);
}

Result<std::string> EditFirstFittingKernel(std::span<const KernelEdit> edits,
                                           std::span<const EditTarget> kernels) {
  const bool has_whole =
      std::ranges::any_of(kernels, [](const EditTarget& one) { return HasCandidate(one.source); });
  std::optional<EditedKernel> closest;
  std::optional<Result<std::string>> fragment;
  for (const auto& [name, kernel] : kernels) {
    EditedKernel edited = EditOneKernel(edits, kernel);
    if (edited.problem && !edited.problem->text_occurs) {
      if (!closest || edited.applied > closest->applied) closest = std::move(edited);
    } else if (!has_whole || HasCandidate(kernel) || HasCandidate(edited.source)) {
      return ResultOfEdits(std::move(edited), kernel);
    } else if (!fragment) {
      fragment = ResultOfEdits(std::move(edited), kernel);
    }
  }
  if (fragment) return *std::move(fragment);
  if (closest) return ResultOfEdits(*std::move(closest), "");
  return Fail(ErrorCode::kInvalidInput,
              EditFeedback(1, "there is no kernel to edit yet; write the whole candidate"));
}

Result<std::string> EditEarlierKernel(const ParsedReply& reply, const EditContext& context) {
  std::vector<EditTarget> kernels = context.kernels;
  std::erase_if(kernels, [&](const EditTarget& one) {
    return one.source.empty() || (!reply.target.empty() && one.name != reply.target);
  });
  if (kernels.empty() && !reply.target.empty())
    return Fail(ErrorCode::kInvalidInput,
                EditFeedback(1, fmt::format("there is no kernel `{}`; name one that is shown, or "
                                            "write the whole candidate",
                                            reply.target)));
  if (reply.target.empty() && !kernels.empty() && !context.previous.empty() &&
      EditOneKernel(reply.edits, kernels.front().source).problem) {
    EditedKernel repeated = EditOneKernel(reply.edits, context.previous);
    if (!repeated.problem && repeated.source == kernels.front().source)
      return std::move(repeated.source);
  }
  return EditFirstFittingKernel(reply.edits, kernels);
}

// Returns whether the kernel has each line that the edit adds, and none that it only removes.
bool HasChangesOf(const KernelEdit& edit, std::string_view kernel) {
  const auto occurs_in = [](std::string_view text, std::string_view line) {
    return FindText(text, Trim(line)) != std::string_view::npos;
  };
  LineLookup in_kernel(kernel), in_search(edit.search);
  for (const std::string_view line : edit_lines::Split(edit.replacement))
    if (!in_kernel.Contains(line) && !in_search.Contains(line)) return false;
  return EditOneKernel({&edit, 1}, kernel).problem ||
         (occurs_in(edit.replacement, edit.search) && occurs_in(kernel, edit.replacement));
}

}  // namespace

Result<std::optional<std::string>> EditedKernelIn(std::string_view reply,
                                                  const EditContext& context) {
  const ParsedReply parsed = ParseEdits(reply);
  const std::string& whole = parsed.whole;
  if (parsed.edits.empty() && parsed.problem.empty())
    return whole.empty() ? std::nullopt : std::optional(whole);
  const bool is_new = !whole.empty() && std::ranges::none_of(context.kernels, [&](const auto& one) {
    return IsSameKernel(one.source, whole);
  });
  if (is_new && parsed.whole_comes_last) return whole;
  if (!parsed.problem.empty()) return Fail(ErrorCode::kInvalidInput, parsed.problem);
  if (context.cut_off)
    return Fail(ErrorCode::kInvalidInput,
                "the reply was cut off, so its edits may be incomplete, and none was made");
  if (whole.empty() || (!is_new && !parsed.target.empty()))
    return EditEarlierKernel(parsed, context);
  const Result<std::string> earlier = EditEarlierKernel(parsed, context);
  const auto is_made = [&](const KernelEdit& edit) { return HasChangesOf(edit, whole); };
  // The evaluator rejects a kernel that is too long to edit, and its message names its own limit.
  if (is_new && (whole.size() > kMaxEditedBytes || (earlier && IsSameKernel(*earlier, whole)) ||
                 std::ranges::all_of(parsed.edits, is_made)))
    return whole;
  Result<std::string> edited = ResultOfEdits(EditOneKernel(parsed.edits, whole), whole);
  // A reply may quote one kernel and edit another.
  return !edited && !is_new && earlier ? earlier : std::move(edited);
}

std::string CandidateAfterEdits(std::string_view reply) {
  auto edited = EditedKernelIn(reply, {});
  if (!edited) return "The edits of the reply do not apply.";
  return *edited ? **std::move(edited) : CandidateIn(reply);
}

}  // namespace warpsmith
