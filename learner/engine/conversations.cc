#include "learner/engine/conversations.h"

#include <algorithm>
#include <utility>

#include "common/model/runs/run.h"
#include "common/model/runs/set_aside.h"
#include "learner/core/held_out.h"

namespace warpsmith {

nlohmann::json ConversationsRequest(const RunSpec& spec, uint64_t step,
                                    const std::string& request_fields) {
  const auto fields = nlohmann::json::parse(request_fields, nullptr, false);
  const bool has_variables = fields.is_object() && fields.contains("chat_template_kwargs");
  const int64_t first = ConversationsAfter(spec, step);
  return {{"step", step},
          {"path", spec.conversations},
          {"seed", spec.seed},
          {"first", first},
          {"count", ConversationsAfter(spec, step + 1) - first},
          {"template_kwargs", has_variables ? fields["chat_template_kwargs"].dump() : ""}};
}

nlohmann::json HeldOutRequest(const RunSpec& spec, uint64_t step,
                              const std::string& request_fields) {
  constexpr double kMaxRowsRead = 8192;
  constexpr auto kWanted = static_cast<double>(kMaxHeldOutEpisodes);
  const double fraction = spec.algorithm.holdout_fraction;
  nlohmann::json request = ConversationsRequest(spec, step, request_fields);
  request["first"] = 0;
  request["split"] = fraction > 0 ? "train" : "validation";
  // Twice the expected number of rows nearly always fills the set, which then stays the same.
  request["count"] =
      static_cast<int64_t>(fraction > 0 ? std::min({2 * kWanted / fraction, kMaxRowsRead,
                                                    static_cast<double>(spec.budget_evaluations)})
                                        : kWanted);
  request["one_pass"] = true;
  return request;
}

ConversationBatch ReadConversationBatch(const nlohmann::json& reply) {
  ConversationBatch batch{
      .replies_too_long = reply.value("replies_too_long", size_t{0}),
      .skipped = reply.value("skipped", std::vector<std::string>()),
      .skipped_rows = reply.value("skipped_rows", std::map<std::string, int64_t>())};
  for (const nlohmann::json& items : reply.value("set_aside", nlohmann::json::array()))
    AddSetAside(
        {.reason =
             ParseWord<SetAsideReason>(items.value("reason", "")).value_or(SetAsideReason::kNone),
         .count = items.value("count", int64_t{0}),
         .example = items.value("example", "")},
        batch.set_aside);
  for (const nlohmann::json& conversation : reply.at("conversations")) {
    for (const nlohmann::json& sequence : conversation) {
      std::vector<TokenSample> samples;
      for (const nlohmann::json& span : sequence.at("replies"))
        samples.push_back({.start = span.at(0).get<size_t>(), .length = span.at(1).get<size_t>()});
      batch.sequences.push_back(OwningSequence(static_cast<size_t>(batch.conversations),
                                               sequence.at("ids").get<std::vector<int32_t>>(),
                                               std::move(samples)));
    }
    batch.conversations += conversation.empty() ? 0 : 1;
  }
  return batch;
}

}  // namespace warpsmith
