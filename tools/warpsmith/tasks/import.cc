// warpsmith import: suites made of other benchmarks' problems, by the scripts of tools/kernelbench,
// which need PyTorch's Python half.
#include <fmt/format.h>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "common/suite/plan_file.h"
#include "common/wire/json.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {
namespace {

// A candidate as the scripts read it: its plan is parsed here alone.
Status WriteCandidate(const std::string& from, const std::filesystem::path& to) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(from, 1 << 20));
  const auto candidate = AdmitWithPlan(text);
  if (!candidate) return Wrap(candidate.error(), from);
  return WriteFileAtomically(
      to, Json{{"text", candidate->text}, {"plan", ToJson(candidate->plan)}}.dump());
}

}  // namespace

Result<int> RunImport(const ImportOptions& options) {
  if (options.kernel.empty() != options.solution.empty())
    return Fail(ErrorCode::kInvalidInput, "--kernel and --to belong together; write both");
  ASSIGN_OR_RETURN(const auto python, PythonWithTorch());
  SubprocessOptions script;
  script.argv = {python, (ShareDirectory() / options.format / "main.py").string()};
  ASSIGN_OR_RETURN(const auto scratch, TempDirectory::Make("warpsmith-import"));
  const auto candidate = scratch.path() / "candidate.json";
  if (!options.kernel.empty()) RETURN_IF_ERROR(WriteCandidate(options.kernel, candidate));
  if (options.kernel.empty())
    script.argv.insert(script.argv.end(), {"--out", options.output});
  else
    script.argv.insert(script.argv.end(),
                       {"--kernel", candidate.string(), "--to", options.solution});
  script.argv.push_back("--");
  script.argv.insert(script.argv.end(), options.inputs.begin(), options.inputs.end());
  ASSIGN_OR_RETURN(auto child, Subprocess::Start(script));
  std::optional<ExitReport> exit;
  while (!exit) exit = child.Wait(std::chrono::hours(1));
  if (exit->signal != 0)
    return Fail(ErrorCode::kInternal, fmt::format("it was ended by signal {}", exit->signal));
  return exit->status;  // the script has said why
}

}  // namespace warpsmith
