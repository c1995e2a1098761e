#include "policy/agent/agent_policy.h"

#include <fmt/format.h>

#include <utility>

#include "common/model/agent_steps.h"
#include "common/model/policy_kind.h"
#include "policy/agent/agent_command.h"
#include "policy/agent/workspace_template.h"
#include "policy/llm/core/replica_choice.h"

namespace warpsmith {

AgentPolicy::AgentPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room,
                         GeneratedStarters::OpenGenerator open_generator)
    : room_(room),
      spec_(spec),
      run_{.answer = std::move(answer),
           .agent = AgentOf(spec),
           .evaluations = NumberOf(spec, "tool_calls"),
           .model_calls = NumberOf(spec, "model_calls"),
           .time_limit = std::chrono::seconds(NumberOf(spec, "time_limit_s"))},
      prepared_(Prepare(spec)) {
  renderer_.emplace(server_ != nullptr ? server_->prompts : "");
  if (WordOf(spec, "starter") == "generated") starters_.emplace(std::move(open_generator));
}

Status AgentPolicy::Prepare(PolicySpec spec) {
  ASSIGN_OR_RETURN(const AgentEntry* agent, room_.Agent(run_.agent));
  if (spec.kind == kTrainedLlm && agent->api != ModelApi::kChat)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("agent {} cannot be trained: only the api `chat` returns token ids",
                            agent->name));
  ASSIGN_OR_RETURN(launch_, LaunchOf(*agent));
  if (!agent->api) return {};
  // The learner knows only the run's own setting.
  if (spec.kind != kTrainedLlm && WordOf(spec, "model").empty())
    spec.settings["model"] = agent->model;
  ASSIGN_OR_RETURN(server_, ServerFor(spec, room_));
  run_.dialect = &DialectForAgent(*agent->api, *server_->dialect);
  run_.sampler = &sampler_.emplace(spec, *server_, room_.client());
  return {};
}

void AgentPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  std::vector<size_t> open(server_ != nullptr ? server_->replicas.size() : 1);
  for (const auto& [id, other] : episodes_) ++open[other.replicas.front()];
  Episode& opened = episodes_[episode] = {&task, device, RankReplicas(task.id.value(), open)};
  if (starters_) opened.generated = starters_->Request(task, device);
}

void AgentPolicy::ShowArchive(uint64_t episode, std::span<const ArchivedKernel> archive) {
  episodes_.at(episode).archive.assign(archive.begin(), archive.end());
}

void AgentPolicy::Tell(uint64_t episode, std::span<const Step> steps) {
  Episode& told = episodes_.at(episode);
  if (told.session) return told.session->Tell(steps);
  for (const Step& step : steps) told.earlier.Add(step);
}

Result<AgentLaunch> AgentPolicy::LaunchFor(const Episode& episode) {
  RETURN_IF_ERROR(prepared_);
  WorkspaceSettings settings{.form = std::string(WordOf(spec_, "form")),
                             .program = AgentProgramPath(),
                             .evaluations = run_.evaluations,
                             .time_limit_s = NumberOf(spec_, "time_limit_s"),
                             .shown = {.archive = episode.archive}};
  const bool asks_for_plan = settings.form == "plan";
  if (asks_for_plan && WordOf(spec_, "starter") == "shown") settings.start = episode.task->starter;
  if (episode.generated.valid()) {
    const Result<std::string>& generated = episode.generated.get();
    if (!generated) return Wrap(generated.error(), "policy.starter: the generator cannot run");
    if (asks_for_plan)
      settings.start = *generated;
    else
      settings.shown.generated = *generated;
  }
  const AttemptLog& attempts = episode.earlier.attempts();
  if (const std::string answer = attempts.Answer(); !answer.empty()) settings.start = answer;
  ASSIGN_OR_RETURN(Workspace workspace,
                   RenderWorkspace(*renderer_, *episode.task, episode.device, settings));
  workspace.files.merge(RecordCopies(MainFileOf(settings.form), attempts.text(),
                                     attempts.best() ? attempts.best()->source : ""));
  AgentLaunch launch = launch_;
  launch.workspace_files = std::move(workspace.files);
  std::map<std::string, std::string> values{{"prompt", workspace.prompt},
                                            {"url", std::string(kAgentUrl)}};
  if (sampler_) {
    values["model"] = server_->model.empty() ? server_->name : server_->model;
    values["max_tokens"] = std::to_string(sampler_->Settings(0).max_tokens);
    values["context_tokens"] = std::to_string(sampler_->context_tokens());
  }
  FillPlaceholders(values, launch);
  return launch;
}

void AgentPolicy::Ask(const AskMove& question) {
  Episode& episode = episodes_.at(question.episode);
  if (episode.generated.valid() &&
      episode.generated.wait_for(Duration::zero()) != std::future_status::ready)
    return awaiting_starter_.push_back(question);
  if (const std::string why = server_ != nullptr ? room_.UpdateFailure(*server_) : ""; !why.empty())
    return run_.answer(question.id, Fail(ErrorCode::kUnavailable, why));
  if (!episode.session) {
    Result<AgentLaunch> launch = LaunchFor(episode);
    if (!launch)
      return run_.answer(question.id, Fail(ErrorCode::kInvalidInput, launch.error().message));
    episode.session = std::make_unique<AgentSession>(run_, *std::move(launch),
                                                     std::move(episode.earlier), episode.replicas);
  }
  episode.session->Ask(question);
}

void AgentPolicy::Close(uint64_t episode) {
  std::erase_if(awaiting_starter_, [&](const AskMove& move) { return move.episode == episode; });
  episodes_.erase(episode);
}

void AgentPolicy::Work() {
  for (const AskMove& question : std::exchange(awaiting_starter_, {})) Ask(question);
  if (sampler_) sampler_->KeepAlive();
}

Status AgentPolicy::Load(const std::string&, PolicyVersion) {
  return Fail(ErrorCode::kInvalidInput, "an agent's model cannot load weights from a file");
}

// An agent or a model that cannot be used is reported with the first question.
Status AgentPolicy::Follow(const WeightsAnnouncement& weights) {
  if (sampler_) sampler_->Follow(weights);
  return {};
}

}  // namespace warpsmith
