#include "tools/warpsmith/tasks/executed_filters.h"

#include <sstream>

#include "common/runtime/files.h"
#include "common/runtime/run_to_end.h"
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
  ASSIGN_OR_RETURN(const EndedChild child,
                   RunToEnd({.argv = {oracle, "--filter-tasks", input}}, {.capture = {1, 2}}));
  if (child.status == 127)
    return Fail(ErrorCode::kMissing, oracle + " cannot be loaded: run tools/setup, then build");

  std::vector<synthesis::FilterVerdict> verdicts;
  std::istringstream lines(child.captured.at(1));
  for (std::string word; std::getline(lines, word);) {
    ASSIGN_OR_RETURN(verdicts.emplace_back(), ParseFilterVerdict(word));
  }
  if (child.status != 0 || verdicts.size() != requests.size())
    return Fail(
        ErrorCode::kInternal,
        "the oracle could not run the filters, so no suite was written\n" + child.captured.at(2));
  return verdicts;
}

}  // namespace warpsmith
