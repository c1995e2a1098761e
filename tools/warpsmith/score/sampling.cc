#include "tools/warpsmith/score/sampling.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <fstream>
#include <map>
#include <set>
#include <utility>

#include "common/client/paging.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"
#include "common/model/runs/run_check.h"
#include "common/model/runs/set_aside.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/serving/core/reply_json.h"
#include "common/wire/from_json.h"
#include "common/wire/meaning.h"
#include "tools/warpsmith/score/episode_line.h"
#include "tools/warpsmith/score/journal.h"
#include "tools/warpsmith/tasks/overlong_prompts.h"
#include "tools/warpsmith/terminal/display.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/table.h"
#include "tools/warpsmith/training/submission.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kSamplingFile = "sampling.json";
constexpr const char* kRepliesFile = "replies.jsonl";
constexpr int kArchiveKernels = 3;
constexpr int32_t kFrozenStaleness = 1024;
constexpr int32_t kFrozenCheckpointSteps = 1000;
// The servers load the weights again after each batch, so a frozen run has few, large ones.
constexpr int32_t kFrozenBatchEpisodes = 1024;
constexpr Duration kRunPoll = std::chrono::milliseconds(250);
constexpr Duration kEpisodeFetchLimit = std::chrono::seconds(60);

// Returns a run without tasks and budget.
RunSpec SamplingSpec(const ScoreOptions& options, const ScoredModel& model) {
  RunSpec spec{.policy = "llm", .algorithm = {.turns = options.turns, .group = 1}};
  auto& settings = spec.policy_settings;
  if (!model.frozen_policy.empty()) {
    spec.policy = kTrainedLlm;
    settings = model.frozen_policy;
    // The weights never change, so no episode is stale and one last checkpoint is enough.
    spec.algorithm.learning_rate = 0;
    spec.algorithm.staleness = kFrozenStaleness;
    spec.algorithm.checkpoint_steps = kFrozenCheckpointSteps;
    spec.checkpoints.every_steps = 0;
  }
  if (!model.entry.empty()) settings["model"] = model.entry;
  if (!options.agent.empty()) settings["agent"] = options.agent;
  if (options.evaluations) settings["tool_calls"] = std::to_string(*options.evaluations);
  if (options.model_calls) settings["model_calls"] = std::to_string(*options.model_calls);
  if (options.minutes)
    settings["time_limit_s"] = std::to_string(std::lround(*options.minutes * 60));
  if (const int64_t context = options.context_tokens.value_or(model.context_tokens); context > 0) {
    const int64_t most = std::min(NumberOf(PolicyOf(spec), "max_tokens"), context / 2);
    settings["context_tokens"] = std::to_string(context);
    // An agent sets its own limit.
    if (options.agent.empty()) settings["max_tokens"] = std::to_string(most);
  }
  if (options.max_tokens) settings["max_tokens"] = std::to_string(*options.max_tokens);
  if (options.temperature) settings["temperature"] = fmt::format("{}", *options.temperature);
  if (!options.form.empty()) settings["form"] = options.form;
  if (!options.tools.empty()) settings["tools"] = fmt::format("{}", fmt::join(options.tools, " "));
  if (options.archive) settings["archive"] = std::to_string(kArchiveKernels);
  if (options.seed_kernel) settings["starter"] = "generated";
  spec.seed = options.seed.value_or(spec.seed);
  if (Learns(spec)) return spec;  // It samples as in training.
  spec.unset_sampling = {"top_p"};
  if (!options.temperature) spec.unset_sampling.emplace_back("temperature");
  if (!options.seed) spec.unset_sampling.emplace_back("seed");
  return spec;
}

Json SettingsJson(const ScoreOptions& options, const ScoredModel& model) {
  const RunSpec spec = SamplingSpec(options, model);
  Json settings = ToJson(spec.policy_settings);
  settings["model"] = model.name;
  settings["turns"] = options.turns;
  settings["seed"] = ToJson(options.seed);
  return ParseServerJson(JsonLine(settings));  // This repairs invalid UTF-8, as saving does.
}

