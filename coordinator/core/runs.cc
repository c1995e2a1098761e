#include "coordinator/core/runs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "common/base/check.h"
#include "common/model/devices/device_kind.h"
#include "common/model/runs/discards.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/set_aside.h"

namespace warpsmith {
namespace {

constexpr size_t kMostNotes = 1000;  // characters
constexpr size_t kMaxHeldTasks = 4096;

}  // namespace

std::optional<std::string> TrainedModelOf(const RunSpec& spec) {
  return TrainsLanguageModel(spec) ? std::optional(WordOf(PolicyOf(spec), "model")) : std::nullopt;
}

TrainingRun::TrainingRun(RunAdded added)
    : validation(added.run, added.spec.validation, {}, {}, added.spec.algorithm.episode_reward),
      added_(std::move(added)),
      tasks_(spec(), packs()),
      sampler_(spec(), tasks_) {
  changed_.run = added_.run;
  changed_.device = spec().device;
  changed_.priority = spec().claim.priority;
  kinds_ = KindsWithTasks();
}

TrainingRun::TrainingRun(RunSnapshot snapshot)
    : ledger(std::move(snapshot.ledger)),
      line(LineOf(snapshot)),
      validation(snapshot.added.run, snapshot.added.spec.validation,
                 std::move(snapshot.validations), snapshot.validation_samples,
                 snapshot.added.spec.algorithm.episode_reward),
      added_(std::move(snapshot.added)),
      changed_(std::move(snapshot.changed)),
      tasks_(spec(), packs()),
      sampler_(spec(), tasks_),
      kinds_(KindsWithTasks()),
      counters_(std::move(snapshot.counters)),
      training_(snapshot.training) {
  for (const auto& [task, trend] : snapshot.trends)
    if (const auto number = tasks_.NumberOf(task)) sampler_.SetTrend(*number, trend);
  // A group or a round can start before its weights' checkpoint is recorded, and must not be
  // sampled from older weights.
  line.Advance(changed_.admitted_version);
  if (const auto version = validation.NewestRunningVersion()) line.Advance(*version);
}

std::vector<DeviceKind> TrainingRun::KindsWithTasks() const {
  if (device()) return {*device()};
  std::vector<DeviceKind> kinds;
  for (const DeviceTraits& traits : AllDeviceTraits())
    if (tasks_.RunsOn(traits.kind)) kinds.push_back(traits.kind);
  return kinds;
}

Demonstration TrainingRun::DemonstrationOf(const EpisodePlan& plan) const {
  if (IsValidationGroup(plan.id.group) || spec().demonstrations.empty()) return {};
  return DemonstrationFor(spec(), plan.task, sampler_.CycleOf(plan.id.group.value()),
                          plan.id.episode);
}

Claim TrainingRun::claim() const {
  Claim claim = spec().claim;
  claim.priority = changed_.priority;
  return claim;
}

std::string TrainingRun::LimitReached() const {
  const Spending &spent = changed_.spent, &limits = spec().limits;
  if (limits.tokens > 0 && spent.tokens >= limits.tokens)
    return fmt::format("{} of {} tokens are spent", spent.tokens, limits.tokens);
  if (limits.cost > 0 && spent.cost >= limits.cost)
    return fmt::format("{:.2f} of {:.2f} are spent on models", spent.cost, limits.cost);
  if (limits.calls > 0 && spent.calls >= limits.calls)
    return fmt::format("{} of {} tool calls are used", spent.calls, limits.calls);
  return "";
}

bool TrainingRun::Spend(const std::vector<Step>& steps) {
  const Spending before = changed_.spent;
  const bool reached = !LimitReached().empty();
  const int64_t cut_off = std::ranges::count_if(steps, [](const Step& step) {
    const auto* generation = std::get_if<Generation>(&step);
    return generation != nullptr && generation->stop == GenerationStop::kLength;
  });
  changed_.cut_off_replies += cut_off;
  const int64_t shortened = std::ranges::count_if(steps, [](const Step& step) {
    const auto* generation = std::get_if<Generation>(&step);
    return generation != nullptr && generation->prompt_shortened;
  });
  changed_.shortened_prompts += shortened;
  const int64_t cheats = std::ranges::count_if(steps, [](const Step& step) {
    const auto* judged = std::get_if<Judged>(&step);
    return judged != nullptr && HasCheated(*judged);
  });
  changed_.cheats += cheats;
  for (const Step& step : steps) Count(step, changed_.spent);
  if (const std::string limit = LimitReached(); !reached && !limit.empty())
    Note("ended by its budget: " + limit);
  return changed_.spent != before || cut_off > 0 || shortened > 0 || cheats > 0;
}

void TrainingRun::SpendUnrecorded(const Spending& spent) {
  const bool was_within_limits = live() && LimitReached().empty();
  changed_.spent.tokens += spent.tokens;
  changed_.spent.cost += spent.cost;
  if (const std::string limit = LimitReached(); was_within_limits && !limit.empty())
    Note("ended by its budget: " + limit);
}

void TrainingRun::CountSetAside(const SetAsideItems& items) {
  unusable_tasks_.Count(tasks_, items, changed_.set_aside);
}

bool TrainingRun::IsSetAside(const TaskId& task) const {
  const auto number = tasks_.NumberOf(task);
  return number && unusable_tasks_.Contains(*number);
}

bool TrainingRun::awaits_part() const {
  return std::ranges::count(changed_.set_aside, SetAsideReason::kMissingPart,
                            &SetAsideItems::reason) > 0;
}

void TrainingRun::ReturnTasksThatLackedPart() {
  unusable_tasks_.Forget(SetAsideReason::kMissingPart, changed_.set_aside);
}

bool TrainingRun::HasNoUsableTask() const {
  return !kinds_.empty() && std::ranges::all_of(kinds_, [&](DeviceKind kind) {
    return unusable_tasks_.ContainsAll(tasks_.TrainTasks(kind));
  });
}

bool TrainingRun::CountSetAside(const EpisodePlan& episode, std::span<const Step> steps) {
  if (!IsValidationGroup(episode.id.group))
    replies_.Add(steps, running_episodes_, spec().algorithm.group);
  const std::vector<SetAsideItems> found = SetAsideIn(steps, episode.task);
  for (const SetAsideItems& items : found) CountSetAside(items);
  return !found.empty();
}

bool TrainingRun::HasJudgedNothing() const {
  return !trains_on_conversations() &&
         counters_.finished_evaluations == counters_.infrastructure_evaluations;
}

std::string TrainingRun::WhyPointless() const {
  // An abandoned episode is the cluster's failure, and says nothing about the next one.
  const auto weight = [](const SetAsideItems& items) {
    return items.reason == SetAsideReason::kAbandonedEpisode ? 0 : items.count;
  };
  const auto most = std::ranges::max_element(changed_.set_aside, {}, weight);
  if (state() != RunState::kRunning || most == changed_.set_aside.end() || weight(*most) == 0)
    return "";
  // A run that has made progress waits for a missing part, whose worker may only be restarting.
  if (HasNoUsableTask() && (!awaits_part() || HasJudgedNothing())) {
    std::vector<std::string> reasons;
    for (const SetAsideItems& items : changed_.set_aside)
      if (BlamesTask(items.reason)) reasons.push_back(DescribeSetAside(items));
    return fmt::format("no usable task is left: {}", fmt::join(reasons, "; "));
  }
  if (replies_.exhausted())
    return fmt::format("over {:.0f} % of its recent turns were unusable: {}",
                       100 * ReplyWindow::kMaxUnusableShare, DescribeSetAside(*most));
  if (spent() && live_groups_.empty() && HasJudgedNothing())
    return "no candidate was judged: " + DescribeSetAside(*most);
  return "";
}

bool TrainingRun::CountStep(const StepReport& report) {
  constexpr size_t kMaxReasons = 16;
  const bool has_news = changed_.problem.find(report.note) == std::string::npos;
  if (has_news) Note(report.note);
  SupervisedProgress& progress = changed_.supervised;
  if (spec().algorithm.objective != Objective::kSupervised || report.step <= progress.step)
    return has_news;
  if (report.held_out_loss > 0 && std::isfinite(report.held_out_loss))
    progress.held_out_loss = report.held_out_loss;
  progress.step = report.step;
  if (report.tokens > 0 && std::isfinite(report.loss)) progress.loss = report.loss;
  for (const auto& [reason, rows] : report.skipped_rows)
    if (progress.skipped_rows.size() < kMaxReasons || progress.skipped_rows.contains(reason))
      progress.skipped_rows[reason] +=
          std::clamp<int64_t>(rows, 0, spec().algorithm.batch_episodes);
  return true;
}

void TrainingRun::CountDiscards(const StepReport& report) {
  for (const DiscardCount& count : report.discards) AddDiscards(count, changed_.discards);
  changed_.skipped_samples += std::max(report.skipped_samples, 0);
  for (const SetAsideItems& items : report.set_aside) CountSetAside(items);
}

bool TrainingRun::CountMissingGradient(const StepReport& report, bool consumes_anew) {
  StepsWithoutGradient& steps = changed_.steps_without_gradient;
  if (report.no_gradient.empty() || (!consumes_anew && report.step <= steps.last_step))
    return false;
  steps = {.count = steps.count + 1, .last_step = report.step, .why = report.no_gradient};
  return true;
}

uint64_t TrainingRun::admitted_steps() const {
  const int64_t batch = spec().algorithm.batch_episodes;
  return static_cast<uint64_t>((changed_.admitted_evaluations + batch - 1) / batch);
}

int64_t TrainingRun::NextStepCost() const {
  if (!trains_on_conversations()) return 0;
  return ConversationsAfter(spec(), admitted_steps() + 1) - changed_.admitted_evaluations;
}

std::vector<OpenGroup> TrainingRun::OpenTrainingGroups() const {
  std::vector<OpenGroup> open;
  for (const auto& [group, episodes] : live_groups_) {
    const auto oldest = oldest_steps_.find(group);
    open.push_back({group, episodes, oldest == oldest_steps_.end() ? 0 : oldest->second});
  }
  return open;
}

void TrainingRun::Fork(const PolicyVersion& from, uint64_t incarnation) {
  line.Fork(from, incarnation);
  for (auto& [group, step] : oldest_steps_) step = std::min(step, from.step);
}

void TrainingRun::SetEvaluating(JobId episode, bool evaluating) {
  if (evaluating) {
    if (evaluating_.insert(episode).second && awaiting_preparation_.contains(episode))
      ++in_both_sets_;
    return;
  }
  (void)SetAwaitsPreparation(episode, false);
  evaluating_.erase(episode);
  verdicts.Leave(episode);
}

bool TrainingRun::SetAwaitsPreparation(JobId episode, bool awaits) {
  const bool changed = awaits ? awaiting_preparation_.insert(episode).second
                              : awaiting_preparation_.erase(episode) > 0;
  if (changed && evaluating_.contains(episode)) in_both_sets_ += awaits ? 1 : -1;
  return changed;
}

EpisodeCounts TrainingRun::Counts() const {
  const auto usable = ledger.Usable(line, spec().algorithm.staleness, live_groups_);
  return {running_episodes_, evaluating() - in_both_sets_, awaiting_reply(),
          usable.all,        usable.of_ended_groups,       verdicts.busy_devices()};
}

AdmissionLimit TrainingRun::LimitWith(const EpisodeCounts& counts) const {
  if (!learns()) return AdmissionLimit::kNone;
  // Full servers come first, because no other limit costs anything then.
  const AdmissionLimit cluster = LimitOfCluster(room_, counts, spec().algorithm.group);
  if (cluster != AdmissionLimit::kNone) return cluster;
  return LimitOfTraining(spec().algorithm, staleness(), counts);
}

uint32_t TrainingRun::SlackSteps(GroupId group) const {
  const auto oldest = oldest_steps_.find(group);
  const bool may_lag = oldest != oldest_steps_.end() && oldest->second < line.required().step;
  return may_lag && TrainsLanguageModel(spec()) ? 1 : 0;
}

std::optional<TaskId> TrainingRun::ValidationTask(uint32_t position) const {
  const std::optional<DeviceKind> kind = device();
  if (!kind || position >= tasks_.ValidationTasks(*kind).size()) return std::nullopt;
  return tasks_.IdOf(tasks_.ValidationTasks(*kind)[position]);
}

std::optional<GroupPlan> TrainingRun::NextGroup(DeviceKind kind) const {
  const std::span<const uint32_t> held_out = tasks_.ValidationTasks(kind);
  if (const auto group = validation.NextGroup(held_out.size())) {
    const int32_t samples = spec().validation->samples;
    if (LimitOfCluster(room_, Counts(), samples) != AdmissionLimit::kNone) return std::nullopt;
    return GroupPlan{*group, tasks_.IdOf(held_out[PositionOfGroup(*group)]),
                     static_cast<uint32_t>(samples), spec().algorithm.turns};
  }
  if (state() != RunState::kRunning || admitted_all() || trains_on_conversations())
    return std::nullopt;
  const std::span<const uint32_t> tasks = tasks_.TrainTasks(kind);
  const EpisodeCounts counts = Counts();
  if (tasks.empty() || LimitWith(counts) != AdmissionLimit::kNone) return std::nullopt;
  if (unusable_tasks_.ContainsAll(tasks)) return std::nullopt;

  GroupPlan plan;
  plan.turns = spec().algorithm.turns;
  int64_t episodes = spec().algorithm.group;
  // A smaller group has at least two episodes, because one without a peer has no advantage.
  if (learns())
    episodes = std::min(episodes,
                        std::max<int64_t>(SpareEpisodes(spec().algorithm, staleness(), counts), 2));
  const int64_t left = spec().budget_evaluations - changed_.admitted_evaluations;
  if (left < plan.turns) {
    plan.turns = static_cast<int>(left);  // the budget's last evaluations are one short episode
    episodes = 1;
  }
  plan.episodes = static_cast<uint32_t>(std::min(episodes, left / plan.turns));

  const auto is_unusable = [this](uint32_t task) { return unusable_tasks_.Contains(task); };
  TaskMixture::Drawn drawn = sampler_.Next(changed_.next_group, kind, is_unusable);
  while (std::ranges::binary_search(consumed_groups_, drawn.group))
    drawn = sampler_.Next(drawn.group + 1, kind, is_unusable);
  plan.group = GroupId(drawn.group);
  plan.task = tasks_.IdOf(drawn.task);
  if (AwaitsArchive(plan)) return std::nullopt;
  return plan;
}

void TrainingRun::Admit(const GroupPlan& plan, DeviceKind kind) {
  changed_.device = ToString(kind);
  kinds_ = {kind};
  if (IsValidationGroup(plan.group)) {
    EpisodesStarted(plan.group, plan.task, plan.episodes);
    return validation.AdmitGroup(tasks_.ValidationTasks(kind).size());
  }
  CHECK(plan.group >= next_group(), "groups are admitted in order");
  changed_.next_group = plan.group.value() + 1;
  changed_.admitted_evaluations += plan.evaluations();
  CHECK(changed_.admitted_evaluations <= spec().budget_evaluations, "a budget is never overdrawn");
  EpisodesStarted(plan.group, plan.task, plan.episodes);
  if (!learns()) return;
  changed_.admitted_version = line.newest();
  // With a batch to spare, the group may start while the servers still load the newest weights.
  const Algorithm& algorithm = spec().algorithm;
  const uint64_t step = line.required().step;
  const bool may_lag = step > 0 && TrainsLanguageModel(spec()) &&
                       SpareEpisodes(algorithm, staleness(), Counts()) >= algorithm.batch_episodes;
  oldest_steps_[plan.group] = may_lag ? step - 1 : step;
}

bool TrainingRun::StartAtGroup(uint64_t group, const std::vector<uint64_t>& consumed) {
  consumed_groups_ = consumed;
  std::ranges::sort(consumed_groups_);
  // The run's own groups must stay below the numbers of validation groups.
  const bool fits = group < kFirstValidationGroup / 2;
  if (!fits || changed_.admitted_evaluations > 0 || group == changed_.next_group) return false;
  changed_.next_group = group;
  return true;
}

void TrainingRun::Resume(const EpisodePlan& episode) {
  EpisodesStarted(episode.id.group, episode.task, 1);
}

void TrainingRun::EpisodesStarted(GroupId group, const TaskId& task, uint32_t count) {
  if (IsValidationGroup(group)) {
    validating_episodes_ += count;
    validating_groups_[group] += count;
    return;
  }
  running_episodes_ += count;
  live_groups_[group] += count;
  if (ArchiveSizeOf(PolicyOf(spec())) == 0) return;
  groups_of_task_[task].insert(group);
  task_of_group_.emplace(group, task);
}

void TrainingRun::EpisodeEnded(GroupId group) {
  if (IsValidationGroup(group)) {
    --validating_episodes_;
    if (--validating_groups_.at(group) == 0) validating_groups_.erase(group);
    return;
  }
  const auto live = live_groups_.find(group);
  CHECK(live != live_groups_.end() && running_episodes_ > 0, "an episode ends once");
  --running_episodes_;
  if (--live->second > 0) return;
  live_groups_.erase(live);
  oldest_steps_.erase(group);
  const auto task = task_of_group_.extract(group);
  if (!task) return;
  const auto groups = groups_of_task_.find(task.mapped());
  groups->second.erase(group);
  if (groups->second.empty()) groups_of_task_.erase(groups);
}

bool TrainingRun::AwaitsArchive(const GroupPlan& plan) const {
  const auto groups = groups_of_task_.find(plan.task);
  if (groups == groups_of_task_.end()) return false;
  const uint64_t parents = ArchiveParentsOf(PolicyOf(spec()));
  return groups->second.begin()->value() / parents < plan.group.value() / parents;
}

void TrainingRun::Evaluated(const TaskId& task, const Judged& judged) {
  CountEvaluation(counters_, task, judged.evaluation.outcome);
  const auto number = tasks_.NumberOf(task);
  if (number && IsRewarded(judged.evaluation.outcome)) sampler_.Rewarded(*number, judged.reward);
}

void TrainingRun::RecordSignals(const std::vector<GroupSignal>& signals) {
  for (const GroupSignal& signal : signals)
    if (const auto task = tasks_.NumberOf(signal.task); task && signal.group < next_group())
      sampler_.RecordSignal(*task, signal.group.value(), signal.has_gradient);
}

void TrainingRun::Hold(const TaskPtr& task) {
  if (held_.size() >= kMaxHeldTasks && !held_.contains(task)) held_.clear();
  held_.insert(task);
}

std::optional<uint64_t> TrainingRun::Accept(GroupId group, const EpisodeSummary& episode) {
  EpisodeEnded(group);
  if (IsValidationGroup(group)) return std::nullopt;
  ++counters_.trajectories;
  if (!learns()) return std::nullopt;
  return ledger.Append(group, episode);
}

void TrainingRun::GiveUp(GroupId group, int64_t masked_evaluations) {
  EpisodeEnded(group);
  if (IsValidationGroup(group)) return;
  counters_.masked_evaluations += masked_evaluations;
}

void TrainingRun::SetState(RunState state, int64_t ended_at_ms, const std::string& problem) {
  CHECK(live(), "a run ends once");
  const bool budget_ends = changed_.state == RunState::kRunning &&
                           (state == RunState::kFinishing || state == RunState::kComplete);
  changed_.state = state;
  changed_.ended_at_ms = ended_at_ms;
  if (!problem.empty()) changed_.problem = problem;
  // A model that is only sampled is being scored, and scores of some tasks would mislead.
  const PolicyKind* policy = FindPolicyKind(spec().policy);
  if (budget_ends && policy != nullptr && policy->calls_tools && !learns() && !kinds_.empty()) {
    const size_t tasks = tasks_.TrainTasks(kinds_.front()).size();
    const uint64_t covered = sampler_.CoveredTasks(changed_.next_group, kinds_.front());
    if (covered < tasks)
      Note(fmt::format("its budget covered only {} of {} tasks", covered, tasks));
  }
  if (state == RunState::kComplete && HasJudgedNothing())
    Note(changed_.set_aside.empty()
             ? "no candidate was judged: the policy submitted none, or each evaluation was masked"
             : "no candidate was judged: " + DescribeSetAside(changed_.set_aside.back()));
  if (live()) return;
  // These can be large, and are in the store.
  training_ = Summarize(ledger, line);
  ledger.Forget();
  held_.clear();
  consumed_groups_ = std::vector<uint64_t>();
  tasks_ = {};
  sampler_ = {};
  unusable_tasks_ = {};
  added_.packs = {};
  added_.spec.task_packs = std::vector<std::string>();
  added_.spec.suites = std::vector<Suite>();
  added_.spec.demonstrations = std::vector<Demonstration>();
}

void TrainingRun::Note(const std::string& what) {
  std::string& notes = changed_.problem;
  if (notes.size() + what.size() > kMostNotes) return;  // the store has each of them
  notes += (notes.empty() ? "" : "; ") + what;
}

RunStatus TrainingRun::Status() const {
  RunStatus status;
  status.run = id();
  status.name = spec().name;
  status.owner = added_.owner;
  status.policy = spec().policy;
  status.state = state();
  status.device = changed_.device;
  status.budget_evaluations = spec().budget_evaluations;
  status.budget_steps = spec().budget_steps;
  status.admitted_evaluations = changed_.admitted_evaluations;
  status.finished_evaluations = counters_.finished_evaluations;
  status.judged_evaluations = counters_.finished_evaluations - counters_.infrastructure_evaluations;
  status.correct_evaluations = counters_.correct_evaluations;
  status.infrastructure_evaluations =
      counters_.infrastructure_evaluations + counters_.masked_evaluations;
  status.trajectories_accepted = counters_.trajectories;
  const TrainingSummary training = live() ? Summarize(ledger, line) : training_;
  status.trajectories_consumed = training.consumed;
  status.trajectories_trained = training.trained;
  status.trajectories_stale = training.stale;
  status.version = training.newest;
  if (trains_on_conversations())
    status.conversations_trained = ConversationsAfter(spec(), training.newest.step);
  const std::optional<ConfirmedBest>& confirmed = changed_.confirmed_best;
  status.best_speedup = confirmed ? confirmed->speedup : counters_.best_speedup;
  status.best_task = confirmed ? confirmed->task : counters_.best_task;
  status.best_is_confirmed = confirmed.has_value();
  status.best_screened_speedup = counters_.best_speedup;
  status.best_screened_task = counters_.best_task;
  status.started_at_ms = added_.started_at_ms;
  status.ended_at_ms = changed_.ended_at_ms;
  status.problem = changed_.problem;
  status.claim = claim();
  status.policy_settings = spec().policy_settings;
  status.paused = paused();
  status.paused_by_operator = paused_by_operator();
  status.spent = changed_.spent;
  status.limits = spec().limits;
  status.cut_off_replies = changed_.cut_off_replies;
  status.shortened_prompts = changed_.shortened_prompts;
  status.skipped_samples = changed_.skipped_samples;
  status.set_aside = changed_.set_aside;
  status.discards = changed_.discards;
  status.steps_without_gradient = changed_.steps_without_gradient;
  status.throughput = changed_.throughput;
  status.cheats = changed_.cheats;
  status.recent_steps = changed_.monitor.recent_steps;
  status.alarms = changed_.monitor.alarms;
  status.validation = validation.Status();
  if (changed_.supervised.step > 0) status.supervised = changed_.supervised;
  return status;
}

const TrainingRun* IncompleteStageBefore(const TrainingRun& run,
                                         const std::map<RunId, TrainingRun>& runs) {
  const auto before = runs.find(run.spec().after_run);
  const bool complete = before == runs.end() || before->second.state() == RunState::kComplete;
  return complete ? nullptr : &before->second;
}

RunId StartRunOf(const RunSpec& spec) {
  if (!TrainsLanguageModel(spec)) return {};
  return RunId(static_cast<uint64_t>(NumberOf(PolicyOf(spec), "start_run")));
}

Status CheckStartCheckpoint(const RunSpec& spec, const std::map<RunId, TrainingRun>& runs) {
  if (!TrainsLanguageModel(spec)) return {};
  const RunId start = StartRunOf(spec);
  const bool names_step = NumberOf(PolicyOf(spec), "start_step") > 0;
  const char* setting = StartsFromBest(spec)      ? "start_checkpoint: best"
                        : ContinuesStartRun(spec) ? "start_state: all"
                        : names_step              ? "start_step"
                                                  : nullptr;
  if (WordOf(PolicyOf(spec), "start_checkpoint") == "first" && (start == RunId{} || names_step))
    return Fail(ErrorCode::kInvalidInput,
                "policy.start_checkpoint: first needs a policy.start_run, and no start_step");
  if (start == RunId{} && setting != nullptr)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("policy.{} needs a policy.start_run, or --start-run", setting));
  if (!StartsFromBest(spec)) return {};
  if (names_step)
    return Fail(ErrorCode::kInvalidInput,
                "policy.start_step and start_checkpoint: best both choose a checkpoint; write one");
  // A deleted run may still have its best checkpoint in the learner's folder.
  const auto known = runs.find(start);
  if (known == runs.end() || known->second.spec().validation) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("policy.start_checkpoint: run {} has no validation, and so no best "
                          "checkpoint; write final",
                          start.value()));
}

std::string StageProblem(const TrainingRun& before, const std::map<RunId, TrainingRun>& runs) {
  const RunStatus status = before.Status();
  // A stage that was itself ended by an earlier one passes that one's reason on.
  if (const TrainingRun* earlier = IncompleteStageBefore(before, runs); earlier && !earlier->live())
    return StageProblem(*earlier, runs);
  return fmt::format("an earlier stage (run {}) {}{}{}", before.id().value(),
                     status.state == RunState::kFailed ? "failed" : "was cancelled",
                     status.problem.empty() ? "" : ": ", status.problem);
}

}  // namespace warpsmith
