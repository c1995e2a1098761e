// The coordinator's decisions, without the world.
//
//   effects = core.Step(now, events)   what happened -> what the shell must do, in this order
//   core.NextDeadline()                when to Step with TimePassed at the latest
//
// Pure: no I/O, clock, thread, log or ambient randomness. The same events at the same times give
// the same effects, so that a simulation can drive it with faults.
//
// What it promises:
//  - nothing is acknowledged, granted, published or answered as accepted before it is durable: such
//    effects wait here until the Stored event of their batch (an adoption need not: its fence has
//    the epoch, which is durable already);
//  - only who holds an episode's lease writes its steps: each is accepted once, in order, and
//    follows from those before it; who takes an episode over goes on after the last one;
//  - the first accepted result of a list's candidate wins, from whatever attempt; every other copy
//    is acknowledged and dropped;
//  - a job has at most one lease;
//  - the rewards of a group come from one device model (device_model_pins.h);
//  - after every step: submitted = queued + leased + finished + cancelled;
//  - accepted trajectories of runs that learn get dense places in their run's stream, and each
//    place is consumed once on the run's line of weights;
//  - a validation round is sampled from one version of the weights, and is never trained on;
//  - a run is complete once the best candidate of each task was judged again, or a record says why
//    not;
//  - who leaves, or is cordoned, gets nothing new; what a leaving worker hands back goes on
//    elsewhere without blame;
//  - two jobs that may be what ends their workers are never with one worker, and of such a list one
//    candidate is judged at a time: so that a poisonous one is given up, and no other with it;
//  - every wait has a deadline: leases, silent peers, back-off, groups, unanswered messages.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "common/base/result.h"
#include "coordinator/core/device_model_pins.h"
#include "coordinator/core/drains.h"
#include "coordinator/core/event.h"
#include "coordinator/core/jobs.h"
#include "coordinator/core/learner.h"
#include "coordinator/core/leases.h"
#include "coordinator/core/repeats.h"
#include "coordinator/core/runs.h"
#include "coordinator/core/settings.h"
#include "coordinator/core/shares.h"
#include "coordinator/core/submission_room.h"
#include "coordinator/core/submissions.h"
#include "coordinator/core/task_pack_cache.h"
#include "coordinator/core/vacancies.h"
#include "coordinator/core/workers.h"

namespace warpsmith {

// Thread-compatible.
class Coordinator {
 public:
  // `snapshot.epoch` is durable already. Leases of the life before are unconfirmed from `now` on.
  Coordinator(CoordinatorSettings settings, Snapshot snapshot, TimePoint now);

  // All that has happened since the last one, in order: jobs are given out once, and what is to be
  // stored is one batch. The events are moved from.
  Effects Step(TimePoint now, std::span<Event> events);
  Effects Step(TimePoint now, Event event);
  // Nothing: nothing is due.
  std::optional<TimePoint> NextDeadline() const;

  // For logs and simulations.
  const JobTable& jobs() const { return jobs_; }
  const LeaseTable& leases() const { return leases_; }
  const WorkerTable& workers() const { return workers_; }
  const std::map<RunId, TrainingRun>& runs() const { return runs_; }
  const Shares& shares() const { return shares_; }
  bool learner_alive(TimePoint now) const { return learner_.alive(now); }
  uint64_t epoch() const { return epoch_; }
  // How often a job was sought for a worker: what dispatch costs.
  uint64_t looks() const { return looks_; }
  // Messages with steps or results that stayed with their workers, since too much was not stored.
  uint64_t results_deferred() const { return results_deferred_; }
  // Jobs that are in no state, and trajectories reported consumed in two ways. Must be 0.
  int64_t conservation_error() const;
  ClusterStatus Cluster(TimePoint now) const;
  // Why things wait (coordinator_waits.cc): all reasons, the first to see to first. Of what could
  // begin at once, none.
  std::vector<Wait> WaitsOf(TimePoint now, const TrainingRun& run) const;
  std::vector<Wait> WaitsOf(TimePoint now, const Job& job) const;
  Claim ClaimOf(const Job& job) const;
  // Of devices of a kind: jobs that workers hold, and those that more workers would be given.
  int64_t Demand(TimePoint now, DeviceKind kind) const;

