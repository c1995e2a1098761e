#include "common/model/candidates/candidate.h"

#include <algorithm>
#include <array>
#include <vector>

#include "common/base/utf8.h"
#include "common/model/candidates/file_sections.h"
#include "common/model/candidates/lexer.h"

namespace warpsmith {
namespace {

constexpr const char* kDefaultMainFile = "solution.py";
constexpr std::string_view kPlanMarker = "warpsmith";

// Returns the position after the literal whose opening quote is at `at`.
size_t SkipLiteral(std::string_view text, size_t at) {
  const char quote = text[at++];
  while (at < text.size() && text[at] != quote && text[at] != '\n') at += text[at] == '\\' ? 2 : 1;
  return std::min(at + 1, text.size());
}

// Returns whether the line starts with `first`, blanks, and the whole word `second`.
bool StartsWithWords(std::string_view line, std::string_view first, std::string_view second) {
  if (!line.starts_with(first)) return false;
  const size_t at = line.find_first_not_of(" \t", first.size());
  if (at == first.size() || at == std::string_view::npos) return false;
  line.remove_prefix(at);
  return line.starts_with(second) &&
         (line.size() == second.size() || !IsWordCharacter(line[second.size()]));
}

bool Imports(std::string_view line, std::string_view package) {
  return StartsWithWords(line, "import", package) || StartsWithWords(line, "from", package);
}

// A C++ class may have the same name, but that is not followed by `(` or a final `:`.
bool DefinesClass(std::string_view line, std::string_view name) {
  if (StartsWithWords(line, name, "=")) return true;
  if (!StartsWithWords(line, "class", name)) return false;
  line.remove_prefix(line.find(name) + name.size());
  line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
  return line.starts_with('(') || line == ":";
}

PythonEntry EntryInLine(std::string_view line) {
  if (DefinesClass(line, "ModelNew") || StartsWithWords(line, "def", "custom_kernel") ||
      StartsWithWords(line, "custom_kernel", "="))
    return PythonEntry::kModelNew;
  if (StartsWithWords(line, "def", "solve") || StartsWithWords(line, "def", "solution"))
    return PythonEntry::kFunction;
  return DefinesClass(line, "Model") ? PythonEntry::kModel : PythonEntry::kNone;
}

struct PythonSigns {
  PythonEntry entry = PythonEntry::kNone;
  PythonEntry top_level_entry = PythonEntry::kNone;
  bool names_model_new = false;
  bool imports_torch = false;
  bool uses_triton = false;

