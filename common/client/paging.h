// Fetches a run's results in pages, because those of a large run do not fit into one message.
#pragma once

#include <functional>

#include "common/client/client.h"

namespace warpsmith {

// `timeout` applies to each page.
[[nodiscard]] Result<BestTable> FetchBestTable(Client& client, RunId run, Duration timeout);
// Passes each page of the rows that `request` selects to `take`, and chooses the request's `count`.
[[nodiscard]] Status ForEachBestPage(Client& client, GetBest request, Duration timeout,
                                     const std::function<void(BestTable)>& take);
[[nodiscard]] Result<History> FetchHistory(Client& client, RunId run, Duration timeout);
// Returns the samples of a complete validation round. If `task` is not empty, it returns only that
// task's samples, with their kernels.
[[nodiscard]] Result<ValidationSamples> FetchValidationSamples(Client& client, RunId run,
                                                               uint32_t round, const TaskId& task,
                                                               Duration timeout);

}  // namespace warpsmith