 private:
  // Waits for a batch: an effect, or one of these.
  struct GrantStored {
    JobId job;
    Fence fence;
  };
  struct JobEndStored {
    JobId job;
  };
  struct RunEndStored {
    RunId run;
  };
  struct RunDeletionStored {
    RunId run;
  };
  using AfterStored =
      std::variant<Effect, GrantStored, JobEndStored, RunEndStored, RunDeletionStored>;

  // Events. Each handler group has a file: coordinator_{worker,learner,client,...}.cc.
  void On(TimePoint now, WorkerSaid& event);
  void On(TimePoint now, GrantUnsent& event);
  void On(TimePoint now, LearnerSaid& event);
  void On(TimePoint now, LearnerGone& event);
  void On(TimePoint now, ClientAsked& event);
  void On(TimePoint now, Stored& event);
  void On(TimePoint now, StoreHealth& event);
  void On(TimePoint now, RedisHealth& event);
  void On(TimePoint now, StoreAnswered& event);
  void On(TimePoint now, TimePassed& event);
  // Of a lease that is due. True: it goes on, with a later total deadline.
  bool MovesWithItsLane(TimePoint now, const Lease& lease);

  // From workers.
  // The newest protocol that both speak. kInvalidInput says which releases go together.
  static Result<uint32_t> CommonProtocol(const char* peer, uint32_t oldest, uint32_t newest);
  void OnRegister(TimePoint now, const WorkerId& id, RegisterWorker offer);
  void TakeBack(TimePoint now, const WorkerId& id, const std::vector<HeldLease>& adopted);
  std::optional<HeldLease> Adopt(TimePoint now, const WorkerId& id, const HeldLease& held);
  void OnWorker(TimePoint now, Worker& worker, Heartbeat& message);
  void OnWorker(TimePoint now, Worker& worker, RegisterWorker& message);
  void OnWorker(TimePoint now, Worker& worker, Progress& message);
  void OnWorker(TimePoint now, Worker& worker, StepsDone& message);
  void OnWorker(TimePoint now, Worker& worker, TrajectoryResult& message);
  void OnWorker(TimePoint now, Worker& worker, EvaluationResult& message);
  void OnWorker(TimePoint now, Worker& worker, AskTask& message);
  void OnWorker(TimePoint now, Worker& worker, AskSteps& message);
  void OnWorker(TimePoint now, Worker& worker, JobFailed& message);
  void OnWorker(TimePoint now, Worker& worker, WeightsInUse& message);
  void OnWorker(TimePoint now, Worker& worker, WeightsRefused& message);
  // Workers that could serve the run, and how many of them refuse it or the weights that it needs.
  std::pair<size_t, size_t> Refusals(const TrainingRun& run) const;
  // One worker that refuses may be of another release; when all do, nobody can go on.
  bool AllRefuse(const TrainingRun& run) const;
  void OnWorker(TimePoint now, Worker& worker, Leaving& message);
  void OnWorker(TimePoint now, Worker& worker, Unrecognized& message);
  // Whether it can be (coordinator_trust.cc). kInvalidInput: no, and why.
  Status CheckVersion(const TrainingRun& run, const PolicyVersion& version) const;
  Status CheckWeights(const TrainingRun& run, const PolicyVersion& version) const;
  Status CheckStep(const Worker& worker, const Job& job, const warpsmith::Step& step) const;
  Status CheckResult(const Worker& worker, const Job& job, const EvaluationResult& result) const;
  void Refuse(Worker& worker, const std::string& why);
  // Told to the worker; an attempt of its own at the job has failed.
  void RefuseResult(TimePoint now, Worker& worker, Job& job, const std::string& why);
  // What may be forgotten once all this is durable. Nothing: the sender keeps it for now.
  std::optional<AckSteps> Take(TimePoint now, Worker& worker, StepsDone& message);
  void Take(TimePoint now, Worker& worker, EvaluationResult& message);
  void EndEpisode(TimePoint now, Worker& worker, Job& job, int64_t finished_at_ms);
  void Acknowledge(const WorkerId& worker, CoordinatorToWorker ack);
  bool JoinsTheLast(const Worker& worker, const AckEvaluation& ack);
  void ResultDone(TimePoint now, const Worker& worker, Job& job);
  void AnnounceTo(TimePoint now, Worker& worker, RunId run);

