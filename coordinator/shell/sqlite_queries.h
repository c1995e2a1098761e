// What clients and the publisher read from the tables.
#pragma once

#include <string_view>
#include <vector>

#include "coordinator/shell/database.h"
#include "coordinator/shell/evaluation_numbers.h"
#include "coordinator/shell/job_store.h"

namespace warpsmith {

// A caller with many queries passes the same `cache` to all of them.
Result<ClientReply> AnswerQuery(Database& database, const QueryStore& query,
                                EvaluationNumbers* cache = nullptr);
// Returns the candidate and the evaluation of the `Judged` step with this index in its episode.
[[nodiscard]] Result<ArchivedKernel> ReadKernel(Database& database, JobId episode, uint32_t index);
// Returns whether the step with this index is a cheat. `turn` counts the judged steps before
// it, and `outcome` is its word. They save most reads. A deleted or damaged step is no cheat.
[[nodiscard]] Result<bool> ReadCheated(Database& database, JobId episode, uint32_t index,
                                       uint32_t turn, std::string_view outcome);
// Returns whether the step with this index, whose outcome has the word `outcome`, timed out in the
// compiler.
[[nodiscard]] Result<bool> ReadCompileTimeout(Database& database, JobId episode, int64_t index,
                                              std::string_view outcome);
// As many as travel well together, and one where there is one.
Result<StepsPage> StepsOf(Database& database, const AskSteps& ask);
Result<std::vector<StreamEntry>> ReadStream(Database& database, const StreamPart& part);

}  // namespace warpsmith