// Returns a digest of what a verdict depends on besides the candidate.
std::string VerdictContext(const std::string& device, const Task& task) {
  return Sha256Hex(fmt::format("{} {} {}", kEvaluationRules, device, MeaningText(task)));
}

// Returns what the episode of a journal's line has set aside.
std::vector<SetAsideItems> SetAsideOfLine(const Json& episode) {
  std::vector<SetAsideItems> items;
  if (!episode.contains("set_aside") || !FromJson(episode["set_aside"], items)) return {};
  return items;
}

void AddSpending(const Spending& spent, Spending& sum) {
  sum.tokens += spent.tokens;
  sum.cost += spent.cost;
}

struct SamplingState {
  Json settings = {};
  ModelIdentity model = {};
  std::string key = {};      // It distinguishes this folder's submissions from those of others.
  uint64_t runs = 0;         // This many runs have ended and are in the journal.
  Spending unrecorded = {};  // Those runs spent this on requests that are not in the journal.
  // The remaining members describe the unfinished run, if `run` is not 0.
  uint64_t run = 0;
  int64_t started_at_ms = 0;  // Another cluster may have a run with the same number.
  bool on_private_cluster = false;
  std::map<std::string, std::string> digests = {};   // The keys are the ids of the run's tasks.
  std::map<std::string, std::string> contexts = {};  // Each is a task's VerdictContext.

  static Result<SamplingState> Load(const fs::path& out) {
    const auto text = ReadFile(out / kSamplingFile);
    SamplingState state;
    if (!text && text.error().code == ErrorCode::kNotFound) return state;
    if (!text) return tl::unexpected(text.error());
    const Json json = ParseServerJson(*text);
    const auto read = [&](const char* name, auto& member) {
      return json.contains(name) && FromJson(json[name], member);
    };
    const Json* saved = Member(json, "settings", Json::value_t::object);
    if (saved == nullptr || !read("key", state.key) || !read("runs", state.runs) ||
        !read("run", state.run) || !read("started_at_ms", state.started_at_ms) ||
        !read("on_private_cluster", state.on_private_cluster) || !read("digests", state.digests) ||
        !read("contexts", state.contexts))
      return Fail(ErrorCode::kCorrupt, (out / kSamplingFile).string() +
                                           " is damaged; delete it to keep only the finished runs");
    state.settings = *saved;
    if (!read("unrecorded", state.unrecorded)) state.unrecorded = {};
    state.model = ModelIdentity::Read(json.value("model", Json()));
    return state;
  }

  [[nodiscard]] Status Save(const fs::path& out) const {
    const Json json{{"settings", settings},
                    {"model", model.Write()},
                    {"key", key},
                    {"runs", runs},
                    {"unrecorded", ToJson(unrecorded)},
                    {"run", run},
                    {"started_at_ms", started_at_ms},
                    {"on_private_cluster", on_private_cluster},
                    {"digests", ToJson(digests)},
                    {"contexts", ToJson(contexts)}};
    return WriteFileAtomically(out / kSamplingFile, JsonLine(json) + "\n");
  }
};

class Sampler {
 public:
  Sampler(const ScoreOptions& options, const ScoredModel& model, fs::path out,
          ScoreCluster& cluster, ScoreSheet& sheet)
      : options_(options), model_(model), out_(std::move(out)), cluster_(cluster), sheet_(sheet) {
    for (ScoreProblem& problem : sheet.problems)
      if (problem.usable()) {
        problems_[problem.id.value()] = &problem;
        contexts_[problem.id.value()] = VerdictContext(sheet.device, *problem.task);
      }
  }

