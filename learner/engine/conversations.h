// Chat demonstrations, which the training engine streams from the learner's files and tokenizes.
// The step's number alone selects its conversations, so a repeated step trains on the same ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/wire/json.h"
#include "learner/core/token_samples.h"
#include "schema/run.h"

namespace warpsmith {

struct ConversationBatch {
  int32_t conversations = 0;  // that have a trained reply
  std::vector<TokenSequence> sequences;
  size_t replies_too_long = 0;
  std::vector<std::string> skipped;             // the place and the problem of each bad row
  std::map<std::string, int64_t> skipped_rows;  // by reason, with those that are too long
  std::vector<SetAsideItems> set_aside;
};

// Returns the body of /conversations for the step after `step` finished ones. `request_fields` is
// the JSON object that the model list adds to each request, whose template variables apply here
// too.
[[nodiscard]] nlohmann::json ConversationsRequest(const RunSpec& spec, uint64_t step,
                                                  const std::string& request_fields);

// Returns the body of /conversations for the rows that may be held out. With a `holdout_fraction`,
// they are the run's first ones. Otherwise, they are those of the data set's validation split.
[[nodiscard]] nlohmann::json HeldOutRequest(const RunSpec& spec, uint64_t step,
                                            const std::string& request_fields);

[[nodiscard]] ConversationBatch ReadConversationBatch(const nlohmann::json& reply);

}  // namespace warpsmith
