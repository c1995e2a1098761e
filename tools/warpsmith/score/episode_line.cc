#include "tools/warpsmith/score/episode_line.h"

#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/episodes/token_context.h"
#include "common/model/runs/set_aside.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr Duration kStepsPageLimit = std::chrono::seconds(60);

void AddToTranscript(const Step& step, PromptTexts& texts, Json& transcript) {
  if (const auto* call = std::get_if<ToolCall>(&step); call != nullptr && call->name != kShellTool)
    transcript.push_back({{"evaluation", call->name},
                          {"candidate", TextIn(ParseServerJson(call->arguments), "candidate")},
                          {"result", call->result}});
  const auto* generation = std::get_if<Generation>(&step);
  if (generation == nullptr || IsAgentAction(*generation)) return;
  texts.Expand(*generation);
  Json entry{{"input", texts.user()}, {"reply", generation->text}};
  if (!generation->system.empty()) entry["system"] = generation->system;
  if (const auto* request = std::get_if<ToolRequest>(&generation->next))
    if (const Json arguments = ParseServerJson(request->arguments); arguments.contains("commands"))
      entry["commands"] = arguments["commands"];
  transcript.push_back(std::move(entry));
}

}  // namespace

Result<Json> FetchEpisode(Client& client, const TrajectoryId& id, bool has_agent) {
  Json turns = Json::array(), turn = Json::object(), transcript = Json::array();
  Spending spent;
  int64_t shortened_prompts = 0;
  std::vector<SetAsideItems> set_aside;
  PromptTexts texts;
  for (uint32_t first = 0;;) {
    ASSIGN_OR_RETURN(const auto page, client.Ask<StepsPage>(AskSteps{id, first}, kStepsPageLimit));
    if (page.steps.empty()) break;
    first += static_cast<uint32_t>(page.steps.size());
    for (const Step& step : page.steps) {
      if (has_agent) AddToTranscript(step, texts, transcript);
      if (const auto* generation = std::get_if<Generation>(&step)) {
        spent.tokens += generation->spent.tokens;
        spent.cost += generation->spent.cost;
        for (const SetAsideItems& items : generation->set_aside) AddSetAside(items, set_aside);
        if (generation->prompt_shortened) ++shortened_prompts;
        const auto* candidate = std::get_if<Candidate>(&generation->next);
        if (candidate == nullptr || generation->stop == GenerationStop::kInterrupted) continue;
        turn = {{"reply", generation->text},
                {"candidate", candidate->text},
                {"cut_off", generation->stop == GenerationStop::kLength}};
        if (!generation->harness_failure.empty())
          turn["harness_failure"] = generation->harness_failure;
      } else if (const auto* judged = std::get_if<Judged>(&step)) {
        turn["outcome"] = ToJson(judged->evaluation.outcome);
        if (judged->evaluation.host_code == HostCode::kDirect) turn["host_code"] = "direct";
        turns.push_back(std::exchange(turn, Json::object()));
      }
    }
  }
  if (!turn.empty()) turns.push_back(std::move(turn));
  Json line{{"spent", ToJson(spent)}, {"turns", std::move(turns)}};
  if (shortened_prompts > 0) line["shortened_prompts"] = shortened_prompts;
  if (!set_aside.empty()) line["set_aside"] = ToJson(set_aside);
  if (has_agent) line["transcript"] = std::move(transcript);
  return line;
}

}  // namespace warpsmith