  Status Run() {
    ASSIGN_OR_RETURN(state_, SamplingState::Load(out_));
    ASSIGN_OR_RETURN(journal_, Journal::Open(out_ / kRepliesFile, [&](const std::string& line) {
                       return Admit(ParseServerJson(line));
                     }));
    MarkBadTasks();
    state_.settings = SettingsJson(options_, model_);
    // A busy server gives no fingerprint, and the stored one still describes the stored replies.
    if (!model_.identity.fingerprint.empty() || stored_.empty())
      state_.model = model_.identity;
    else
      state_.model.address = model_.identity.address;
    if (state_.key.empty()) state_.key = SubmissionKey("score");
    RETURN_IF_ERROR(state_.Save(out_));
    if (state_.run != 0) RETURN_IF_ERROR(FinishRun());
    for (const auto& [id, problem] : problems_)
      sheet_.reused_answers += std::ssize(problem->answers);
    RETURN_IF_ERROR(MarkOverlongProblems());
    // A run gives all of its tasks equally many episodes. Each problem takes part in one run,
    // unless another problem has made that run fail.
    while (true) {
      std::map<size_t, std::vector<const ScoreProblem*>> by_shortfall;
      for (const auto& [id, problem] : problems_)
        if (problem->usable() && Shortfall(*problem) > 0 && !completed_.contains(id))
          by_shortfall[Shortfall(*problem)].push_back(problem);
      if (by_shortfall.empty()) break;
      const auto& [episodes, problems] = *by_shortfall.rbegin();
      RETURN_IF_ERROR(Submit(problems, episodes));
      RETURN_IF_ERROR(FinishRun());
    }
    for (const auto& [id, problem] : problems_) {
      std::vector<ScoreAnswer>& lost = lost_[id];
      for (; !lost.empty() && Shortfall(*problem) > 0; lost.pop_back()) {
        if (problem->usable() && spoiled_.contains(lost.back().source)) ++sheet_.spoiled_answers;
        problem->answers.push_back(std::move(lost.back()));
      }
      for (const ScoreAnswer& replaced : lost) AddSpending(replaced.spent, sheet_.discarded);
    }
    AddSpending(state_.unrecorded, sheet_.discarded);
    AddWarnings();
    return {};
  }

 private:
  // Returns a run without tasks and budget.
  [[nodiscard]] RunSpec EmptyRun() const {
    RunSpec spec = SamplingSpec(options_, model_);
    spec.device = sheet_.device;
    if (std::ranges::all_of(problems_,
                            [](const auto& one) { return one.second->task->problem.has_value(); }))
      spec.policy_settings.try_emplace("form", "model_new");
    return spec;
  }

  Status MarkOverlongProblems() {
    std::vector<const Task*> tasks;
    for (const auto& [id, problem] : problems_)
      if (problem->usable() && problem->answers.empty()) tasks.push_back(&*problem->task);
    std::string list = model_.list_file;
    if (!cluster_.is_private()) {
      ASSIGN_OR_RETURN(const Client* const client, cluster_.Connect());
      list = ModelListOfCluster(client->address());
    }
    const OverlongPrompts overlong = CheckPromptLengths(EmptyRun(), tasks, list);
    for (const auto& [id, why] : overlong.tasks) {
      fmt::print(stderr, "warning: {} cannot be sampled{}: {}\n", Printable(id.value()),
                 overlong.is_certain ? "" : " with the default prompts", why);
      if (overlong.is_certain) MarkUnusable(id.value(), SetAsideReason::kPromptTooLong, why);
    }
    return {};
  }

  void MarkUnusable(const std::string& id, SetAsideReason reason, const std::string& why) {
    const auto found = problems_.find(id);
    if (found == problems_.end() || !found->second->usable()) return;
    found->second->unusable = why;
    found->second->unusable_kind = reason;
  }

