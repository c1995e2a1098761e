#include "common/model/candidates/edit_parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <memory>
#include <utility>

#include "common/model/candidates/edit_lines.h"
#include "common/model/candidates/reply.h"

namespace warpsmith {
namespace {

constexpr size_t kLeastMarkerLength = 5;  // Models miscount the seven characters.
// Each edit and each anchor causes a search of the whole kernel.
constexpr size_t kMaxEditsPerReply = 256;
constexpr size_t kMaxAnchorsPerHunk = 16;
constexpr std::string_view kEditForm =
    "Write the whole candidate, a unified diff, or edits in this form:\n"
    "<<<<<<< SEARCH\nthe old text\n=======\nthe new text\n>>>>>>> REPLACE";

// Returns what follows a run of `repeated` at the start of the line.
std::optional<std::string_view> AfterEditMarker(std::string_view line, char repeated) {
  line = Trim(line);
  const size_t length = std::min(line.find_first_not_of(repeated), line.size());
  if (length < kLeastMarkerLength) return std::nullopt;
  return Trim(line.substr(length));
}

// Returns what follows `<<<<<<< SEARCH` on this line.
std::optional<std::string_view> AfterSearchMarker(std::string_view line) {
  constexpr std::string_view kWord = "SEARCH";
  const auto rest = AfterEditMarker(line, '<');
  if (!rest || !rest->starts_with(kWord)) return std::nullopt;
  return rest->substr(kWord.size());
}

std::string LowerAlphanumerics(std::string_view text) {
  std::string kept;
  for (const unsigned char c : text)
    if (std::isalnum(c) != 0) kept += static_cast<char>(std::tolower(c));
  return kept;
}

bool IsDecimalNumber(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

// Returns the kernel that a word or a path such as `a/best.cu` names, or "".
std::string KernelNamedBy(std::string_view path) {
  constexpr std::string_view kArchived = "kernel";
  path = Trim(path);
  path = path.substr(0, path.find('\t'));  // `diff` writes a time after a tab.
  path.remove_prefix(path.rfind('/') + 1);
  std::string name = LowerAlphanumerics(path.substr(0, path.find('.')));
  for (const char* own : {"last", "best", "starter"})
    for (const char* noun : {"", "kernel", "candidate"})
      if (name == std::string(own) + noun) return own;
  if (name.starts_with(kArchived) && IsDecimalNumber(name.substr(kArchived.size())))
    return name.insert(kArchived.size(), " ");
  return "";
}

bool IsChangedLine(std::string_view line) { return line.starts_with('+') || line.starts_with('-'); }

// Returns the position of the first fence in a trimmed line, or npos.
size_t FenceIn(std::string_view line) { return line.starts_with("~~~") ? 0 : line.find("```"); }

bool IsPatchCommand(std::string_view line) {
  for (const std::string_view word : {"Update File:", "Add File:", "Delete File:"})
    if (line.starts_with("*** ") && line.substr(4).starts_with(word)) return true;
  return line.ends_with("*** Begin Patch");  // A shell command may precede it.
}

// Returns whether the line belongs to an edit in another tool's form.
bool IsForeignEditLine(std::string_view line) {
  line = Trim(line);
  const std::string word = LowerAlphanumerics(line);
  const bool has_angles = line.starts_with("<<<") || line.starts_with(">>>");
  if (has_angles || line.starts_with("---") || line.starts_with("+++"))
    if (word == "search" || word == "replace") return true;
  for (const char* other : {"original", "updated", "head", "old", "new"})
    if (has_angles && word == other) return true;
  for (const std::string_view part : {"<old_str", "\"old_str", "<search>", "<SEARCH>"})
    if (line.find(part) != std::string_view::npos) return true;
  const size_t command = line.find_first_not_of("0123456789,");
  const bool is_normal_diff =
      command > 0 && command != std::string_view::npos &&
      std::string_view("acd").find(line[command]) != std::string::npos &&
      IsDecimalNumber(line.substr(command + 1, line.rfind(',') - command - 1));
  const bool is_context_diff = line.starts_with("*** ") && line.ends_with(" ****");
  return is_normal_diff || is_context_diff || line == "SEARCH:" || line == "SEARCH" ||
         line.starts_with("sed -i");
}

// The numbers of `@@ -first,count +first,count @@`.
struct HunkRange {
  int64_t first = 0, count = 1;
};

std::optional<HunkRange> HunkRangeIn(std::string_view header, std::string_view sign) {
  const size_t at = header.find(sign);
  if (at == std::string_view::npos) return std::nullopt;
  header.remove_prefix(at + sign.size());
  const char* const end = std::to_address(header.end());
  uint32_t first = 0, count = 1;
  const auto [next, error] = std::from_chars(std::to_address(header.begin()), end, first);
  if (error != std::errc()) return std::nullopt;
  if (next != end && *next == ',') std::from_chars(next + 1, end, count);
  return HunkRange{first, count};
}

// Collects the lines of one patch into hunks.
class HunkBuilder {
 public:
  explicit HunkBuilder(std::vector<KernelEdit>& edits) : edits_(edits) {}

  // `header` is the line that starts with `@@`.
  void Begin(std::string_view header) {
    if (has_lines_) {
      // A hunk without changes only locates the next one, as an anchor does.
      const auto context = edit_lines::Split(hunk_.search);
      const std::string anchor(changes_ || context.empty() ? "" : Trim(context.front()));
      End();
      if (!anchor.empty() && Trim(header) == "@@") hunk_.anchors.push_back(anchor);
    }
    const auto old_range = header.starts_with("@@ -") ? HunkRangeIn(header, " -") : std::nullopt;
    const auto new_range = HunkRangeIn(header, " +");
    if (old_range && new_range) {
      // An empty range names the line before it.
      const int64_t index = old_range->first - (old_range->count == 0 ? 0 : 1) + added_lines_;
      if (index >= 0) hunk_.line = static_cast<size_t>(index);
      lines_left_ = old_range->count + new_range->count;
      return;
    }
    std::string_view anchor = Trim(header.substr(2));
    if (const size_t end = anchor.find("@@"); end != std::string_view::npos)
      anchor = Trim(anchor.substr(end + 2));
    if (!anchor.empty() && anchor != "...") hunk_.anchors.emplace_back(anchor);
  }

  // A line without a sign counts as context, because models drop the leading space.
  void Add(std::string_view line) {
    line = edit_lines::WithoutLineEnd(line);
    if (line.empty()) {
      ++blank_lines_;
      return;
    }
    for (; blank_lines_ > 0; --blank_lines_)
      if (has_begun()) Append(' ', "");
    const bool has_sign = IsChangedLine(line) || line.starts_with(' ');
    Append(has_sign ? line.front() : ' ', line.substr(has_sign ? 1 : 0));
  }

  void EndAtEndOfFile() {
    hunk_.at_end = true;
    End();
  }

  void End() {
    if (changes_) {
      hunk_.is_hunk = true;
      hunk_.follows_hunk = std::exchange(has_hunk_, true);
      edits_.push_back(std::move(hunk_));
    }
    hunk_ = {};
    has_lines_ = changes_ = false;
    blank_lines_ = 0;
    lines_left_.reset();
  }

  [[nodiscard]] bool has_begun() const { return has_lines_ || hunk_.line; }
  [[nodiscard]] bool HasAllCountedLines() const { return lines_left_ == 0; }

 private:
  void Append(char sign, std::string_view text) {
    if (sign != '+') hunk_.search.append(text).append("\n");
    if (sign != '-') hunk_.replacement.append(text).append("\n");
    if (sign != ' ') added_lines_ += sign == '+' ? 1 : -1;
    if (lines_left_) *lines_left_ -= sign == ' ' ? 2 : 1;
    has_lines_ = true;
    changes_ = changes_ || sign != ' ';
  }

  std::vector<KernelEdit>& edits_;
  KernelEdit hunk_;
  bool has_hunk_ = false, has_lines_ = false, changes_ = false;
  size_t blank_lines_ = 0;  // These count only if more of the hunk follows.
  int64_t added_lines_ = 0;
  std::optional<int64_t> lines_left_;
};

class EditParser {
 public:
  explicit EditParser(std::string_view reply) : lines_(edit_lines::Split(reply)) {}

  ParsedReply Parse() && {
    while (next_ < lines_.size()) {
      if (const auto name = AfterSearchMarker(lines_[next_])) {
        ReadSearchBlock(*name);
      } else if (IsPatchCommand(Line(next_))) {
        ReadPatch(true);
      } else if (fence_holds_diff_ || Line(next_).starts_with("@@") || IsFileHeader(next_)) {
        ReadPatch(false);
      } else {
        ReadProse();
      }
    }
    if (parsed_.edits.size() > kMaxEditsPerReply)
      Reject(EditFeedback(
          kMaxEditsPerReply + 1,
          fmt::format("a reply may have {} edits; write the whole candidate", kMaxEditsPerReply)));
    const bool has_edits = !parsed_.edits.empty() || !parsed_.problem.empty();
    if ((has_edits || parsed_.adds_file) && HasCandidate(prose_)) {
      parsed_.whole = CandidateIn(prose_);
      const std::string_view before = std::string_view(prose_).substr(0, prose_before_last_edit_);
      parsed_.whole_comes_last =
          !HasCandidate(before) || !parsed_.whole.starts_with(CandidateIn(before));
    }
    return std::move(parsed_);
  }

 private:
  // Returns a line without its end and its fence's indentation, or "" beyond the last line.
  [[nodiscard]] std::string_view Line(size_t index) const {
    if (index >= lines_.size()) return "";
    const std::string_view line = edit_lines::WithoutLineEnd(lines_[index]);
    return line.substr(std::min(fence_indent_.value_or(0), edit_lines::IndentOf(line).size()));
  }

  [[nodiscard]] bool EndsPatch(size_t index) const {
    return index >= lines_.size() || Line(index).starts_with("```") ||
           Line(index).starts_with("~~~") || AfterSearchMarker(lines_[index]);
  }

  [[nodiscard]] bool IsFileHeader(size_t index) const {
    return Line(index).starts_with("--- ") && Line(index + 1).starts_with("+++ ");
  }

  // Returns the index after the fenced block that starts at the next line. A fence at the end of a
  // line of prose or code ends only a block that starts inside the previous one. Each line is thus
  // read for at most two blocks.
  [[nodiscard]] size_t EndOfBlock() {
    const bool is_nested = next_ < end_of_outer_block_;
    size_t index = next_;
    while (!EndsPatch(index))
      if (FenceIn(Trim(lines_[index++])) != std::string_view::npos && is_nested) break;
    if (!is_nested) end_of_outer_block_ = index;
    return index;
  }

  // Returns whether the lines from the next one up to `end` are a unified diff.
  [[nodiscard]] bool IsDiffBlock(std::string_view fence, size_t end) const {
    const bool is_labelled = fence.ends_with("diff") || fence.ends_with("patch");
    bool is_diff = false;
    for (size_t index = next_; index < end; ++index) {
      const std::string_view line = Line(index);
      if (IsPatchCommand(line)) return false;
      if (IsForeignEditLine(line) && !line.starts_with(' ')) return false;
      is_diff = is_diff || (is_labelled && IsChangedLine(line)) ||
                (line.starts_with('-') && Line(index + 1).starts_with('+'));
    }
    return is_diff && (end == lines_.size() || !AfterSearchMarker(lines_[end]));
  }

  // Returns whether the lines from the next one up to `end` are a whole candidate.
  [[nodiscard]] bool IsCandidateBlock(size_t end) const {
    std::string block = "```\n";
    for (size_t index = next_; index < end; ++index) block += lines_[index];
    return HasCandidate(block);
  }

  void ReadProse() {
    const std::string_view raw = lines_[next_++], line = Trim(raw);
    const size_t fence = FenceIn(line);
    if (fence != std::string_view::npos &&
        line.find("```", line.find_first_not_of('`', fence)) == std::string_view::npos) {
      if (fence_indent_) {
        fence_indent_.reset();
        fence_holds_candidate_ = false;
      } else {
        fence_indent_ = fence == 0 ? edit_lines::IndentOf(raw).size() : 0;
        const size_t end = EndOfBlock();
        fence_holds_diff_ = IsDiffBlock(line, end);
        fence_holds_candidate_ = !fence_holds_diff_ && IsCandidateBlock(end);
      }
    } else if (!fence_holds_candidate_ &&
               (IsForeignEditLine(line) || (follows_unfenced_diff_ && raw.starts_with('+')))) {
      Reject(fmt::format("the line `{}` is part of no valid edit, so none was made. {}",
                         edit_lines::Quoted(line), kEditForm));
    } else if (!line.empty()) {
      last_prose_ = line;
    }
    prose_ += raw;
  }

  void ReadSearchBlock(std::string_view name) {
    KernelEdit& edit = parsed_.edits.emplace_back();
    prose_before_last_edit_ = prose_.size();
    const auto reject = [&](std::string_view why) {
      Reject(EditFeedback(parsed_.edits.size(), fmt::format("{}. {}", why, kEditForm)));
    };
    // Aider's form has the file's name on a line before the block.
    if (last_prose_.find(' ') == std::string_view::npos) NameTarget(last_prose_);
    last_prose_ = "";
    NameTarget(name);
    if (KernelNamedBy(name).empty() && !LowerAlphanumerics(name).empty() &&
        name.find('.') == std::string_view::npos)
      reject("after SEARCH, write nothing, `last`, `best`, `starter` or `kernel N`");
    std::string* text = &edit.search;
    for (++next_; next_ < lines_.size() && !AfterSearchMarker(lines_[next_]); ++next_) {
      const std::string_view line = lines_[next_];
      if (AfterEditMarker(line, '=') == "") {
        if (text == &edit.replacement) reject("it has the line `=======` twice");
        text = &edit.replacement;
      } else if (text == &edit.replacement &&
                 AfterEditMarker(line, '>').value_or("").starts_with("REPLACE")) {
        ++next_;
        if (Trim(edit.search).empty())
          reject("its SEARCH text is empty; to insert, repeat a neighboring line");
        for (std::string* own : {&edit.search, &edit.replacement})
          own->resize(edit_lines::WithoutLineEnd(*own).size());
        return;
      } else {
        *text += line;
      }
    }
    reject(text == &edit.search ? "it lacks the line `=======`"
                                : "it lacks the line `>>>>>>> REPLACE`");
  }

  // Without a fence or an end marker, only the look of the lines shows where a diff ends.
  [[nodiscard]] bool UnfencedDiffGoesOn(const HunkBuilder& hunks) const {
    constexpr size_t kMaxLinesWithoutSign = 16;
    const auto is_marked = [](std::string_view line) {
      return IsChangedLine(line) || line.starts_with("@@");
    };
    const std::string_view line = Line(next_);
    if (line.empty()) return !hunks.HasAllCountedLines();
    if (is_marked(line) || line.starts_with(' ') || line.starts_with('\\')) return true;
    if (Line(next_ - 1).empty()) return false;
    for (size_t i = next_; i < next_ + kMaxLinesWithoutSign && !Line(i).empty(); ++i)
      if (is_marked(Line(i))) return true;
    return false;
  }

  // Reads a unified diff, or OpenAI's form if the patch `has_commands`.
  void ReadPatch(bool has_commands) {
    fence_holds_diff_ = false;
    const size_t first = next_, earlier_edits = parsed_.edits.size();
    const bool is_delimited = fence_indent_ || Line(first).ends_with("*** Begin Patch");
    HunkBuilder hunks(parsed_.edits);
    bool adds_file = false;
    for (; next_ == first || (!EndsPatch(next_) && (is_delimited || UnfencedDiffGoesOn(hunks) ||
                                                    Line(next_).starts_with("*** ")));
         ++next_) {
      const std::string_view line = Line(next_);
      if (has_commands && (next_ == first || line.starts_with("*** "))) {
        if (line.starts_with("*** End of File")) hunks.EndAtEndOfFile();
        hunks.End();
        if (line.starts_with("*** End Patch")) {
          ++next_;
          break;
        }
        if (line.starts_with("*** Update File:")) NameTarget(line.substr(line.find(':') + 1));
        if (line.starts_with("*** Add File:")) adds_file = ReadAddedFile() || adds_file;
      } else if (IsFileHeader(next_) && (!hunks.has_begun() || Line(next_ + 2).starts_with("@@"))) {
        hunks.End();
        const std::string_view path = Line(next_++).substr(4);
        if (path.starts_with("/dev/null"))
          adds_file = ReadAddedFile() || adds_file;
        else
          NameTarget(path);
      } else if (line.starts_with("@@")) {
        hunks.Begin(line);
      } else if (line == "...") {
        hunks.End();
      } else if (!line.starts_with("\\ ") && !line.starts_with("diff -") &&
                 !(line.starts_with("index ") && line.find("..") != std::string_view::npos)) {
        hunks.Add(line);
      }
    }
    hunks.End();
    follows_unfenced_diff_ = !is_delimited;
    for (size_t i = earlier_edits; i < parsed_.edits.size(); ++i)
      if (parsed_.edits[i].anchors.size() > kMaxAnchorsPerHunk)
        Reject(EditFeedback(i + 1, fmt::format("a hunk may have {} lines that start with `@@`",
                                               kMaxAnchorsPerHunk)));
    if (parsed_.edits.size() > earlier_edits)
      prose_before_last_edit_ = prose_.size();
    else if (!adds_file)
      Reject(fmt::format("the patch has no line that starts with `+` or `-`. {}", kEditForm));
  }

  // Moves the added lines after the current one into the prose, as a fenced block of their own.
  bool ReadAddedFile() {
    if (Line(next_ + 1).starts_with("@@")) ++next_;
    std::string source;
    while (Line(next_ + 1).starts_with('+')) source.append(Line(++next_).substr(1)).append("\n");
    prose_ += fence_indent_ ? "```\n```\n" + source + "```\n```\n" : "```\n" + source + "```\n";
    parsed_.adds_file = true;
    return !source.empty();
  }

  void NameTarget(std::string_view path) {
    const std::string name = KernelNamedBy(path);
    if (name.empty()) return;
    if (!parsed_.target.empty() && parsed_.target != name)
      Reject(fmt::format("the edits name both `{}` and `{}`, so none was made; edit one kernel",
                         parsed_.target, name));
    parsed_.target = name;
  }

  void Reject(std::string feedback) {
    if (parsed_.problem.empty()) parsed_.problem = std::move(feedback);
    prose_before_last_edit_ = prose_.size();
  }

  const std::vector<std::string_view> lines_;
  size_t next_ = 0;
  size_t end_of_outer_block_ = 0;
  std::optional<size_t> fence_indent_;  // It is set inside a fenced block.
  bool fence_holds_diff_ = false;
  bool fence_holds_candidate_ = false;  // Its lines are code, even if they resemble a marker.
  bool follows_unfenced_diff_ = false;
  std::string prose_;  // This is the reply without its edits.
  size_t prose_before_last_edit_ = 0;
  std::string_view last_prose_;
  ParsedReply parsed_;
};

}  // namespace

std::string EditFeedback(size_t number, std::string_view why) {
  return fmt::format("edit {} does not apply, so none was made: {}", number, why);
}

ParsedReply ParseEdits(std::string_view reply) {
  const std::string answer = WithoutTokenBreaks(WithoutReasoning(reply));
  return EditParser(answer).Parse();
}

}  // namespace warpsmith
