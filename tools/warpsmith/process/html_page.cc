#include "tools/warpsmith/process/html_page.h"

#include <fmt/format.h>

#include <cstdlib>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {

Result<int> WriteHtmlPage(const std::string& module, const std::string& output,
                          const std::vector<std::string>& texts) {
  constexpr Duration kDrawLimit = std::chrono::minutes(5);
  ASSIGN_OR_RETURN(const auto python, PythonWithNumpy());
  ASSIGN_OR_RETURN(const auto scratch, TempDirectory::Make("warpsmith-report"));
  SubprocessOptions draw;
  draw.argv = {python, "-m" + module, "-o", output};
  std::string packages = ShareDirectory() / "python";
  if (const char* inherited = std::getenv("PYTHONPATH"); inherited && *inherited)
    packages += std::string(":") + inherited;
  // PYTHONSAFEPATH keeps files in the user's folder from hiding Python's modules.
  draw.env = {
      {"PYTHONPATH", packages}, {"PYTHONSAFEPATH", "1"}, {"WARPSMITH_SHARE", ShareDirectory()}};
  for (const std::string& text : texts) {
    const auto path = scratch.path() / fmt::format("{}.json", draw.argv.size());
    RETURN_IF_ERROR(WriteFileAtomically(path, text, Sync::kNo));
    draw.argv.push_back(path.string());
  }
  ASSIGN_OR_RETURN(auto child, Subprocess::Start(draw));
  const auto exit = child.Wait(kDrawLimit);
  if (!exit) return Fail(ErrorCode::kTimeout, "drawing the page took over five minutes");
  for (const auto said : {ErrorCode::kInvalidInput, ErrorCode::kMissing, ErrorCode::kExhausted})
    if (exit->status == ExitStatus(said)) return exit->status;  // the script has said why
  if (exit->status != 0)
    return Fail(ErrorCode::kInternal,
                fmt::format("drawing the page ended with status {}, signal {}: see the message "
                            "above",
                            exit->status, exit->signal));
  return 0;
}

}  // namespace warpsmith