  void AddWarnings() {
    for (const auto& [cause, count] : cut_short_)
      sheet_.warnings.push_back(fmt::format(
          "Episodes that are not scored, because a fault of the harness cut them short ({}): {}.",
          cause, count));
    if (!empty_handed_.empty())
      sheet_.warnings.push_back(
          fmt::format("Episodes in which the agent got no verdict on any kernel: {}. {} {} has the "
                      "transcripts.",
                      empty_handed_.size(), empty_handed_.front(), (out_ / kRepliesFile).string()));
    if (shortened_prompts_ > 0)
      sheet_.warnings.push_back(
          fmt::format("Prompts that were shortened to fit the context: {}. See --context-tokens.",
                      shortened_prompts_));
    if (cut_off_ > 0)
      sheet_.warnings.push_back(fmt::format(
          "Replies that reached the token limit were scored as they are: {}. See --max-tokens.",
          cut_off_));
    if (from_other_context_ > 0)
      sheet_.warnings.push_back(fmt::format(
          "Answers that were sampled for another device or other sizes, and evaluated again: {}.",
          from_other_context_));
    const auto restarted =
        std::ranges::count_if(runs_of_, [](const auto& one) { return one.second.size() > 1; });
    if (options_.archive && restarted > 0)
      sheet_.warnings.push_back(fmt::format(
          "Problems whose later samples started with an empty archive: {}. Choose another --out "
          "to sample them in one run.",
          restarted));
  }

  [[nodiscard]] size_t Shortfall(const ScoreProblem& problem) const {
    return options_.samples - problem.answers.size();
  }

  // Gives a line of the journal to its problem. Returns false if the line is invalid.
  bool Admit(const Json& episode) {
    ScoreAnswer answer{.source = TextIn(episode, "episode")};
    const Json* turns = Member(episode, "turns", Json::value_t::array);
    const Json* spent = Member(episode, "spent", Json::value_t::object);
    if (turns == nullptr || spent == nullptr || !FromJson(*spent, answer.spent)) return false;
    size_t cut_off = 0;
    for (const Json& json : *turns) {
      AnswerTurn& turn = answer.turns.emplace_back();
      if (json.contains("candidate")) turn.candidate = TextIn(json, "candidate");
      if (json.contains("cut_off") && json["cut_off"] == true) ++cut_off;
      if (!json.contains("outcome")) continue;
      Outcome outcome;
      if (!FromJson(json["outcome"], outcome)) return false;
      turn.verdict = AnswerVerdict::Of(outcome);
      turn.verdict.direct = TextIn(json, "host_code") == "direct";
    }
    const auto found = problems_.find(TextIn(episode, "problem"));
    if (!stored_.insert(answer.source).second || answer.turns.empty()) return true;
    AddSpending(answer.spent, spent_of_run_[TextIn(episode, "run")]);
    if (found == problems_.end()) return true;
    ScoreProblem& problem = *found->second;
    if (problem.digest != TextIn(episode, "digest") || Shortfall(problem) == 0) return true;
    for (SetAsideItems& items : SetAsideOfLine(episode)) {
      if (BlamesTask(items.reason)) continue;
      items.tasks = {found->first};
      AddSetAside(items, sheet_.unusable_replies);
      spoiled_.insert(answer.source);
    }
    // Such an episode says nothing about the model, so it is replaced like one without a reply.
    if (const std::string cause = TextIn(turns->front(), "harness_failure"); !cause.empty()) {
      ++cut_short_[cause];
      answer.turns = {{.verdict = {.message = "the agent's episode was cut short: " + cause}}};
    }
    if (const auto turn_count = std::ranges::count_if(
            answer.turns, [](const AnswerTurn& turn) { return turn.candidate.has_value(); });
        answer.turns[0].candidate && turn_count < options_.turns)
      answer.turns = {
          {.verdict = {.message = fmt::format("a failure left the episode with {} of its {} turns",
                                              turn_count, options_.turns)}}};
    if (!answer.turns[0].candidate) {
      lost_[found->first].push_back(std::move(answer));
      return true;
    }
    if (TextIn(episode, "context") != contexts_.at(found->first)) {
      ++from_other_context_;
      for (AnswerTurn& turn : answer.turns)
        if (turn.candidate) turn.verdict = {};
    }
    cut_off_ += cut_off;
    shortened_prompts_ += CountIn(episode, "shortened_prompts");
    if (!options_.agent.empty() && answer.turns[0].candidate->empty()) {
      const std::string ending = TextIn(turns->front(), "reply");
      empty_handed_.push_back(ending.substr(0, ending.find('.') + 1));
    }
    runs_of_[found->first].insert(TextIn(episode, "run"));
    problem.answers.push_back(std::move(answer));
    return true;
  }