  // From learners.
  void OnRegisterLearner(TimePoint now, const std::string& peer, RegisterLearner message);
  // While another learner lives this one waits, or is refused.
  bool MayLearn(TimePoint now, const std::string& peer);
  Status CheckRegistration(const RegisterLearner& message) const;
  void TakeOver(TimePoint now, const std::string& peer);
  void TellAllRuns(TimePoint now);
  // False: it was trained, and this learner has nothing of it. Then it waits for somebody to say
  // what is to become of it.
  bool HasCheckpointOf(const TrainingRun& run, const RegisterLearner& registration);
  void ResumeRun(TrainingRun& run, const LearnerRunState& state);
  void ForkLine(TrainingRun& run, const PolicyVersion& from);
  void OpenStreamOf(const TrainingRun& run);
  void OnLearner(TimePoint now, RegisterLearner& message);
  void OnLearner(TimePoint now, Heartbeat& message);
  void OnLearner(TimePoint now, WeightsAnnouncement& message);
  void OnLearner(TimePoint now, CheckpointDurable& message);
  void OnLearner(TimePoint now, RunTrained& message);
  void OnLearner(TimePoint now, RunRefused& message);
  void OnLearner(TimePoint now, RunWaits& message);
  void OnLearner(TimePoint now, AskSteps& message);
  void OnLearner(TimePoint now, Unrecognized& message);
  void TellLearner(TimePoint now, TrainingRun& run);
  std::string StreamOf(RunId run) const;

  // From clients.
  static RequestFailed Failed(const Error& error) { return {ToString(error.code), error.message}; }
  static RequestFailed NoRun(RunId run);
  // Of a live run, and tells how it is; another one is told as it is.
  std::optional<ClientReply> ChangeRun(TimePoint now, RunId id,
                                       const std::function<void(TrainingRun&)>& change);
  // Nothing: the store answers.
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SubmitRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, SubmitEvaluation&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CancelRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const DeleteRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const RestartRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetCluster&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const GetJob&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const AskSteps&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const PauseRun&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SetPriority&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const SetQuota&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const Unrecognized&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked,
                                      const CancelEvaluation&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CancelSuite&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const DrainWorker&);
  std::optional<ClientReply> AnswerTo(TimePoint now, const ClientAsked& asked, const CordonWorker&);
  std::optional<ClientReply> QueryRun(TimePoint now, const ClientAsked& asked, RunId run);
  void AskStore(QueryStore query);
  RunStatus StatusOf(TimePoint now, const TrainingRun& run) const;
  // For who only looks, and is answered at once while the store lags: an end that is not
  // durable yet is still to come.
  RunStatus StatusToTell(TimePoint now, const TrainingRun& run) const;

  // Parts of WaitsOf.
  // What a run's learner cannot get over by itself.
  void AddLearner(TimePoint now, const TrainingRun& run, std::vector<Wait>& waits) const;
  void AddHeld(const TrainingRun* run, const Claim& claim, std::vector<Wait>& waits) const;
  void AddFinishing(TimePoint now, const TrainingRun& run, std::vector<Wait>& waits) const;
  void AddFleet(const TrainingRun& run, std::vector<Wait>& waits) const;
  void AddWorkers(TimePoint now, const TrainingRun* run, const Job* job,
                  std::vector<Wait>& waits) const;
  // Whether a queued job only waits for its turn, or for what people have decided.
  bool HeldBack(TimePoint now, const Job& job) const;
  WorkerStatus StatusOf(TimePoint now, const Worker& worker) const;
  void TellLists(TimePoint now, ClusterStatus& status) const;

  // Workers and devices that get nothing new (coordinator_fleet.cc).
  // Where it is drained, and does not know yet.
  void TellToLeave(Worker& worker);
  // What became of an attempt or a candidate on a device.
  void DeviceLost(TimePoint now, const Worker& worker, int32_t device, const std::string& why);
  void DeviceJudged(TimePoint now, const Worker& worker, int32_t device, const Outcome& outcome);
  void Cordoned(std::optional<CordonChanged> change);
  void CloseDevices(TimePoint now);
  // False: nothing of it is cordoned.
  bool CloseDevices(TimePoint now, Worker& worker);

