#include "tools/warpsmith/tasks/executed_filters.h"

#include <sstream>

#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"
#include "common/wire/json.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {
namespace {

Result<synthesis::FilterVerdict> ParseFilterVerdict(const std::string& word) {
  if (word == synthesis::kPassedWord) return std::nullopt;
  for (size_t i = 0; i < synthesis::kFilterWords.size(); ++i)
    if (word == synthesis::kFilterWords[i].name) return static_cast<synthesis::Filter>(i);
  return Fail(ErrorCode::kInternal, "the oracle returned the unknown verdict `" + word + "`");
}

}  // namespace

Result<std::vector<synthesis::FilterVerdict>> RunExecutedFilters(
    std::span<const synthesis::FilterRequest> requests) {
  ASSIGN_OR_RETURN(const std::string oracle, OwnProgram("warpsmith-oracle"));
  ASSIGN_OR_RETURN(const TempDirectory folder, TempDirectory::Make("warpsmith-synthesize"));
  Json array = Json::array();
  for (const synthesis::FilterRequest& request : requests)
    array.push_back({{"suite", request.suite},
                     {"rounded_reference", request.rounded_reference},
                     {"ablated_references", request.ablated_references},
                     {"gpu_samples", request.gpu_samples}});
  const std::string input = folder.path() / "requests.json";
  RETURN_IF_ERROR(WriteFileAtomically(input, JsonLine(array), Sync::kNo));

  // PyTorch warns about some ablated references, so the oracle's messages appear only on failure.
  const SubprocessOptions options{.argv = {oracle, "--filter-tasks", input},
                                  .stdout_path = folder.path() / "verdicts",
                                  .stderr_path = folder.path() / "messages"};
  ASSIGN_OR_RETURN(auto child, Subprocess::Start(options));
  std::optional<ExitReport> exit;
  while (!exit) exit = child.Wait(std::chrono::hours(1));
  if (exit->status == 127)
    return Fail(ErrorCode::kMissing, oracle + " cannot be loaded: run tools/setup, then build");

  ASSIGN_OR_RETURN(const std::string text, ReadFile(options.stdout_path));
  std::vector<synthesis::FilterVerdict> verdicts;
  std::istringstream lines(text);
  for (std::string word; std::getline(lines, word);) {
    ASSIGN_OR_RETURN(verdicts.emplace_back(), ParseFilterVerdict(word));
  }
  if (exit->status != 0 || verdicts.size() != requests.size())
    return Fail(ErrorCode::kInternal,
                "the oracle could not run the filters, so no suite was written\n" +
                    ReadFile(options.stderr_path).value_or(""));
  return verdicts;
}

}  // namespace warpsmith