  Status Submit(const std::vector<const ScoreProblem*>& problems, size_t episodes) {
    RunSpec spec = EmptyRun();
    spec.name = "score:" + sheet_.name;
    // An agent's or a tool's verdicts must name the baseline that is scored.
    const bool measures = !options_.agent.empty() || spec.policy_settings.contains("tools");
    if (measures && sheet_.depth != Depth::kVerify &&
        std::ranges::count(sheet_.baselines, kCompileBaseline) > 0)
      spec.baselines = {std::string(kCompileBaseline)};
    spec.seed += state_.runs;  // The same seed would repeat the replies of an earlier run.
    // A group sees only the kernels of earlier groups in the archive.
    spec.algorithm.group = options_.archive ? 1 : static_cast<int32_t>(episodes);
    if (Learns(spec))
      spec.algorithm.batch_episodes =
          kFrozenBatchEpisodes / spec.algorithm.group * spec.algorithm.group;
    spec.budget_evaluations = static_cast<int64_t>(problems.size() * episodes) * options_.turns;
    state_.digests.clear();
    state_.contexts = contexts_;
    std::map<std::string, Suite> suites;
    for (const ScoreProblem* problem : problems) {
      const std::string& id = problem->id.value();
      suites[id.substr(0, id.find('/'))].tasks.push_back(*problem->task);
      state_.digests[id] = problem->digest;
    }
    for (auto& [name, suite] : suites) spec.suites.push_back({name, std::move(suite.tasks)});
    const std::string key = fmt::format("{}-{}", state_.key, Sha256Hex(MeaningText(spec)));
    ASSIGN_OR_RETURN(RunUpload upload, RunUpload::Make(std::move(spec)));
    upload.submission().key = key;
    ASSIGN_OR_RETURN(Client* const client, cluster_.Connect());
    ASSIGN_OR_RETURN(const RunId run, UploadAndSubmit(*client, upload));
    ASSIGN_OR_RETURN(const auto status, client->Ask<RunStatus>(GetRun{run}));
    state_.run = run.value();
    state_.started_at_ms = status.started_at_ms;
    state_.on_private_cluster = cluster_.is_private();
    submitted_ = true;
    RETURN_IF_ERROR(state_.Save(out_));
    if (options_.run) WarnOfTrainedTasks(*client, run);
    return {};
  }

  void WarnOfTrainedTasks(Client& client, RunId frozen) {
    const auto verdict = client.Ask<RunStatus>(CheckUnseenTasks{frozen}, kEpisodeFetchLimit);
    const std::string& problem = verdict ? verdict->problem : verdict.error().message;
    if (!problem.empty())
      sheet_.warnings.push_back(
          fmt::format("The model may have seen these problems: {}.", Printable(problem)));
  }

  // Returns the run's status once all of its episodes have ended.
  Result<RunStatus> Follow(Client& client) {
    Display display(stderr);
    ProgressLine progress;
    while (true) {
      const auto status = client.Ask<RunStatus>(GetRun{RunId(state_.run)});
      const TimePoint now = std::chrono::steady_clock::now();
      if (status ? status->started_at_ms != state_.started_at_ms
                 : status.error().code != ErrorCode::kUnavailable)
        return Fail(ErrorCode::kInvalidInput,
                    fmt::format("this cluster does not have the unfinished run {}; name its "
                                "--coordinator, or delete {} to give up its replies",
                                state_.run, (out_ / kSamplingFile).string()));
      if (status && status->state != RunState::kRunning) {
        display.End();
        return status;
      }
      const std::string line = status
                                   ? progress.Text(*status, now, display.width())
                                   : Printable(status.error().message).substr(0, display.width());
      if (status) display.ShowProblem(status->problem, line);
      display.Show(line, now);
      if (const Status waited = cluster_.Wait(kRunPoll); !waited) {
        display.End();
        cluster_.AwaitRequestedReplies();
        return tl::unexpected(waited.error());
      }
    }
  }

