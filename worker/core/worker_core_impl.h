// Inside worker_core: the parts of the worker's decisions share this state, one file a concern.
//
//   worker_core.cc         a step from end to end: what is due after every event, draining
//   worker_core_link.cc    registration, heartbeats, fencing (coordinator_link.h)
//   worker_core_jobs.cc    grants, progress, failures, results and their acknowledgements
//   worker_core_lanes.cc   evaluations: whose turn it is, what came back (lane_board.h)
//   worker_core_policy.cc  episodes, the policy's moves and weights (episode.h, policy_desk.h,
//                          worker_weights.h)
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "worker/core/agenda.h"
#include "worker/core/coordinator_link.h"
#include "worker/core/earlier_coordinator.h"
#include "worker/core/lane_board.h"
#include "worker/core/policy_desk.h"
#include "worker/core/worker_core.h"
#include "worker/core/worker_job.h"
#include "worker/core/worker_spool.h"
#include "worker/core/worker_weights.h"

namespace warpsmith {

struct WorkerCore::Impl {
  explicit Impl(WorkerCoreOptions o)
      : options(std::move(o)),
        link(options.register_retry),
        earlier(options.devices),
        spool(options.resend_after, options.resend_burst),
        weights(options.weights_retry, options.runs_remembered) {}

  // ---- state

  WorkerCoreOptions options;
  TimePoint now{};
  WorkerEffects effects;

  CoordinatorLink link;
  EarlierCoordinator earlier;
  std::set<JobId> offered;  // named in the last RegisterWorker
  std::map<JobId, WorkerJob> jobs;
  Agenda agenda;              // whoever changes a job, or what it waits for, touches it here
  std::set<JobId> under_way;  // not finished when the last step ended, or granted since
  // These are the most recently erased episodes, whose grants may still arrive as duplicates.
  std::deque<std::pair<JobId, Fence>> erased_episodes;
  std::set<JobId> for_policy;  // episodes that may wait for it; PollPolicy clears out the others
  std::map<uint64_t, TaskPtr> tasks;          // by the coordinator's numbers
  std::map<uint64_t, TimePoint> tasks_asked;  // not here yet: when to ask again
  uint64_t policy_life = 0;
  std::set<uint64_t> tasks_of_policy;  // that it has been given, by our numbers
  LaneBoard lanes;
  PolicyDesk desk;
  uint64_t last_id = 0;  // of an evaluation or a question to the policy
  ResultSpool spool;
  WeightsBook weights;

  int64_t wall_clock_ms = 0;  // of the last answer of a lane or the policy, for records
  size_t unsettled = 0;       // steps and episodes' ends that are not acknowledged, as last counted

  std::vector<GpuState> gpus;  // as last read
  int sick_in_a_row = 0;
  std::optional<TimePoint> drain_deadline;
  std::optional<Exit> exit_after_drain;
  bool ended = false;

  // ---- small verbs

  void Send(WorkerMessage&& message);
  void Ask(ToPolicy question) { effects.push_back(AskPolicy{std::move(question), policy_life}); }
  void Say(std::string event, std::vector<std::pair<std::string, std::string>> fields);
  void SayJob(const char* event, const WorkerJob& job, const std::string& why = {});
  void SayWeights(const char* event, RunId run, PolicyVersion version, const std::string& why = {});
  WorkerJob* Find(JobId id);  // and touches it
  void TouchAll();
  void Erase(JobId id);
  bool HoldsUnfinished() const;
  void End(int status, std::string why);

  // ---- a step: worker_core.cc

  void On(const Started&) { BeginRegistering(); }
  void On(const TimePassed&) {}
  void On(Heard&& event);
  void On(const DrainRequested& event) { BeginDrain(event.grace); }
  void On(GpusRead event) { gpus = std::move(event.gpus); }
  void On(GpusLost event);
  void On(const LockableGpus& event);
  void BeginDrain(Duration grace);
  // Nothing more is begun. (Release 0.1 takes no part of a job: there, all goes on until the end.)
  bool Draining() const { return drain_deadline && !earlier.is_earlier(); }
  // Nothing of it is under way, and the coordinator has all that it brought.
  bool Rests(const WorkerJob& job) const;
  void PollDrain();
  void Poll();
  // The step is done with the job: when it has to be looked at again.
  void Rest(const WorkerJob& job);
  std::optional<TimePoint> NextDeadline() const;

