#include "devices/device/compile_failure.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <set>

#include "common/base/text.h"
#include "devices/device/source_text.h"

namespace warpsmith {
namespace {

// ---- functions of the text

struct DeviceFunction {
  std::string name;
  std::string scope;    // Its namespaces, as in "a::b::".
  bool kernel = false;  // __global__, else __device__
  std::optional<std::string> parameters_of_template;
  std::string parameters;  // without blanks; what tells overloads apart
};

// Just past the bracket that closes the one at `open`.
size_t PastBracket(std::string_view code, size_t open) {
  const char begin = code[open], end = begin == '(' ? ')' : '>';
  int depth = 0;
  for (size_t at = open; at < code.size(); ++at) {
    depth += code[at] == begin ? 1 : code[at] == end ? -1 : 0;
    if (depth == 0) return at + 1;
  }
  return code.size();
}

std::string WithoutBlanks(std::string_view text) {
  std::string plain;
  for (const char c : text)
    if (!std::isspace(static_cast<unsigned char>(c))) plain += c;
  return plain;
}

// The function whose __global__ or __device__ ends at `at`, if it has a body.
std::optional<DeviceFunction> FunctionAfter(std::string_view code, size_t at) {
  DeviceFunction function;
  while (at < code.size() && code[at] != ';' && code[at] != '{' && code[at] != '=') {
    if (!IsIdentifierCharacter(code[at])) {
      ++at;
      continue;
    }
    const size_t end = SkipWord(code, at);
    const std::string_view word = code.substr(at, end - at);
    const size_t next = SkipSpaces(code, end);
    at = end;
    if (next >= code.size() || code[next] != '(') continue;
    const size_t past = PastBracket(code, next);
    if (word.starts_with("__")) {  // __launch_bounds__(256) and the like
      at = past;
      continue;
    }
    const size_t body = code.find_first_of(";{", past);
    if (body == std::string_view::npos || code[body] == ';') return std::nullopt;
    function.name = word;
    function.parameters = WithoutBlanks(code.substr(next, past - next));
    return function;
  }
  return std::nullopt;
}

// Returns the namespace that a declaration opens, as "a::b::", or "" for any other declaration.
// Members of an inline namespace need no qualifier, so it counts as none.
std::string NamespaceOpenedBy(std::string_view declaration) {
  constexpr std::string_view kKeyword = "namespace";
  const size_t word = declaration.find(kKeyword);
  if (word == std::string_view::npos) return "";
  const size_t name = word + kKeyword.size();
  if (SkipSpaces(declaration, name) == name ||
      declaration.find('(', name) != std::string_view::npos ||
      WithoutBlanks(declaration.substr(0, word)).ends_with("inline"))
    return "";
  const std::string names = WithoutBlanks(declaration.substr(name));
  return names.empty() ? "" : names + "::";
}

// Follows the namespaces of a source from its start to its end.
class NamespaceTracker {
 public:
  explicit NamespaceTracker(std::string_view code) : code_(code) {}

  // `position` must not decrease between calls. The scope is cut at the length of a kernel's name.
  std::string ScopeAt(size_t position) {
    for (; at_ < position; ++at_) {
      const char c = code_[at_];
      if (c == '{') {
        outer_sizes_.push_back(scope_.size());
        scope_ += NamespaceOpenedBy(code_.substr(declaration_, at_ - declaration_));
      } else if (c == '}' && !outer_sizes_.empty()) {
        scope_.resize(outer_sizes_.back());
        outer_sizes_.pop_back();
      }
      if (c == '{' || c == '}' || c == ';') declaration_ = at_ + 1;
    }
    return scope_.substr(0, 256);
  }