  [[nodiscard]] std::string RunName() const {
    return fmt::format("{} ({})", state_.run, state_.started_at_ms);
  }

  // Counts the run's unfinished episodes and abandoned requests. Workers report those after the
  // run's end, so the status is read again.
  void CountUnrecordedSpending(Client& client, const RunStatus& ended) {
    const Spending all = client.Ask<RunStatus>(GetRun{ended.run}).value_or(ended).spent;
    const Spending& stored = spent_of_run_[RunName()];
    if (all.tokens > stored.tokens)
      AddSpending({all.tokens - stored.tokens, std::max(all.cost - stored.cost, 0.0)},
                  state_.unrecorded);
  }

  // Moves the run's episodes into the journal.
  Status StoreEpisodes(Client& client) {
    const RunId run(state_.run);
    ASSIGN_OR_RETURN(const History history, FetchHistory(client, run, kEpisodeFetchLimit));
    std::map<TrajectoryId, std::string> episodes;
    for (const EvaluationPoint& point : history.evaluations)
      episodes[{run, point.group, point.episode}] = point.task.value();
    for (const auto& [id, task] : episodes) {
      const std::string name = fmt::format("run {} group {} episode {} ({})", run.value(),
                                           id.group.value(), id.episode, state_.started_at_ms);
      if (stored_.contains(name)) continue;
      Json line{{"problem", task},
                {"digest", state_.digests[task]},
                {"context", state_.contexts[task]},
                {"episode", name},
                {"run", RunName()}};
      ASSIGN_OR_RETURN(const Json episode, FetchEpisode(client, id, !options_.agent.empty()));
      line.update(episode);
      RETURN_IF_ERROR(journal_->Append(JsonLine(line)));
      Admit(line);
      // A later call may have other prompts, so it does not take this from the journal.
      for (const SetAsideItems& items : SetAsideOfLine(line))
        if (BlamesTask(items.reason)) MarkUnusable(task, items.reason, items.example);
    }
    return journal_->Flush();
  }

  void MarkBadTasks() {
    for (const auto& [id, problem] : problems_) problem->MarkIfBadTask();
  }

  [[nodiscard]] int64_t UsableProblems() const {
    return std::ranges::count_if(problems_, [](const auto& one) { return one.second->usable(); });
  }