  // A run's best candidates, judged again (coordinator_finalists.cc).
  // Whether all are through; asks the store who is next where nobody is under way.
  bool FinalsThrough(TimePoint now, TrainingRun& run);
  void AddFinalist(TimePoint now, TrainingRun& run, const BestRow& best);
  // These do nothing for other lists.
  void FinalistJudged(const Job& job, const Evaluation& evaluation);
  void FinalistGivenUp(Job& job);
  void FinalistEnded(TimePoint now, const Job& job);
  // Of any list: a confirmation that counts goes to the leaderboard.
  void TellLeaderboard(TimePoint now, const Job& job, const EvaluationResult& result);
  // What a list needs of a device of this worker; nothing: another worker has a better one for it.
  std::optional<DeviceWish> WishOf(TimePoint now, const Worker& worker, const Job& job,
                                   DeviceKind kind) const;

  // Ends of things.
  void FailAttempt(TimePoint now, Job& job, const std::string& why,
                   InfrastructureKind kind = InfrastructureKind::kWorkerLost);
  // Back to its queue, and nobody is to blame.
  void HandBack(TimePoint now, Job& job);
  void GiveUp(TimePoint now, Job& job, const std::string& why);
  // A list's candidate that brought nothing alone: its result says so, and the others go on.
  void Quarantine(TimePoint now, Job& job, uint32_t index, const std::string& why);
  void FinishJob(TimePoint now, Job& job);
  void TellCancelled(const Lease& lease);
  void CancelLease(const Job& job);
  // Its worker has room again.
  void EndLease(JobId job);
  void SettleRun(TimePoint now, TrainingRun& run);
  bool TrainedToTheEnd(TimePoint now, const TrainingRun& run) const;
  // Ends a run that is not done: what it has queued or leased is cancelled.
  void AbandonRun(TimePoint now, TrainingRun& run, RunState state, const std::string& problem);
  // A `chosen` that is not null selects the groups.
  void CancelEpisodes(TrainingRun& run, const std::string& why, bool (*chosen)(GroupId) = nullptr);
  // Ends one that has spent what it may, with what it has.
  void KeepToLimits(TimePoint now, TrainingRun& run);
  // Of a list of candidates.
  void CancelList(TimePoint now, Job& job, const std::string& why);
  void EndRun(TimePoint now, TrainingRun& run, RunState state, const std::string& problem);

  // What is kept no longer (coordinator_retention.cc).
  // Why it cannot be deleted; empty: it can.
  std::string WhyKept(const TrainingRun& run) const;
  void Delete(TrainingRun& run);
  void DeleteOldRuns(TimePoint now);
  void DeleteOldLists();
  std::optional<TimePoint> NextRunToDelete() const;

  // Dispatch (dispatch.cc).
  void Dispatch(TimePoint now);
  void Fill(TimePoint now, Credit credit);  // what workers have left of this class
  void Rank();                              // what has changed since the last time
  bool HasRoom(const Worker& worker, Credit credit) const;
  bool HasUrgentRoom(const Worker& worker, const Job& job) const;  // and the job may take it
  Vacancies::Look AssignOne(TimePoint now, Worker& worker, Credit credit);
  Shares::Answer AssignFromRun(TimePoint now, Worker& worker, TrainingRun& run);
  Shares::Answer AssignEvaluation(TimePoint now, Worker& worker, const JobQueue& queue,
                                  Credit credit);
  // False: its tenant's quota does not allow it.
  bool Spend(const std::string& tenant, int64_t evaluations);
  std::optional<DeviceKind> KindFor(const TrainingRun& run) const;
  // Of a list of candidates.
  static std::optional<DeviceKind> KindFor(const Needs& needs, const Worker& worker);
  bool FreshEnough(TimePoint now, const Worker& worker, const TrainingRun& run) const;
  bool MayTry(TimePoint now, const Worker& worker, const Job& job, DeviceKind kind) const;
  bool HoldsSuspect(const Worker& worker) const;
  // Null: none that this worker may try.
  Job* NextEpisode(TimePoint now, const Worker& worker, const TrainingRun& run, DeviceKind kind);
  void AdmitGroup(TimePoint now, TrainingRun& run, const GroupPlan& plan,
                  const DeviceFacts& device);
  void Grant(TimePoint now, Job& job, Worker& worker, const DeviceWish& wish, Credit credit);
  void SendGrant(TimePoint now, const GrantStored& grant);
  EpisodeJob BodyOf(const Job& job, const EpisodePlan& plan) const;
  static EvaluationJob BodyOf(const Job& job, const EvaluationPlan& plan);
  // It cannot write, or is late: people who only look are answered without waiting for it.
  bool StoreLags() const;
  // It cannot write, or has not for long: changes are refused. Behind a flood it lags, but moves.
  bool StoreStands() const;
  // Empty: new work may be admitted and granted.
  std::string WhyNoAdmission() const;
  // Results that came faster than the store can write: what comes now stays with its worker.
  bool TooMuchUnstored() const { return unstored_bytes_ >= settings_.max_unstored_bytes; }
  // The same, of a message that has come: it is counted.
  bool Defers();