  [[nodiscard]] bool is_python() const {
    return entry == PythonEntry::kModelNew || imports_torch || uses_triton;
  }
};

PythonSigns FindPythonSigns(std::string_view source) {
  constexpr size_t kAbsent = std::string_view::npos;
  const bool import_suffices =
      source.find("__global__") == kAbsent || source.find("jit") != kAbsent;
  source = WithoutByteOrderMark(source);
  PythonSigns signs;
  while (!source.empty()) {
    std::string_view line = TakeSourceLine(source);
    line = line.substr(0, line.find('#'));
    line = line.substr(0, line.find_last_not_of(" \t\r\n") + 1);
    const size_t indentation = std::min(line.find_first_not_of(" \t"), line.size());
    line.remove_prefix(indentation);
    const PythonEntry entry = EntryInLine(line);
    signs.entry = std::max(signs.entry, entry);
    if (indentation == 0) signs.top_level_entry = std::max(signs.top_level_entry, entry);
    signs.names_model_new |= line.find("ModelNew") != kAbsent;
    signs.imports_torch |= Imports(line, "torch");
    const bool imports_triton = line.starts_with("from triton") ||
                                (line.starts_with("import ") && line.find("triton") != kAbsent);
    signs.uses_triton |= line.starts_with("@triton.") || (imports_triton && import_suffices);
  }
  return signs;
}

// Returns 0 for a file without the entry. A main file may import its ModelNew from another file.
int RankAsMainFile(std::string_view text, bool is_function) {
  const PythonSigns signs = FindPythonSigns(text);
  if (is_function) return static_cast<int>(signs.top_level_entry == PythonEntry::kFunction);
  if (signs.names_model_new) return 2;
  return static_cast<int>(signs.top_level_entry == PythonEntry::kModelNew ||
                          signs.top_level_entry == PythonEntry::kModel);
}

// Returns whether the source has a launch, or a function with the name that a judge would call.
bool HasHostCode(std::string_view source) {
  constexpr std::array<std::string_view, 6> kCalls = {
      "cudaLaunchKernel",    "cudaLaunchKernelEx",
      "cudaLaunchKernelExC", "cudaLaunchCooperativeKernel",
      "cudaMemcpy",          "cudaMemcpyAsync"};
  TokenStore store;
  const Tokens tokens = Lex(source, store);
  bool device = false;  // The current declaration is marked as device code.
  for (size_t i = 0; i + 2 < tokens.size(); ++i) {
    const std::string_view text = tokens[i].text;
    if (text == "__global__" || text == "__device__") device = true;
    if (text == ";" || text == "{" || text == "}") device = false;
    if (text == "<" && tokens[i + 1].Is("<") && tokens[i + 2].Is("<")) return true;
    if (std::ranges::find(kCalls, text) != kCalls.end()) return true;
    const bool entry = tokens[i + 1].Is("solve") || tokens[i + 1].Is("solution");
    if (!device && text == "void" && entry && tokens[i + 2].Is("(")) return true;
  }
  return false;
}

}  // namespace

Result<PlanComment> FindLaunchPlanComment(std::string_view source) {
  for (size_t at = 0; at < source.size();) {
    if (source.substr(at).starts_with("//")) {
      at = source.find('\n', at);
    } else if (source[at] == '"' || source[at] == '\'') {
      at = SkipLiteral(source, at);
    } else if (!source.substr(at).starts_with("/*")) {
      ++at;
    } else {
      const size_t end = source.find("*/", at + 2);
      if (end == std::string_view::npos)
        return Fail(ErrorCode::kInvalidInput, "a block comment never ends: write `*/` after it");
      const size_t word = source.find_first_not_of(" \t\r\n*", at + 2);
      const size_t begin = word + kPlanMarker.size();
      if (source.substr(word).starts_with(kPlanMarker))
        return PlanComment{source.substr(begin, end - begin),
                           1 + static_cast<int>(std::ranges::count(source.substr(0, begin), '\n'))};
      at = end + 2;
    }
  }
  return Fail(ErrorCode::kInvalidInput,
              "no launch plan: begin the source with a comment `/* warpsmith` that holds "
              "`launches:` in YAML and ends with `*/`");
}

Result<CandidateForm> FormOf(std::string_view source) {
  if (FindLaunchPlanComment(source)) return CandidateForm::kPlan;
  const PythonSigns signs = FindPythonSigns(source);
  if (!signs.is_python())
    return HasHostCode(source) ? CandidateForm::kLauncher : CandidateForm::kPlan;
  if (signs.entry == PythonEntry::kNone)
    return Fail(ErrorCode::kInvalidInput,
                "the source is Python but defines no class ModelNew and no function `solve`; write "
                "`class ModelNew(nn.Module)` for a KernelBench problem, or `def solve(...)`");
  return signs.entry == PythonEntry::kFunction ? CandidateForm::kPythonFunction
                                               : CandidateForm::kModelNew;
}

bool IsPython(std::string_view source) {
  return !FindLaunchPlanComment(source) && FindPythonSigns(source).is_python();
}

bool UsesTriton(std::string_view source) {
  return source.find("triton") != std::string_view::npos && FindPythonSigns(source).uses_triton;
}

PythonEntry TopLevelEntry(std::string_view source) {
  return FindPythonSigns(source).top_level_entry;
}

PythonProgram PythonProgramOf(std::string_view source) {
  const bool is_function = FindPythonSigns(source).entry == PythonEntry::kFunction;
  std::vector<FileSection> sections = SplitFiles(source, /*starts_in_python=*/true);
  std::reverse(sections.begin() + 1, sections.end());
  if (sections[0].text.find_first_not_of(" \t\r\n") != std::string_view::npos)
    sections[0].name = kDefaultMainFile;
  PythonProgram program;
  int best_rank = 0, python_files = 0;
  for (const auto& [marker, name, text] : sections) {
    if (name.empty() || !program.files.emplace(name, text).second || !name.ends_with(".py"))
      continue;
    ++python_files;
    const int rank = RankAsMainFile(text, is_function);
    if (rank > best_rank) program.main_file = name;
    best_rank = std::max(best_rank, rank);
  }
  if (best_rank > 0 && (!is_function || python_files > 1)) return program;
  return {kDefaultMainFile, {{kDefaultMainFile, std::string(source)}}};
}

}  // namespace warpsmith
