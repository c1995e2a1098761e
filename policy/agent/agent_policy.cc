#include "policy/agent/agent_policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/model/episodes/agent_steps.h"
#include "common/model/runs/policy_kind.h"
#include "common/serving/core/attempts.h"
#include "policy/agent/agent_command.h"
#include "policy/agent/workspace_template.h"

namespace warpsmith {
namespace {

// A model that could copy a generated kernel would learn nothing else, so training must ask for it.
std::vector<std::string> QueriesOfAgents(const PolicySpec& spec) {
  const std::vector<const Tool*> listed = ToolsOf(spec);
  std::vector<std::string> queries;
  for (const std::string_view query : kAgentQueries)
    if (listed.empty() ? spec.kind != kTrainedLlm || query == "baseline"
                       : std::ranges::count(listed, query, &Tool::name) > 0)
      queries.emplace_back(query);
  return queries;
}

// Returns the values of the placeholders that depend on the model's limits.
std::map<std::string, std::string> TokenPlaceholders(const ModelSampler& sampler,
                                                     bool limits_replies) {
  constexpr int64_t kLongestAgentReply = 64'000;
  const int64_t context = sampler.context().tokens();
  const auto if_known = [&](int64_t tokens) {
    return sampler.context().is_known() ? std::to_string(tokens) : "";
  };
  const int64_t unlimited =
      sampler.context().is_known() ? std::min(kLongestAgentReply, context / 4) : kLongestAgentReply;
  return {
      {"max_tokens", std::to_string(limits_replies ? sampler.Settings(0).max_tokens : unlimited)},
      {"context_tokens", std::to_string(context)},
      {"context_window", if_known(context)},
      {"compact_tokens", if_known(context / 4 * 3)}};
}

}  // namespace

AgentPolicy::AgentPolicy(const PolicySpec& spec, Answer answer, ModelRoom& room,
                         GeneratedStarters::OpenGenerator open_generator)
    : room_(room),
      spec_(spec),
      run_{.answer = std::move(answer),
           .agent = AgentOf(spec),
           .model_calls = NumberOf(spec, "model_calls"),
           .time_limit = std::chrono::seconds(NumberOf(spec, "time_limit_s")),
           .queries = QueriesOfAgents(spec)},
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
  run_.may_stream = spec.kind != kTrainedLlm && server_->training.server != "embedded";
  // The embedded server refuses tools that it cannot parse.
  if (server_->training.server == "embedded") run_.tool_parser.CallWasParsed();
  run_.limits_replies = !run_.may_stream || spec.settings.contains("max_tokens");
  run_.renames_max_tokens =
      agent->api == ModelApi::kChat && server_->dialect->api == ModelApi::kResponses;
  return {};
}

void AgentPolicy::Listen(const Listener& listener) {
  if (sampler_) sampler_->Listen(listener);
}

void AgentPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  std::vector<size_t> replicas = {0}, first_choices;
  for (const auto& [id, other] : episodes_) first_choices.push_back(other.replicas.front());
  if (sampler_) replicas = sampler_->RankReplicas(task.id, first_choices);
  Episode& opened = episodes_[episode] = {&task, device, std::move(replicas)};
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
                             .evaluations = NumberOf(spec_, "tool_calls"),
                             .time_limit_s = NumberOf(spec_, "time_limit_s"),
                             .context_tokens = sampler_ && sampler_->context().is_known()
                                                   ? sampler_->context().tokens()
                                                   : 0,
                             .queries = run_.queries,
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
  ASSIGN_OR_RETURN(Workspace workspace,
                   RenderWorkspace(*renderer_, *episode.task, episode.device, settings));
  AgentLaunch launch = launch_;
  launch.workspace_files = std::move(workspace.files);
  std::map<std::string, std::string> values{{"prompt", workspace.prompt},
                                            {"url", std::string(kAgentUrl)}};
  if (sampler_) {
    values["model"] = server_->model.empty() ? server_->name : server_->model;
    values.merge(TokenPlaceholders(*sampler_, run_.limits_replies));
  }
  FillPlaceholders(values, launch);
  return launch;
}

void AgentPolicy::Ask(const AskMove& question) {
  Episode& episode = episodes_.at(question.episode);
  if (episode.generated.valid() &&
      episode.generated.wait_for(Duration::zero()) != std::future_status::ready)
    return waiting_.push_back(question);
  if (const std::string why = server_ != nullptr ? room_.UpdateFailure(*server_) : ""; !why.empty())
    return run_.answer(question.id, Fail(ErrorCode::kUnavailable, why));
  if (!episode.session) {
    const Result<bool> has_context = sampler_ ? sampler_->context().Settle() : true;
    if (!has_context) return run_.answer(question.id, tl::unexpected(has_context.error()));
    if (!*has_context) return waiting_.push_back(question);
    Result<AgentLaunch> launch = LaunchFor(episode);
    if (!launch)
      return run_.answer(question.id, Fail(ErrorCode::kInvalidInput, launch.error().message));
    episode.session = std::make_unique<AgentSession>(
        run_, *std::move(launch),
        RulesOfWorkspace(*episode.task, episode.device.kind, MainFileOf(WordOf(spec_, "form")),
                         NumberOf(spec_, "tool_calls")),
        std::move(episode.earlier), episode.replicas, ParentIn(episode.archive));
  }
  episode.session->Ask(question);
}

void AgentPolicy::Close(uint64_t episode) {
  std::erase_if(waiting_, [&](const AskMove& move) { return move.episode == episode; });
  episodes_.erase(episode);
}

void AgentPolicy::Work() {
  for (const AskMove& question : std::exchange(waiting_, {})) Ask(question);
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
