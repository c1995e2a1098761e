#include "common/suite/compiler_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <utility>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

using OptionNames = std::initializer_list<std::string_view>;

constexpr int kFewestRegisters = 16;  // ptxas raises a lower limit.
constexpr int kMostRegisters = 255;
constexpr size_t kMaxOptionLength = 128;

bool IsOneOf(std::string_view name, OptionNames names) {
  return std::ranges::find(names, name) != names.end();
}

bool HasPrefixOf(std::string_view name, OptionNames prefixes) {
  return std::ranges::any_of(prefixes, [&](auto prefix) { return name.starts_with(prefix); });
}

// Returns the parts that lie between separators, without empty ones.
std::vector<std::string_view> OptionWords(std::string_view line, std::string_view separators) {
  std::vector<std::string_view> words;
  for (size_t at = 0; at < line.size() && words.size() <= kMaxCompilerOptions;) {
    const size_t end = std::min(line.find_first_of(separators, at), line.size());
    if (end > at) words.push_back(line.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

// These options select a target, a language version, diagnostics or host code generation.
bool IsIgnoredFlag(std::string_view name) {
  return IsOneOf(name, {"O0",
                        "O1",
                        "O2",
                        "O3",
                        "Ofast",
                        "g",
                        "g0",
                        "w",
                        "v",
                        "verbose",
                        "m64",
                        "lineinfo",
                        "generate-line-info",
                        "restrict",
                        "fPIC",
                        "fopenmp",
                        "pthread",
                        "ffast-math",
                        "funroll-loops",
                        "fno-strict-aliasing",
                        "shared",
                        "c",
                        "expt-relaxed-constexpr",
                        "expt-extended-lambda",
                        "extended-lambda",
                        "res-usage",
                        "resource-usage",
                        "warn-spills",
                        "warn-on-spills",
                        "warn-lmem-usage",
                        "warn-on-local-memory-usage",
                        "lcuda",
                        "lcudart",
                        "lm",
                        "lcublas",
                        "lcublasLt",
                        "lcudnn",
                        "allow-unsupported-compiler",
                        "forward-unknown-to-host-compiler"}) ||
         HasPrefixOf(name, {"Wall", "Wextra", "Wno-", "U__CUDA_NO_", "D__CUDA_NO_",
                            "D_USE_MATH_DEFINES", "D_GLIBCXX_USE_CXX11_ABI"});
}

// These ignored options take a value, after `=` or as the next word.
bool IsIgnoredSetting(std::string_view name) {
  return IsOneOf(name, {"std", "arch", "gpu-architecture", "code", "gpu-code", "gencode",
                        "generate-code", "march", "mtune", "t", "threads", "Xcompiler",
                        "compiler-options", "Xcudafe", "diag-suppress", "optimize", "opt-level",
                        "allow-expensive-optimizations", "default-stream"});
}

bool IsMacroName(std::string_view name) {
  const auto is_word = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::isalpha(static_cast<unsigned char>(name.front())) != 0 &&
         std::ranges::all_of(name, is_word) && name != "defined" &&
         !HasPrefixOf(name, {"warpsmith", "WARPSMITH"});
}

bool IsMacroValue(std::string_view value) {
  if (value == "true" || value == "false") return true;
  if (value.starts_with('-')) value.remove_prefix(1);
  return !value.empty() && std::isdigit(static_cast<unsigned char>(value.front())) != 0 &&
         value.find_first_not_of("0123456789abcdefABCDEFxXuUlL.+-") == std::string_view::npos;
}

class OptionParser {
 public:
  OptionParser(std::vector<std::string_view> words, CompilerOptions& options)
      : words_(std::move(words)), options_(options) {}

  // `for_ptxas` is set for the words that -Xptxas forwards, which cannot forward again.
  Status Parse(bool for_ptxas) {
    while (next_ < words_.size()) {
      word_ = words_[next_++];
      if (word_.size() > kMaxOptionLength || !word_.starts_with('-')) return NotAllowed();
      // nvcc has most options with one dash and with two.
      const std::string_view option = word_.substr(word_.starts_with("--") ? 2 : 1);
      const size_t equals = std::min(option.find('='), option.size());
      name_ = option.substr(0, equals);
      attached_ = equals < option.size() ? std::optional(option.substr(equals + 1)) : std::nullopt;
      if (name_.starts_with("U__CUDA_NO_")) options_.undefined.emplace_back(name_.substr(1));
      if (IsIgnoredFlag(name_)) continue;
      RETURN_IF_ERROR(for_ptxas ? ParseSetting() : ParseOption(option));
    }
    return {};
  }

 private:
  Status ParseOption(std::string_view option) {
    if (name_ == "use_fast_math" && !attached_) {
      options_.fast_math = true;
    } else if (name_ == "extra-device-vectorization" && !attached_) {
      options_.extra_vectorization = true;
    } else if (IsOneOf(name_, {"D", "define-macro"})) {
      ASSIGN_OR_RETURN(const std::string_view definition, Value());
      return Define(definition);
    } else if (option.starts_with('D')) {
      return Define(option.substr(1));
    } else if (IsOneOf(name_, {"Xptxas", "ptxas-options"})) {
      ASSIGN_OR_RETURN(const std::string_view forwarded, Value());
      return OptionParser(OptionWords(forwarded, ",\"'"), options_).Parse(true);
    } else {
      return ParseSetting();
    }
    return {};
  }

  Status ParseSetting() {
    if (name_ == "ftz") return ReadSwitch(options_.flush_to_zero);
    if (name_ == "prec-div") return ReadSwitch(options_.precise_division);
    if (name_ == "prec-sqrt") return ReadSwitch(options_.precise_square_root);
    if (name_ == "fmad") return ReadSwitch(options_.fused_multiply_add);
    if (name_ != "maxrregcount" && !IsIgnoredSetting(name_)) return NotAllowed();
    ASSIGN_OR_RETURN(const std::string_view value, Value());
    if (name_ != "maxrregcount") return {};
    const std::optional<int> count = ParseWhole<int>(value);
    if (!count || *count < kFewestRegisters || *count > kMostRegisters)
      return Invalid(fmt::format("needs a number from {} to {}", kFewestRegisters, kMostRegisters));
    options_.max_registers = count;
    return {};
  }

  Status ReadSwitch(std::optional<bool>& setting) {
    ASSIGN_OR_RETURN(const std::string_view value, Value());
    if (value != "true" && value != "false") return Invalid("needs `true` or `false`");
    setting = value == "true";
    return {};
  }

  Status Define(std::string_view definition) {
    const size_t equals = std::min(definition.find('='), definition.size());
    const MacroDefinition macro{
        .name = std::string(definition.substr(0, equals)),
        .value = equals < definition.size() ? std::string(definition.substr(equals + 1)) : "1"};
    if (definition.size() > kMaxOptionLength || !IsMacroName(macro.name))
      return Invalid("defines a reserved or invalid name");
    if (!IsMacroValue(macro.value))
      return Invalid("may only define a number; use #define in the source for other macros");
    std::erase_if(options_.macros, [&](const auto& earlier) { return earlier.name == macro.name; });
    options_.macros.push_back(macro);
    return {};
  }

  Result<std::string_view> Value() {
    if (attached_) return *attached_;
    if (next_ == words_.size()) return Invalid("needs a value");
    return words_[next_++];
  }

  tl::unexpected<Error> Invalid(std::string_view problem) const {
    std::string shown(word_.substr(0, kMaxOptionLength));
    std::ranges::replace_if(
        shown, [](unsigned char c) { return std::isprint(c) == 0; }, '?');
    return Fail(ErrorCode::kInvalidInput, fmt::format("compiler option `{}` {}", shown, problem));
  }

  tl::unexpected<Error> NotAllowed() const {
    return Invalid(
        "is not allowed; the allowed options are --use_fast_math, --ftz, --prec-div, --prec-sqrt, "
        "--fmad, --maxrregcount, --extra-device-vectorization and -D");
  }

  std::vector<std::string_view> words_;
  CompilerOptions& options_;
  size_t next_ = 0;
  std::string_view word_, name_;
  std::optional<std::string_view> attached_;  // This is the value after the word's `=`.
};

}  // namespace

Result<CompilerOptions> ParseCompilerOptions(std::span<const std::string> words) {
  std::vector<std::string_view> split;
  for (const std::string& word : words) {
    for (const std::string_view part : OptionWords(word, " \t\r\n")) split.push_back(part);
    if (split.size() > kMaxCompilerOptions)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("at most {} compiler options are allowed", kMaxCompilerOptions));
  }
  CompilerOptions options;
  RETURN_IF_ERROR(OptionParser(std::move(split), options).Parse(false));
  return options;
}

Result<CompilerOptions> CompilerOptionsOf(std::string_view source,
                                          std::span<const std::string> plan_options) {
  std::vector<std::string> lines(plan_options.begin(), plan_options.end());
  while (!source.empty()) {
    std::string_view line = source.substr(0, source.find('\n'));
    source.remove_prefix(std::min(line.size() + 1, source.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.starts_with(kOptionsMarker)) lines.emplace_back(line.substr(kOptionsMarker.size()));
  }
  return ParseCompilerOptions(lines);
}

std::string MacroDirectives(const CompilerOptions& options) {
  std::string lines;
  for (const MacroDefinition& macro : options.macros)
    lines += fmt::format("#define {} {}\n", macro.name, macro.value);
  return lines;
}

}  // namespace warpsmith