  Status FinishRun() {
    ASSIGN_OR_RETURN(Client* const client, cluster_.Connect());
    ASSIGN_OR_RETURN(const RunStatus status, Follow(*client));
    // The score times every correct kernel itself, so the run's confirmations would only delay it.
    if (status.state == RunState::kFinishing && cluster_.is_private())
      (void)client->Ask<RunStatus>(CancelRun{status.run});
    const int64_t usable = UsableProblems();
    RETURN_IF_ERROR(StoreEpisodes(*client));
    CountUnrecordedSpending(*client, status);
    MarkBadTasks();
    const bool found_unusable = UsableProblems() < usable;
    const auto digests = std::exchange(state_.digests, {});
    state_.contexts.clear();
    state_.run = 0;
    ++state_.runs;
    RETURN_IF_ERROR(state_.Save(out_));
    // The missing episodes of an earlier call's run, or of one that bad tasks ended, get a new
    // run.
    const bool failed = status.state == RunState::kFailed || status.state == RunState::kCancelled;
    if (!submitted_ || (failed && found_unusable)) return {};
    // A run also fails if all of its few episodes were spoiled, which is no reason to withhold the
    // score of the earlier ones.
    const bool has_spent_budget =
        status.state == RunState::kFailed && sheet_.reused_answers > 0 &&
        status.admitted_evaluations == status.budget_evaluations &&
        status.finished_evaluations * options_.turns >= status.budget_evaluations;
    if (failed && !has_spent_budget)
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("sampling has {}: {}\nThe {} continues with the missing samples.",
                              status.state == RunState::kFailed ? "failed" : "been cancelled",
                              Printable(status.problem), ResumingCommand(options_, model_)));
    for (const auto& [id, digest] : digests) completed_.insert(id);
    return {};
  }

  const ScoreOptions& options_;
  const ScoredModel& model_;
  const fs::path out_;
  ScoreCluster& cluster_;
  ScoreSheet& sheet_;
  std::map<std::string, ScoreProblem*> problems_;  // These were usable at the start.
  std::map<std::string, std::string> contexts_;    // Each is a problem's VerdictContext.
  SamplingState state_;
  std::optional<Journal> journal_;
  std::set<std::string> stored_;     // These episodes are in the journal.
  std::set<std::string> spoiled_;    // These episodes had an unusable reply.
  std::set<std::string> completed_;  // This call has completed a run with these problems.
  std::map<std::string, std::vector<ScoreAnswer>> lost_;  // These episodes lack a reply.
  std::map<std::string, std::set<std::string>> runs_of_;  // The keys are problem ids.
  std::map<std::string, Spending> spent_of_run_;          // This is the journal's part of it.
  std::vector<std::string> empty_handed_;    // Each says how an agent without an answer ended.
  std::map<std::string, size_t> cut_short_;  // The keys are Generation::harness_failure.
  bool submitted_ = false;
  int64_t shortened_prompts_ = 0;
  size_t cut_off_ = 0, from_other_context_ = 0;
};

}  // namespace

bool HasPrivateRun(const fs::path& out) {
  const auto state = SamplingState::Load(out);
  return state && state->run != 0 && state->on_private_cluster;
}

Status CheckSampling(const ScoreOptions& options, const ScoredModel& model, const fs::path& out) {
  RETURN_IF_ERROR(CheckPolicyAndAlgorithm(SamplingSpec(options, model)));
  ASSIGN_OR_RETURN(SamplingState state, SamplingState::Load(out));
  const Json settings = SettingsJson(options, model);
  // Release 0.5 derived a limit for agents too.
  if (state.settings.is_object() && !options.agent.empty() && !options.max_tokens)
    state.settings.erase("max_tokens");
  if (state.settings.is_null()) return {};
  bool has_replies = state.run != 0;
  std::ifstream lines(out / kRepliesFile);
  for (std::string line; !has_replies && std::getline(lines, line);)
    has_replies = line.find(R"("candidate":)") != std::string::npos;
  if (!has_replies) return {};
  if (state.settings != settings)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} holds replies with the settings {}, and these are {}; choose "
                            "another --out",
                            out.string(), JsonLine(state.settings), JsonLine(settings)));
  const ModelMatch match = MatchModels(state.model, model.identity);
  if (options.same_model || match == ModelMatch::kSame) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{} holds {}; choose another --out, or add --same-model to reuse the "
                          "replies if you know that the model is unchanged",
                          out.string(),
                          match == ModelMatch::kOther
                              ? "replies from other weights, another server or other prompts"
                              : "replies, and nothing proves that the same weights are still "
                                "served under this name"));
}

std::string ResumingCommand(const ScoreOptions& options, const ScoredModel& model) {
  const bool needs_flag = !model.name.empty() && !model.identity.is_proof && !options.same_model;
  return needs_flag ? "same command with --same-model" : "same command";
}

Status SampleAnswers(const ScoreOptions& options, const ScoredModel& model, const fs::path& out,
                     ScoreCluster& cluster, ScoreSheet& sheet) {
  return Sampler(options, model, out, cluster, sheet).Run();
}

}  // namespace warpsmith
