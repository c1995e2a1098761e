#include "evaluator/compiler/split_failure.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "common/base/text.h"
#include "evaluator/recorder/toolchain/host_part.h"
#include "evaluator/source/headers.h"
#include "evaluator/source/messages.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxSkippedNotes = 8;

// Looks at the names that g++ quotes in the first error. In "'a' is not a member of 'b'", they
// form the name b::a.
std::optional<Rejected> FindUnsupportedLibrary(std::string_view log) {
  const std::string_view line = FirstLine(log);
  const size_t error = line.find(": error: ");
  if (error == std::string_view::npos) return std::nullopt;
  std::vector<std::string> names;
  const std::string_view message = line.substr(0, line.find("; did you mean"));
  for (size_t open = message.find('\'', error); open != std::string_view::npos;) {
    const size_t close = message.find('\'', open + 1);
    if (close == std::string_view::npos) break;
    names.emplace_back(message.substr(open + 1, close - open - 1));
    open = message.find('\'', close + 1);
  }
  if (names.size() == 2) names.push_back(names[1] + "::" + names[0]);
  // If a namespace is undeclared, only the quoted source line shows which member was meant.
  const size_t use = names.size() == 1 ? log.find(names[0] + "::", line.size()) : log.size();
  if (use < log.size()) {
    const std::string_view rest = log.substr(use);
    names.emplace_back(rest.substr(0, rest.find_first_of("(< ;\n")));
  }
  for (const std::string& name : names)
    if (const std::string_view library = UnsupportedLibrary(name); !library.empty())
      return Rejected{fmt::format("{}: host code cannot use {} ({}); launch your own kernels",
                                  line.substr(0, error), library, name),
                      RejectionKind::kUnsupported};
  return std::nullopt;
}

// A name may be undeclared because its header was skipped.
std::string SkippedHeaderNotes(const SourceProgram& program,
                               const std::vector<HeaderUse>& skipped) {
  std::string notes;
  size_t count = 0;
  for (const HeaderUse& header : skipped) {
    if (IsDeviceHeader(header.name) || ++count > kMaxSkippedNotes) continue;
    const SourceLocation at = program.files.Locate(header.line);
    notes += fmt::format("\n{}:{}: note: the header {} is not available and was skipped", at.file,
                         at.line, header.name);
  }
  return notes;
}

// The device part has no host functions, so a device compiler calls one undeclared.
std::string HostFunctionNote(const SourceProgram& program, std::string_view log) {
  const std::string_view error = FirstLine(log);
  for (const TranslationUnit& unit : program.units) {
    for (const Declaration& found : unit.device.parsed.declarations) {
      if (found.kind != DeclarationKind::kFunction || found.device || found.global ||
          found.is_constexpr)
        continue;
      const std::string_view name = found.names[0];
      if (error.find(fmt::format("'{}' was not declared", name)) == std::string_view::npos &&
          error.find(fmt::format("\"{}\" is undefined", name)) == std::string_view::npos)
        continue;
      const SourceLocation at = program.files.Locate(unit.device.parsed.tokens[found.name].line);
      return fmt::format("\n{}:{}: note: {} is a host function; mark it __device__", at.file,
                         at.line, name);
    }
  }
  return "";
}

}  // namespace

Outcome ExplainHostFailure(std::string_view log, const SourceProgram& program,
                           const std::vector<HeaderUse>& skipped) {
  const std::string message = PublicHostLog(log, program.files);
  if (auto rejected = FindUnsupportedLibrary(message)) return std::move(*rejected);
  return CompileError{message + SkippedHeaderNotes(program, skipped)};
}

Outcome ExplainDeviceFailure(Outcome outcome, const SourceProgram& program,
                             const std::vector<int>& origins,
                             const std::vector<HeaderUse>& skipped) {
  if (auto* rejected = std::get_if<Rejected>(&outcome))
    rejected->why = MapDeviceLines(rejected->why, origins, program.files);
  if (auto* error = std::get_if<CompileError>(&outcome)) {
    // A device compiler blames the plan if it cannot name a kernel, but this source has no plan.
    constexpr std::string_view kPlanPrefix = "launch plan: ";
    if (error->cause == Cause::kPlanKernel)
      error->log.replace(0, kPlanPrefix.size(),
                         "candidate.cu:1: error: device code lacks a kernel that host code uses: ");
    error->log = MapDeviceLines(error->log, origins, program.files) +
                 HostFunctionNote(program, error->log) + SkippedHeaderNotes(program, skipped);
  }
  return outcome;
}

Outcome ExplainLinkFailure(std::string_view log, const SourceProgram& program) {
  // mold and GNU ld word each of the two errors differently.
  for (const std::string_view sign :
       {"undefined symbol", "undefined reference", "duplicate symbol", "multiple definition"})
    if (const size_t at = log.find(sign); at != std::string_view::npos)
      return CompileError{fmt::format("{}: error: {}", program.files.files().front().name,
                                      FirstLine(log.substr(at)).substr(0, 1000))};
  return Infrastructure{InfrastructureKind::kDriver,
                        fmt::format("the recorder cannot be linked: {}", log.substr(0, 1000))};
}

}  // namespace warpsmith
