#include "evaluator/source/entry.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <unordered_map>

#include "evaluator/source/launches.h"

namespace warpsmith {
namespace {

constexpr std::string_view kEntryAdvice =
    "write `extern \"C\" void solve(...)`, which takes the task's buffers and sizes and launches "
    "the kernels";

using NameGraph = std::unordered_map<std::string_view, std::vector<std::string_view>>;

// Returns the names that one or more edges lead to from `pending`.
std::set<std::string_view> FollowEdges(NameGraph edges, std::vector<std::string_view> pending) {
  std::set<std::string_view> reached;
  while (!pending.empty()) {
    const auto node = edges.extract(pending.back());
    pending.pop_back();
    if (!node) continue;
    for (const std::string_view next : node.mapped())
      if (reached.insert(next).second) pending.push_back(next);
  }
  return reached;
}

std::string_view NameOf(const LauncherEntry& entry) { return entry.function->names[0]; }

class EntryFinder {
 public:
  explicit EntryFinder(const SourceProgram& program) : program_(program) {
    for (size_t unit = 0; unit < program.units.size(); ++unit)
      for (const Declaration& found : program.units[unit].host.parsed.declarations)
        Add(unit, found);
  }

  Result<LauncherEntry> Find() {
    for (const std::string_view name : {"solve", "solution"})
      for (const LauncherEntry& function : functions_)
        if (NameOf(function) == name) return Checked(function);

    const std::set<std::string_view> launching = FollowEdges(users_, {"<<<"});
    std::erase_if(functions_, [&](const auto& f) { return !launching.contains(NameOf(f)); });
    for (const LauncherEntry& function : functions_)
      if (TakesTensor(function)) return Checked(function);
    std::erase_if(functions_,
                  [&](const auto& f) { return NameOf(f) == "main" || !TakesPointer(f); });
    std::vector<std::string_view> names;
    for (const LauncherEntry& function : functions_) names.push_back(NameOf(function));
    const std::set<std::string_view> called = FollowEdges(uses_, names);
    Prefer([&](const auto& f) { return !called.contains(NameOf(f)); });
    Prefer([](const auto& f) { return f.function->is_extern; });
    Prefer([](const auto& f) {
      const std::string_view name = NameOf(f);
      return name == "launch" || name == "run" || name == "forward" || name == "kernel_launch";
    });
    if (functions_.size() == 1) return functions_.front();
    if (functions_.size() > 1)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("both `{}` and `{}` could be the entry function; rename the entry "
                              "function to `solve`",
                              NameOf(functions_[0]), NameOf(functions_[1])));
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("the source has no entry function{}; {}",
                    launching.contains("main") ? ", and `main` is never run" : "", kEntryAdvice));
  }

 private:
  void Add(size_t unit, const Declaration& found) {
    if (found.names.empty()) return;
    const bool function = found.kind == DeclarationKind::kFunction;
    if (function && (found.body == 0 || found.global || (found.device && !found.host))) return;
    if (function && !found.is_template && !found.is_operator && found.names.size() == 1)
      functions_.push_back({unit, &found});
    // A member function counts as its class.
    const std::string_view name = function ? found.names.back() : found.names.front();
    const Tokens& tokens = program_.units[unit].host.parsed.tokens;
    for (size_t at = found.body; found.body != 0 && at < found.end; ++at) {
      const bool launch = StartsLaunch(tokens, at) || tokens[at].text.starts_with("cudaLaunch");
      if (launch) users_["<<<"].push_back(name);
      if (!tokens[at].is_word() || tokens[at].text == name) continue;
      users_[tokens[at].text].push_back(name);
      uses_[name].push_back(tokens[at].text);
    }
  }

  const ParsedUnit& UnitOf(const LauncherEntry& f) const {
    return program_.units[f.unit].host.parsed;
  }

  bool TakesPointer(const LauncherEntry& f) const {
    return std::ranges::any_of(ParametersOf(UnitOf(f), *f.function), &FunctionParameter::pointer);
  }

  bool TakesTensor(const LauncherEntry& f) const {
    const ParsedUnit& unit = UnitOf(f);
    for (size_t at = f.function->parameters; at < unit.partner[f.function->parameters]; ++at)
      if (unit.tokens[at].Is("Tensor") &&
          (unit.tokens[at - 2].Is("torch") || unit.tokens[at - 2].Is("at")))
        return true;
    return false;
  }

  Result<LauncherEntry> Checked(const LauncherEntry& f) const {
    if (!TakesTensor(f)) return f;
    return program_.files.Rejection(
        UnitOf(f).tokens[f.function->name].line,
        fmt::format(
            "`{}` takes PyTorch tensors; submit the Python file that defines ModelNew, or {}",
            NameOf(f), kEntryAdvice));
  }

  // Keeps only the functions that satisfy the predicate, if there are any.
  template <typename Predicate>
  void Prefer(const Predicate& preferred) {
    if (std::ranges::any_of(functions_, preferred))
      std::erase_if(functions_, [&](const LauncherEntry& f) { return !preferred(f); });
  }

  const SourceProgram& program_;
  std::vector<LauncherEntry> functions_;
  NameGraph uses_;   // It maps a function or class to the names in its body.
  NameGraph users_;  // This is the reverse of `uses_`.
};

}  // namespace

Result<LauncherEntry> FindLauncherEntry(const SourceProgram& program) {
  return EntryFinder(program).Find();
}

}  // namespace warpsmith
