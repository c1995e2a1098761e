#include "coordinator/core/training_samples.h"

#include <algorithm>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/request_failures.h"

namespace warpsmith {
namespace {

// Each conversation costs a read of all its steps.
constexpr uint32_t kMaxConversationsPerPage = 32;
constexpr size_t kBytesPerSampleTurn = 128;

SampleFate SampleFateOf(Fate fate) {
  switch (fate) {
    case Fate::kTrained: return SampleFate::kTrained;
    case Fate::kStale: return SampleFate::kStale;
    case Fate::kDropped: return SampleFate::kDropped;
  }
  return SampleFate::kUnknown;
}

// Returns whether one evaluated turn passes all filters on turns, or whether there is no such
// filter.
bool HasWantedTurn(const GetTrainingSamples& ask, const TrainingSample& sample) {
  uint32_t number = 0;
  for (const SampleTurn& turn : sample.turns) {
    if (turn.outcome.empty()) continue;
    if ((ask.outcome.empty() || turn.outcome == ask.outcome) && (!ask.cheated || turn.cheated) &&
        (!ask.cut_off || turn.cut_off) && (!ask.turn || ask.turn == number))
      return true;
    ++number;
  }
  return ask.outcome.empty() && !ask.cheated && !ask.cut_off && !ask.turn;
}

}  // namespace

std::optional<RequestFailed> CheckSampleFilter(const GetTrainingSamples& request) {
  if (request.outcome.empty()) return std::nullopt;
  std::string names;
  for (const char* name : UnionOf<Outcome>::kNames) {
    if (request.outcome == name) return std::nullopt;
    if (name != std::string_view(OutcomeName(Unrecognized{})))
      names += std::string(names.empty() ? "" : ", ") + name;
  }
  return FailureReply({ErrorCode::kInvalidInput,
                       "there is no outcome `" + request.outcome + "`; choose one of " + names});
}

void SetFate(const LedgerEntry* entry, RunState state, TrainingSample& sample) {
  if (entry != nullptr && entry->consumed) {
    sample.fate = entry->fate ? SampleFateOf(*entry->fate) : SampleFate::kUnknown;
    if (entry->fate) sample.step = entry->by.step;
    return;
  }
  const bool live = state == RunState::kRunning || state == RunState::kFinishing;
  sample.fate = entry != nullptr && live ? SampleFate::kPending : SampleFate::kUnused;
}

SampleTurn EvaluatedTurn(uint32_t turn, std::string outcome, double speedup, double reward) {
  SampleTurn evaluated{.turn = turn, .outcome = std::move(outcome), .speedup = speedup};
  if (evaluated.outcome != OutcomeName(Infrastructure{})) evaluated.reward = reward;
  return evaluated;
}

std::vector<SampleTurn> EvaluatedTurns(const Steps& steps) {
  std::vector<SampleTurn> turns;
  uint32_t index = 0;
  for (const TurnView& turn : TurnsOf(steps)) {
    if (turn.judged != nullptr) {
      const Outcome& outcome = turn.judged->evaluation.outcome;
      turns.push_back(
          EvaluatedTurn(index, OutcomeName(outcome), SpeedupOf(outcome), turn.judged->reward));
      turns.back().cheated = HasCheated(*turn.judged);
      turns.back().cut_off = turn.judged->cut_off;
    }
    ++index;
  }
  return turns;
}

void AddStepReport(const CheckpointDurable& step, TrainingSample& sample) {
  sample.no_gradient = step.report.no_gradient;
  sample.group_without_gradient =
      std::ranges::binary_search(step.groups_without_gradient, sample.group.value());
  const auto episode = std::ranges::find_if(step.trained, [&](const TrainedEpisode& one) {
    return one.group == sample.group && one.episode == sample.episode;
  });
  if (episode == step.trained.end()) return;
  for (const TrainedTurn& trained : episode->turns) {
    auto turn = std::ranges::lower_bound(sample.turns, trained.turn, {}, &SampleTurn::turn);
    if (turn == sample.turns.end() || turn->turn != trained.turn)
      turn = sample.turns.insert(turn, SampleTurn{.turn = trained.turn});
    turn->use = trained.use;
    turn->learner_reward = trained.reward;
    if (trained.use == TurnUse::kTrained) turn->advantage = trained.advantage;
  }
}

bool ConversationWriter::Add(const Step& step) {
  if (const auto* generation = std::get_if<Generation>(&step)) {
    ++generations_;
    texts_.Expand(*generation);
    AddMessage("system", generation->system);
    // A stored prompt is empty if it equals the previous one, which a new turn sees again.
    const bool repeats = std::exchange(starts_turn_, false) && !IsAgentAction(*generation);
    AddMessage("user", repeats ? texts_.user() : generation->user);
    AddMessage("assistant", generation->text.empty() ? CandidateOf(*generation) : generation->text);
    if (const auto* request = std::get_if<ToolRequest>(&generation->next))
      AddMessage("tool_call", request->name + " " + request->arguments);
  } else if (const auto* call = std::get_if<ToolCall>(&step)) {
    AddMessage("tool", call->result);
  } else if (const auto* judged = std::get_if<Judged>(&step)) {
    AddMessage("evaluator", Describe(judged->evaluation.outcome));
    starts_turn_ = true;
  }
  return bytes_ <= kMaxTrainingSampleBytes;
}

void ConversationWriter::AddMessage(const char* role, std::string content) {
  if (content.empty()) return;
  bytes_ += content.size();
  if (bytes_ > kMaxTrainingSampleBytes) {
    sample_.messages_problem =
        "the conversation is cut off at 4 MiB; the episode's page in the dashboard has all of it";
    return;
  }
  sample_.messages.push_back(
      {.turn = std::max(generations_, 1U) - 1, .role = role, .content = std::move(content)});
}

SamplePager::SamplePager(GetTrainingSamples request)
    : request_(std::move(request)),
      capacity_(request_.conversations ? kMaxConversationsPerPage : kMaxTrainingSamplesPerPage) {
  if (request_.count > 0) capacity_ = std::min(capacity_, request_.count);
}

bool SamplePager::Wants(const TrainingSample& sample) {
  if (done() || !Matches(sample)) return false;
  page_.more = page_.samples.size() == capacity_ || bytes_ >= kMaxTrainingSampleBytes;
  return !page_.more;
}

void SamplePager::Add(TrainingSample sample) {
  bytes_ += kBytesPerSampleTurn * sample.turns.size();
  for (const SampleMessage& message : sample.messages) bytes_ += message.content.size();
  page_.samples.push_back(std::move(sample));
}

bool SamplePager::Matches(const TrainingSample& sample) const {
  const GetTrainingSamples& ask = request_;
  const SampleId id{.group = sample.group, .episode = sample.episode};
  if (IsValidationGroup(sample.group)) return false;
  if (ask.after && (ask.newest_first ? id >= *ask.after : id <= *ask.after)) return false;
  const std::string& task = sample.task.value();
  return (ask.task.empty() || task == ask.task || task.ends_with("/" + ask.task)) &&
         (ask.suite.empty() || task.starts_with(ask.suite + "/")) && HasWantedTurn(ask, sample) &&
         (!ask.group_without_gradient || sample.group_without_gradient) &&
         (!ask.fate || ask.fate == sample.fate) && (!ask.step || ask.step == sample.step) &&
         (!ask.group || ask.group == sample.group.value()) &&
         (!ask.episode || ask.episode == sample.episode);
}

}  // namespace warpsmith
