// One run: how much of its budget is admitted, and which group comes next. admission.h has the
// rules that limit how far it runs ahead of its learner.
//
// With an archive (archive.h) a task has one round at a time, and later groups wait behind it.
//
// Validation groups go first, because the learner waits for them. They count toward neither the
// budget nor the staleness limit, and their trajectories never enter the run's stream.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/model/runs/validation.h"
#include "coordinator/core/admission.h"
#include "coordinator/core/ledger.h"
#include "coordinator/core/record.h"
#include "coordinator/core/shares.h"
#include "coordinator/core/stall_clock.h"
#include "coordinator/core/task_levels.h"
#include "coordinator/core/task_mixture.h"
#include "coordinator/core/task_shelf.h"
#include "coordinator/core/unusable_items.h"
#include "coordinator/core/validation_rounds.h"
#include "coordinator/core/verdict_queue.h"
#include "coordinator/core/version_line.h"
#include "schema/client.h"
#include "schema/worker.h"

namespace warpsmith {

// The next group of a run, not admitted yet.
struct GroupPlan {
  GroupId group;
  TaskId task;
  uint32_t episodes = 0;
  int turns = 0;
  int64_t evaluations() const { return int64_t{episodes} * turns; }
  bool operator==(const GroupPlan&) const = default;
};

// Its best candidates are judged again before it is complete, in rounds: those that do not survive
// make room for others.
struct Finals {
  std::set<JobId> jobs;  // under way, with those of round_comparisons.h
  uint64_t round = 0;    // the store was asked for this one's candidates ...
  TimePoint ask_at{};    // ... and is asked again then
  TaskId after;          // The tasks up to this one are done.
  bool through = false;
  std::optional<ConfirmedBest> best = {};  // of the tasks that are done
};

// Returns the name of the language model that the run trains, which may be empty.
[[nodiscard]] std::optional<std::string> TrainedModelOf(const RunSpec& spec);

// Pure; not shared among threads.
class TrainingRun {
 public:
  explicit TrainingRun(RunAdded added);
  explicit TrainingRun(RunSnapshot snapshot);

  RunId id() const { return added_.run; }
  const std::string& key() const { return added_.key; }  // of its submission
  const RunSpec& spec() const { return added_.spec; }    // once it has ended without its suites
  const RunPacks& packs() const { return added_.packs; }
  // Returns nothing if the run has ended or has no such task.
  std::optional<Task> ReadTask(const TaskId& id) const { return tasks_.Read(id, spec(), packs()); }
  // Returns the held-out task at this position of a round, or nothing after the last.
  [[nodiscard]] std::optional<TaskId> ValidationTask(uint32_t position) const;
  [[nodiscard]] Demonstration DemonstrationOf(const EpisodePlan& plan) const;
  bool learns() const { return Learns(spec()); }
  // Such a run has no episodes except for validation, because its learner reads the data itself.
  [[nodiscard]] bool trains_on_conversations() const { return !spec().conversations.empty(); }
  // Returns the highest step that a learner can have reached. Every other step takes a trajectory.
  [[nodiscard]] uint64_t most_steps() const { return ledger.end() + ConversationSteps(spec()); }
  // A language model cannot be sampled before its learner has published a version.
  bool awaits_first_weights() const {
    return line.required() == PolicyVersion{} && TrainsLanguageModel(spec());
  }
  RunState state() const { return changed_.state; }
  bool live() const { return changed_.live(); }
  // Returns whether the run may have episodes to start. A finishing run only validates.
  [[nodiscard]] bool samples() const {
    return state() == RunState::kRunning || validation.running() != nullptr;
  }
  // Nothing while "auto".
  std::optional<DeviceKind> device() const { return ParseWord<DeviceKind>(changed_.device); }
  // The kinds of device that may judge it, the best first.
  const std::vector<DeviceKind>& kinds() const { return kinds_; }
  RunChanged Change() const { return changed_; }
  int64_t ended_at_ms() const { return changed_.ended_at_ms; }

  Claim claim() const;
  // Of the workers of its episodes.
  Needs needs() const { return {spec().policy, kinds(), "", spec().claim.needs}; }
  DeviceWish Wish(DeviceKind kind, const std::string& model = {}) const {
    return {.kind = kind, .model = model, .filter = spec().claim.needs};
  }
  void SetPriority(Priority priority) { changed_.priority = priority; }
  // Nothing of it begins.
  bool paused() const { return changed_.paused && live(); }
  // An operator's pause stays one until the run is resumed.
  void SetPaused(bool paused, bool by_operator = false) {
    changed_.paused = paused;
    changed_.paused_by_operator = paused && (by_operator || changed_.paused_by_operator);
  }
  [[nodiscard]] bool paused_by_operator() const { return changed_.paused_by_operator && live(); }

