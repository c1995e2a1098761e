#include "evaluator/source/form.h"

#include <algorithm>
#include <array>

#include "common/model/candidates/triton_source.h"
#include "common/suite/plan_comment.h"
#include "evaluator/source/lexer.h"

namespace warpsmith {
namespace {

// The first line of each kind of Python statement, or 0 if the source has none.
struct PythonSigns {
  int model_new = 0;
  int model = 0;
  int submission = 0;  // This is the entry function of GPU MODE.
  int function = 0;
  int other = 0;
};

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
  return line.starts_with('(') || line == ":" || line == ":\r";
}

PythonSigns FindPythonSigns(std::string_view source) {
  PythonSigns signs;
  for (int number = 1; !source.empty(); ++number) {
    const size_t end = std::min(source.find('\n'), source.size());
    std::string_view line = source.substr(0, end);
    source.remove_prefix(std::min(end + 1, source.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    const auto note = [number](int& first, bool found) {
      if (found && first == 0) first = number;
    };
    note(signs.model_new, DefinesClass(line, "ModelNew"));
    note(signs.model, DefinesClass(line, "Model"));
    note(signs.submission, StartsWithWords(line, "def", "custom_kernel") ||
                               StartsWithWords(line, "custom_kernel", "="));
    note(signs.function,
         StartsWithWords(line, "def", "solve") || StartsWithWords(line, "def", "solution"));
    note(signs.other, Imports(line, "torch"));
  }
  return signs;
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

Result<CandidateForm> FormOf(std::string_view source) {
  if (FindLaunchPlanComment(source)) return CandidateForm::kPlan;
  if (source.starts_with("\xef\xbb\xbf")) source.remove_prefix(3);
  const PythonSigns python = FindPythonSigns(source);
  if (python.model_new != 0) return CandidateForm::kModelNew;
  if (python.submission != 0) return CandidateForm::kModelNew;
  if (python.other != 0 || UsesTriton(source)) {
    if (python.function != 0) return CandidateForm::kPythonFunction;
    if (python.model != 0) return CandidateForm::kModelNew;
    return Fail(ErrorCode::kInvalidInput,
                "the source is Python but defines no class ModelNew and no function `solve`; write "
                "`class ModelNew(nn.Module)` for a KernelBench problem, or `def solve(...)`");
  }
  return HasHostCode(source) ? CandidateForm::kLauncher : CandidateForm::kPlan;
}

}  // namespace warpsmith