  // Effects and durability. All three are large, so each is made where it stays.
  template <typename E>
  void Emit(E&& effect) {
    effects_.emplace_back(std::forward<E>(effect));
  }
  template <typename R>
  void Put(R&& record) {
    records_.emplace_back(std::forward<R>(record));
  }
  template <typename R>
  void PutResult(R&& record, size_t bytes) {
    Put(std::forward<R>(record));
    record_bytes_ += bytes;
    unstored_bytes_ += bytes;
  }
  // Once everything put so far is durable; at once when it is already.
  template <typename A>
  void Durably(A&& action) {
    after_.emplace_back(std::forward<A>(action));
  }
  void Perform(TimePoint now, AfterStored&& action);
  void Flush(TimePoint now);
  using Fields = std::vector<std::pair<std::string, std::string>>;
  void Say(std::string event, Fields fields) {
    Emit(LogLine{false, std::move(event), std::move(fields)});
  }
  void Warn(std::string event, Fields fields) {
    Emit(LogLine{true, std::move(event), std::move(fields)});
  }

  TrainingRun* FindRun(RunId id);
  // Something has changed that any run may have waited for.
  void TouchAll();
  // A run that is over may be deleted one day.
  void Ended(const TrainingRun& run);
  TimePoint EndOf(const TrainingRun& run) const;
  int64_t WallMs(TimePoint now) const;
  TimePoint SteadyTime(int64_t wall_ms) const;

  CoordinatorSettings settings_;
  uint64_t epoch_;
  LostHistory lost_;
  std::string cluster_;

  TaskShelf tasks_;
  JobTable jobs_;
  Shares shares_;
  LeaseTable leases_;
  WorkerTable workers_;
  Vacancies vacancies_;  // of workers_
  Cordons cordons_;
  DeviceModelPins pins_;
  Drains drains_;
  LearnerSession learner_;
  Submissions submissions_;
  SubmissionRoom room_;
  TaskPackCache task_packs_;
  Repeats repeats_;
  std::map<RunId, TrainingRun> runs_;
  std::map<RunId, TrainingRun*> live_;  // of runs_
  TimePoint look_at_runs_{};            // whether something is to be said again of those
  std::set<std::pair<TimePoint, RunId>> ended_runs_;  // by when; none that is being deleted
  std::set<RunId> ending_;                            // their end is not durable yet
  uint64_t last_run_ = 0;
  size_t sweep_queues_at_ = 0;
  std::set<WorkerId> cordoned_;  // workers that may have a cordon ...
  bool cordons_changed_ = true;  // ... but they are to be looked for anew

  StoreHealth store_;
  RedisHealth redis_;

  // Of this step.
  TimePoint now_{};
  Effects effects_;
  std::vector<Record> records_;
  size_t record_bytes_ = 0;  // of results in them
  std::vector<AfterStored> after_;
  std::map<JobId, size_t> last_ack_;  // of each list: its place in after_
  // Batches that are not durable yet, and what waits for each.
  uint64_t last_batch_ = 0;
  struct Waiting {
    uint64_t batch = 0;
    TimePoint since{};
    size_t bytes = 0;
    std::vector<AfterStored> actions;
  };
  std::deque<Waiting> waiting_;
  TimePoint stored_at_{};      // of the last one that became durable
  size_t unstored_bytes_ = 0;  // of results in all of these, and in this step's
  uint64_t results_deferred_ = 0;
  uint64_t looks_ = 0;

  // So that a step costs no more where there are many workers: a time before which none can be
  // silent for too long.
  std::optional<TimePoint> silence_due_;
};

}  // namespace warpsmith