  // The budget allows nothing more.
  bool spent() const {
    if (trains_on_conversations()) return line.newest().step >= ConversationSteps(spec());
    if (CoversBudgetSteps(spec(), line.newest().step, {})) return true;
    return changed_.admitted_evaluations >= spec().budget_evaluations || !LimitReached().empty();
  }
  // Returns whether the budget needs no further group, unless episodes are discarded.
  [[nodiscard]] bool admitted_all() const {
    return spent() ||
           (spec().budget_steps > 0 && CoversBudgetSteps(spec(), line.newest().step, Counts()));
  }
  // Which limit beside its evaluations, in words; empty: none.
  std::string LimitReached() const;
  // Counts the cost of the steps, their cut-off replies and their cheats, and notes a limit that
  // they reach. Returns whether a count changed.
  bool Spend(const std::vector<Step>& steps);
  // Counts tokens that no step carries, and notes a limit that they reach.
  void SpendUnrecorded(const Spending& spent);
  void CountSetAside(const SetAsideItems& items);
  [[nodiscard]] bool IsSetAside(const TaskId& task) const;
  // Returns whether tasks are set aside because no worker has a part that they need.
  [[nodiscard]] bool awaits_part() const;
  void ReturnTasksThatLackedPart();
  // Returns whether every training task is set aside.
  [[nodiscard]] bool HasNoUsableTask() const;
  // Counts what these steps of an episode have set aside, and returns whether there was anything.
  bool CountSetAside(const EpisodePlan& episode, std::span<const Step> steps);
  // Returns why unusable replies or tasks make it pointless to go on, or "".
  [[nodiscard]] std::string WhyPointless() const;
  // Takes a step's note, and a supervised step's progress. Returns whether either was new.
  bool CountStep(const StepReport& report);
  // Takes the discards of a step that was not reported before.
  void CountDiscards(const StepReport& report);
  [[nodiscard]] uint64_t supervised_step() const { return changed_.supervised.step; }
  // Counts the step if it had no gradient, and returns whether it did so. `consumes_anew` is true
  // if the report gave an episode its fate, so that it cannot be a retransmission.
  bool CountMissingGradient(const StepReport& report, bool consumes_anew);
  [[nodiscard]] const std::optional<RunThroughput>& throughput() const {
    return changed_.throughput;
  }
  void SetThroughput(RunThroughput measured) { changed_.throughput = std::move(measured); }
  // run_monitor.h updates it.
  [[nodiscard]] RunMonitorState& monitor() { return changed_.monitor; }
  void SetConfirmedBest(const ConfirmedBest& best) { changed_.confirmed_best = best; }
  // A run on conversations is admitted one step at a time, and a conversation costs one evaluation.
  [[nodiscard]] uint64_t admitted_steps() const;
  // Returns the cost of the next such step, or 0 if all are admitted.
  [[nodiscard]] int64_t NextStepCost() const;
  void AdmitStep() { changed_.admitted_evaluations += NextStepCost(); }
  // Returns the name of the language model that the run trains, which may be empty.
  [[nodiscard]] const std::optional<std::string>& trained_model() const { return trained_model_; }
  // Returns nothing until a worker has reported the servers of that model.
  [[nodiscard]] const std::optional<ClusterRoom>& room() const { return room_; }
  // Returns whether that changed the room.
  [[nodiscard]] bool SetRoom(const ClusterRoom& room) { return std::exchange(room_, room) != room; }
  [[nodiscard]] int32_t staleness() const { return StalenessLimit(spec(), room_, evaluating()); }
  // Returns the rule that holds the next training group back.
  [[nodiscard]] AdmissionLimit limit() const { return LimitWith(Counts()); }
  // Returns by how many steps a model server may lag behind the newest weights for an episode of
  // this group.
  uint32_t SlackSteps(GroupId group) const;
  // Returns the group that would be admitted now on this kind of device. Returns nothing if the
  // budget is used up or a limit is reached, if no task has train cases there, or if the group must
  // wait for the archive of its task.
  std::optional<GroupPlan> NextGroup(DeviceKind kind) const;
  void Admit(const GroupPlan& plan, DeviceKind kind);
  // Skips the groups that earlier runs have trained on, unless the run has admitted one. Returns
  // whether that changed the run.
  [[nodiscard]] bool StartAtGroup(uint64_t group, const std::vector<uint64_t>& consumed = {});

