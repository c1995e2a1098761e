// warpsmith batch: any number of candidates of many tasks, judged by a coordinator's workers.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <iostream>

#include "common/runtime/files.h"
#include "common/runtime/signals.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/evaluation/bulk.h"
#include "tools/warpsmith/process/waiting.h"
#include "tools/warpsmith/tasks/shipped_files.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/sharing.h"

namespace warpsmith {

Result<int> RunBatch(const BatchOptions& options) {
  std::vector<Task> tasks;
  for (const std::string& file : options.suites) {
    ASSIGN_OR_RETURN(Suite suite, LoadNamedSuite(file));
    std::ranges::move(suite.tasks, std::back_inserter(tasks));
  }
  BulkOptions bulk{.device = options.device,
                   .deadline = std::chrono::seconds(options.deadline_s),
                   .name = options.name};
  for (const auto depth : {Depth::kVerify, Depth::kScreen, Depth::kMeasure, Depth::kConfirm})
    if (options.depth == ToString(depth)) bulk.like.depth = depth;
  bulk.like.claim = ClaimOf(options.claim);
  StopSignals signals;
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  const auto notice = [](const std::string& line) { fmt::print(stderr, "{}\n", line); };
  Bulk all(client, std::move(tasks), std::move(bulk),
           {.tell = [](const std::string& lines) { return WriteStdout(lines); },
            .notice = notice,
            .stopped =
                [&](Duration wait) {
                  WaitForStop(signals, wait);
                  return signals.requested();
                }});
  BulkInput input(options.inputs, std::cin);
  const auto began = std::chrono::steady_clock::now();
  const auto status = all.Run(std::move(input));
  if (status && all.empty())
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("{} holds no candidate: {}", fmt::join(options.inputs, ", "), kBulkInputForms));
  notice(all.Summary() + " in " + ForPeople(std::chrono::steady_clock::now() - began));
  return status;
}

}  // namespace warpsmith