 private:
  std::string_view code_;
  size_t at_ = 0;
  size_t declaration_ = 0;
  std::string scope_;
  std::vector<size_t> outer_sizes_;
};

std::vector<DeviceFunction> DeviceFunctions(std::string_view text) {
  const auto stripped = StripText(text);
  if (!std::holds_alternative<StrippedText>(stripped)) return {};
  std::string code = std::get<StrippedText>(stripped).code;
  for (size_t at = 0; at < code.size();) {  // directives end declarations, and are none
    const size_t end = std::min(code.find('\n', at), code.size());
    const size_t first = code.find_first_not_of(" \t", at);
    if (first < end && code[first] == '#') code.replace(at, end - at, std::string(end - at, ';'));
    at = end + 1;
  }
  std::vector<DeviceFunction> functions;
  for (const std::string_view qualifier : {"__global__", "__device__"}) {
    NamespaceTracker namespaces(code);
    for (size_t at = code.find(qualifier); at != std::string::npos;
         at = code.find(qualifier, at + 1)) {
      auto function = FunctionAfter(code, at + qualifier.size());
      if (!function) continue;
      function->scope = namespaces.ScopeAt(at);
      function->kernel = qualifier == "__global__";
      const size_t before = code.find_last_of(";{}", at);
      const size_t begin = before == std::string::npos ? 0 : before + 1;
      const size_t word = code.find("template", begin);
      const size_t open = word < at ? SkipSpaces(code, word + 8) : at;
      if (open < at && code[open] == '<')
        function->parameters_of_template =
            code.substr(open + 1, PastBracket(code, open) - open - 2);
      functions.push_back(std::move(*function));
    }
  }
  return functions;
}

// Arguments that a template with these parameters could have: "8, float".
std::string ExampleArguments(std::string_view parameters) {
  std::string example;
  int depth = 0;
  size_t begin = 0;
  for (size_t at = 0; at <= parameters.size(); ++at) {
    if (at < parameters.size()) {
      depth += parameters[at] == '<' || parameters[at] == '('   ? 1
               : parameters[at] == '>' || parameters[at] == ')' ? -1
                                                                : 0;
      if (parameters[at] != ',' || depth != 0) continue;
    }
    const std::string_view one = parameters.substr(begin, at - begin);
    const bool type = one.find("typename") != std::string_view::npos ||
                      one.find("class") != std::string_view::npos;
    example += example.empty() ? "" : ", ";
    example += type ? "float" : one.find("bool") != std::string_view::npos ? "true" : "8";
    begin = at + 1;
  }
  return example;
}

// Returns whether `written`, a name without template arguments, finds the function. `compact` is
// the source without blanks, in which a `using` may make a namespace optional.
bool Finds(const std::string& written, const DeviceFunction& function, std::string_view compact) {
  const std::string full = function.scope + function.name;
  if (full == written) return true;
  if (!full.ends_with("::" + written)) return false;
  const std::string omitted = full.substr(0, full.size() - written.size() - 2);
  return compact.find("usingnamespace" + omitted + ";") != std::string_view::npos ||
         compact.find("using" + full + ";") != std::string_view::npos;
}

// What is wrong with one name of the plan, as far as the text shows it.
std::optional<std::string> NameProblem(const std::string& kernel,
                                       const std::vector<DeviceFunction>& functions,
                                       std::string_view compact) {
  const size_t arguments = std::min(kernel.find('<'), kernel.size());
  const std::string base = WithoutBlanks(kernel.substr(0, arguments));
  std::string known;
  std::set<std::string> overloads, elsewhere;
  const DeviceFunction* found = nullptr;
  for (const DeviceFunction& function : functions) {
    const std::string full = function.scope + function.name;
    if (function.kernel) known += (known.empty() ? "" : ", ") + full;
    if (function.name != base.substr(base.rfind(':') + 1)) continue;
    if (!Finds(base, function, compact)) {
      if (function.kernel) elsewhere.insert(fmt::format("`{}{}`", full, kernel.substr(arguments)));
      continue;
    }
    if (found == nullptr || function.kernel) found = &function;
    overloads.insert(function.parameters);
  }
  const bool named_arguments = kernel.find('<') != std::string::npos;
  if ((found == nullptr || !found->kernel) && !elsewhere.empty())
    return fmt::format("kernel `{}` is in another namespace; write {}", kernel,
                       fmt::join(elsewhere, " or "));
  if (found == nullptr) {
    // A macro may define kernels that no reader sees.
    if (known.empty()) return std::nullopt;
    return fmt::format("the source defines no kernel `{}`; it defines {}", kernel, known);
  }
  if (!found->kernel)
    return fmt::format("`{}` is a __device__ function, not a kernel; write __global__", kernel);
  if (overloads.size() > 1)
    return fmt::format("`{}` has {} overloads; give the kernel a unique name", kernel,
                       overloads.size());
  if (!found->parameters_of_template)
    return named_arguments
               ? std::optional(fmt::format("kernel `{}` is not a template; write {}", kernel, base))
               : std::nullopt;
  const std::string example = ExampleArguments(*found->parameters_of_template);
  if (!named_arguments)
    return fmt::format("kernel `{}` is a template; write its arguments, as {}<{}>", kernel, kernel,
                       example);
  return fmt::format(
      "`{}` does not fit the template {}<{}>; write arguments such as {}<{}>", kernel, base,
      WithoutBlanks(*found->parameters_of_template).empty() ? "" : *found->parameters_of_template,
      base, example);
}

// ---- the log

// Where the few lines that name the kernels show up, on either device.
constexpr std::array<std::string_view, 5> kOurs = {
    "launch plan", "__nv_name_map", "warpsmith/parameter_table.cuh", "shim/entry.h", "unit.cc"};

bool IsError(std::string_view line) {
  return line.find("error: ") != std::string_view::npos ||
         line.find("error #") != std::string_view::npos;
}

}  // namespace

CompileError ExplainFailure(std::string_view log, std::string_view text,
                            const std::vector<std::string>& kernels) {
  std::string authors, first_error, first_of_ours;
  bool ours = false;
  for (const std::string_view line : SplitAt(log, '\n')) {
    // What begins with a blank belongs to the message before it.
    if (!line.empty() && line.front() != ' ')
      ours = std::any_of(kOurs.begin(), kOurs.end(),
                         [&](std::string_view place) { return line.starts_with(place); });
    std::string& first = ours ? first_of_ours : first_error;
    if (IsError(line) && first.empty()) first = line;
    // g++ says where it is before it says what is wrong there.
    const bool where = line.find(": In function '") != std::string_view::npos ||
                       line.ends_with(": At global scope:");
    if (!ours && !where) authors += fmt::format("{}\n", line);
  }
  while (!authors.empty() && authors.back() == '\n') authors.pop_back();
  if (!first_error.empty())
    return {authors.starts_with(first_error) ? authors : first_error + "\n" + authors};
  if (first_of_ours.empty()) return {std::string(log)};

  const std::vector<DeviceFunction> functions = DeviceFunctions(text);
  const std::string compact = WithoutBlanks(text);
  std::string problems;
  for (const std::string& kernel : kernels)
    if (const auto problem = NameProblem(kernel, functions, compact))
      problems += fmt::format("{}launch plan: {}", problems.empty() ? "" : "\n", *problem);
  if (problems.empty())
    problems = "launch plan: " + first_of_ours.substr(first_of_ours.find("error"));
  return {problems, Cause::kPlanKernel};
}

}  // namespace warpsmith