  // A live episode of the store, after a restart.
  void Resume(const EpisodePlan& episode);
  void Evaluated(const TaskId& task, const Judged& judged);
  // Takes the learner's report of which groups had a gradient. It ignores unknown tasks and groups.
  void RecordSignals(const std::vector<GroupSignal>& signals);
  // Keeps the number of a task that its jobs use, so that workers need not fetch it again.
  void Hold(const TaskPtr& task);
  // An episode has ended with a trajectory: its place in the stream, of a run that learns.
  std::optional<uint64_t> Accept(GroupId group, const EpisodeSummary& episode);
  // It ended otherwise: given up or cancelled.
  void GiveUp(GroupId group, int64_t masked_evaluations);
  size_t live_groups() const { return live_groups_.size(); }
  [[nodiscard]] bool IsLive(GroupId group) const { return live_groups_.contains(group); }
  // Returns the live training groups, ascending.
  [[nodiscard]] std::vector<OpenGroup> OpenTrainingGroups() const;
  // Forks the line. The weights may go back, so the open groups' oldest steps do too.
  void Fork(const PolicyVersion& from, uint64_t incarnation);
  [[nodiscard]] GroupId next_group() const { return GroupId(changed_.next_group); }
  // Returns whether a validation group has a live episode.
  [[nodiscard]] bool IsValidating(GroupId group) const {
    return validating_groups_.contains(group);
  }
  int64_t running_episodes() const { return running_episodes_; }
  // Records whether a live episode waits for a verdict or a tool. It is false once it has ended.
  void SetEvaluating(JobId episode, bool evaluating);
  // Records whether a live episode's evaluations cannot start, because its task is being prepared
  // or its baselines built. Returns whether that is news.
  [[nodiscard]] bool SetAwaitsPreparation(JobId episode, bool awaits);
  [[nodiscard]] int64_t evaluating() const { return std::ssize(evaluating_); }
  [[nodiscard]] bool AwaitsPreparation(JobId episode) const {
    return awaiting_preparation_.contains(episode);
  }
  [[nodiscard]] int64_t awaiting_reply() const {
    return running_episodes_ + validating_episodes_ - evaluating();
  }

  // What was noted before stays where there is no new problem.
  void SetState(RunState state, int64_t ended_at_ms = 0, const std::string& problem = "");
  // For people who look at its results.
  void Note(const std::string& what);

  // Everything but what only the whole coordinator knows (jobs, why it waits).
  RunStatus Status() const;

  Ledger ledger;  // while it lives
  VersionLine line;
  Finals finals;
  ValidationRounds validation;
  TaskLevels task_levels;
  StallClock stall;
  VerdictQueue verdicts;
  std::vector<SickReplica> sick_replicas;  // A worker has last reported these of its model.
  // No episode may run while that other run uses the model's servers (server_turns.h).
  std::optional<RunId> awaits_servers_of;
  bool is_being_deleted = false;    // No further change may be stored.
  bool start_runs_checked = false;  // The store has found no held-out task in them (start_runs.h).

 private:
  std::vector<DeviceKind> KindsWithTasks() const;
  [[nodiscard]] EpisodeCounts Counts() const;
  [[nodiscard]] AdmissionLimit LimitWith(const EpisodeCounts& counts) const;
  void EpisodesStarted(GroupId group, const TaskId& task, uint32_t count);
  void EpisodeEnded(GroupId group);
  // Returns whether the run is meant to judge candidates, and has judged none.
  [[nodiscard]] bool HasJudgedNothing() const;
  // Returns whether a live group of an earlier round may still add to the group's archive.
  [[nodiscard]] bool AwaitsArchive(const GroupPlan& plan) const;

  RunAdded added_;
  RunChanged changed_;
  TaskIndex tasks_;
  TaskMixture sampler_;
  UnusableTasks unusable_tasks_{tasks_, changed_.set_aside};
  ReplyWindow replies_;
  std::set<TaskPtr> held_;
  std::vector<DeviceKind> kinds_;
  RunCounters counters_;
  TrainingSummary training_;  // once it has ended
  int64_t running_episodes_ = 0;
  int64_t validating_episodes_ = 0;
  LiveGroups validating_groups_;
  std::set<JobId> evaluating_;
  std::set<JobId> awaiting_preparation_;
  int64_t in_both_sets_ = 0;
  LiveGroups live_groups_;
  // No episode of such a live group may sample older weights. A restart forgets these steps, and
  // the learner then overtakes no such group once the limit could matter.
  std::map<GroupId, uint64_t> oldest_steps_;
  std::optional<std::string> trained_model_ = TrainedModelOf(added_.spec);
  std::optional<ClusterRoom> room_;
  std::vector<uint64_t> consumed_groups_;  // An earlier run has consumed these, ascending.
  // These hold the tasks of the live groups, if the run has an archive.
  std::map<TaskId, std::set<GroupId>> groups_of_task_;
  std::map<GroupId, TaskId> task_of_group_;
};

// Returns the previous stage of the run's recipe unless it has none, or that stage is complete or
// was deleted.
const TrainingRun* IncompleteStageBefore(const TrainingRun& run,
                                         const std::map<RunId, TrainingRun>& runs);
// Returns the run whose final weights this one starts from, or 0.
RunId StartRunOf(const RunSpec& spec);
// kInvalidInput: the run starts from a checkpoint that its `start_run` cannot have.
[[nodiscard]] Status CheckStartCheckpoint(const RunSpec& spec,
                                          const std::map<RunId, TrainingRun>& runs);
// Returns why a run ends whose previous stage has failed or was cancelled.
std::string StageProblem(const TrainingRun& before, const std::map<RunId, TrainingRun>& runs);

}  // namespace warpsmith