  // ---- the link: worker_core_link.cc

  void On(const WelcomeWorker& welcome);
  void On(const Refused& refused);
  void On(const Unknown&);
  void On(const Unrecognized& message);
  void On(const HeartbeatReply& reply);
  void Register();
  void BeginRegistering();
  void PollLink();

  // ---- jobs and results: worker_core_jobs.cc

  void On(AssignJob&& assign);
  void On(const CancelJob& cancel);
  void On(const Leave& leave);
  void On(TaskGiven given);
  void On(const AckSteps& ack);
  void On(const AckEvaluation& ack);
  void On(const AckTrajectory&) {}  // release 0.1: EarlierCoordinator takes it
  // A task that a job needs, from now on by this number.
  TaskPtr Hold(uint64_t number, Task task);
  // Gives a job its work. A result that still waits here need not be made again: it goes out once
  // more.
  void Begin(WorkerJob& job, EvaluationJob list);
  // Stops working on it. An episode's steps go with it, a list's results stay in the spool.
  void Drop(JobId id, const std::string& why);
  void FailJob(JobId id, InfrastructureKind kind, const std::string& detail,
               bool policy_refuses = false);
  // The worker stops: others go on with it.
  void HandBack(JobId id);
  void GiveAway(JobId id, JobFailed message);
  // Forgets a job of which everything is acknowledged.
  void Retire(JobId id);
  void Moved(WorkerJob& job) { job.moved = true; }
  Duration RenewInterval() const;
  // Whether something of the job is with its lane or with the policy, or next in line there, and
  // the supervisor's limits for an answer have not passed.
  bool Stands(const WorkerJob& job) const;
  // Jobs whose weights this worker's policy will not take: another worker's may.
  void FailHopeless();
  void PollJobs();
  void PollTasks();
  bool SpoolFull() const { return spool.size() + unsettled >= options.spool_limit; }
  void FlushResults();
  void FlushSteps(WorkerJob& job);

  // ---- evaluations: worker_core_lanes.cc

  void On(Evaluated&& event);
  void On(const BaselinePrepared& event);
  void EpisodeEvaluated(WorkerJob& job, EpisodeWork& work, Evaluated&& event);
  void CandidateEvaluated(WorkerJob& job, size_t index, Evaluated&& event);
  // The job is lost to its device. A worker that loses job after job must not go on drawing them.
  void DeviceGone(WorkerJob& job, const std::string& cause);
  void Start(WorkerJob& job, size_t index);
  void PollLanes();

  // ---- episodes, the policy and its weights: worker_core_policy.cc

  void On(PolicyReplied event);
  void On(const PolicyLost& event);
  void On(const WeightsAnnouncement& announcement);
  void On(const WeightsComing&);
  void On(const WeightsPulled& event);
  void On(const WeightsPullFailed& event);
  void On(StepsPage page);
  void On(ArchiveGiven given);
  // Sends a request that the store answers, unless it is too early or too many are unanswered.
  void AskStore(EpisodeWork& work, WorkerMessage request);
  void Replied(Move move);
  void Replied(const WeightsLoaded& reply);
  void Replied(const Unrecognized&) {}  // the shell lets none through
  // New steps of an episode: to the coordinator, and to the policy unless it made them.
  void Add(WorkerJob& job, EpisodeWork& work, Steps steps);
  void Tell(WorkerJob& job, EpisodeWork& work, Steps steps);
  void Close(WorkerJob& job);
  void Refuse(const LoadWeights& load);
  void SendRefused(RunId run);
  void PollLoad();
  // Whether the policy knows all of the episode; what it lacks is on its way.
  bool CatchUp(WorkerJob& job, EpisodeWork& work);
  void PollPolicy();
};

}  // namespace warpsmith
