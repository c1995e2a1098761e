# The `warpsmith` command and the coordinator: one request, one reply.
@0xa5d56a8fadef3264;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".DeviceFacts;
using import "device.capnp".DeviceKind;
using import "device.capnp".GpuState;
using import "device.capnp".MissingPart;
using import "outcome.capnp".Depth;
using import "outcome.capnp".Evaluation;
using import "outcome.capnp".InfrastructureKind;
using import "outcome.capnp".TaskQuery;
using import "task.capnp".Task;
using import "trajectory.capnp".Generation;
using import "trajectory.capnp".AskSteps;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".SetAsideItems;
using import "trajectory.capnp".Spending;
using import "trajectory.capnp".StepsPage;
using import "trajectory.capnp".ToolCall;
using import "run.capnp".Claim;
using import "run.capnp".EvaluationJob;
using import "run.capnp".PolicySetting;
using import "run.capnp".PolicySpec;
using import "run.capnp".Priority;
using import "run.capnp".RunSpec;
using import "run.capnp".RunState;
using import "run.capnp".TaskPack;
using import "learner.capnp".DiscardCount;
using import "learner.capnp".RecentStep;
using import "learner.capnp".RunAlarm;
using import "learner.capnp".RunThroughput;
using import "learner.capnp".StepReport;
using import "learner.capnp".StepsWithoutGradient;
using import "learner.capnp".SupervisedProgress;
using import "operations.capnp".SafeguardWarning;
using import "operations.capnp".SetQuota;
using import "operations.capnp".TenantStatus;
using import "samples.capnp".GetTrainingSamples;
using import "samples.capnp".TrainingSamples;
using import "scores.capnp".ScoreRow;
using import "scores.capnp".ScoreSummary;
using import "scores.capnp".ValidationRound;
using import "scores.capnp".ValidationSamples;
using import "scores.capnp".ValidationStatus;
using import "transfer.capnp".TransferReply;
using import "transfer.capnp".TransferRequest;
$Cxx.namespace("warpsmith::wire");

struct SubmitRun {
  key @0 :Text;  # chosen by the client, unique for the submission
  spec @1 :RunSpec;
  lint @2 :Text;  # names the lint that all of its packed tasks have passed; empty: none
  unusableTasks @3 :List(SetAsideItems);  # The submitter has found these, and names all of them.
}

struct FindTaskPacks {
  # Asks which packs must be uploaded before a run is submitted. Answered by TaskPacksFound.
  digests @0 :List(Text);
  lint @1 :Text;  # as in SubmitRun
}

struct PutTaskPacks {
  # Uploads packs. Answered by an empty TaskPacksFound.
  packs @0 :List(TaskPack);
}

struct TaskPacksFound {
  missing @0 :List(Text);  # digests
  linted @1 :Bool;  # Every pack belonged to a run that was submitted with this lint.
}

struct SubmitEvaluation {
  key @0 :Text;
  job @1 :EvaluationJob;
  device @2 :Text $Record.init("\"auto\"");
  deadline @3 :Int64 $Record.type("Duration");
  # From its acceptance on; what has no result by then is given up. 0: none.
}

struct CancelEvaluation {
  # Ends a list of candidates; what it has brought stays. Answered by JobStatus.
  job @0 :UInt64 $Record.type("JobId");
}

struct CancelRun {
  run @0 :UInt64 $Record.type("RunId");
}

struct CancelSuite {
  # Ends all lists of candidates for its tasks, and all runs that have it. Answered by SuiteCancelled.
  suite @0 :Text;  # its name
}

struct SuiteCancelled {
  # What was under way until now.
  runs @0 :UInt64;
  lists @1 :UInt64;
}

struct DeleteRun {
  # One that has ended, with all that came of it, for good. Answered by its last RunStatus.
  run @0 :UInt64 $Record.type("RunId");
}

struct RestartRun {
  # Trains a run from its start, whose checkpoints its learner does not have.
  run @0 :UInt64 $Record.type("RunId");
}

struct GetCluster {}

struct GetRun {
  run @0 :UInt64 $Record.type("RunId");
}

struct GetJob {
  job @0 :UInt64 $Record.type("JobId");
  onceEnded @1 :Bool;  # results only once there will be no more: a look that costs nothing
  withList @2 :Bool;  # the list too: all that is needed to submit it again
}

struct DrainWorker {
  # It gets nothing more, ends or hands back what it holds, and leaves. Answered by WorkerStatus.
  worker @0 :Text;  # its place or name, or how only one of them begins
  grace @1 :Int64 $Record.type("Duration");  # 0: the worker's own setting
}

struct CordonWorker {
  # A worker, or one device of it, gets nothing more until this is lifted. Answered by WorkerStatus.
  worker @0 :Text;  # as of DrainWorker
  device @1 :Int32 = -1;  # its index there; -1: the whole worker
  lift @2 :Bool;  # also what the coordinator itself has cordoned
  why @3 :Text;  # for people
}

struct GetBest {
  # The tasks of a run with baselines, best candidates and outcome counts.
  run @0 :UInt64 $Record.type("RunId");
  after @1 :Text $Record.type("TaskId");  # Only tasks whose ids sort after this one are returned.
  count @2 :UInt32;  # the most rows; 0: all.
  task @3 :Text $Record.type("TaskId");  # If it is set, only this task's row is returned.
  ifConfirmed @4 :Bool;  # The table is empty if the run has not begun to confirm its kernels.
}

struct GetHistory {
  # All that a report draws: points of evaluations in order, and step reports.
  run @0 :UInt64 $Record.type("RunId");
  first @1 :UInt64;  # of the evaluations, from 0 on; step reports come with the first ones
  count @2 :UInt64;  # of them; 0: all
}

struct GetEvaluation {
  # One evaluation of a run, with all that is needed to run it again.
  run @0 :UInt64 $Record.type("RunId");
  number @1 :UInt64;  # as accepted, from 1 on
}

struct GetRunEvaluations {
  # Asks for a page of a run's evaluations with their candidates. Answered by RunEvaluations.
  run @0 :UInt64 $Record.type("RunId");
  first @1 :UInt64;  # the number of evaluations to skip
  count @2 :UInt32;  # the most evaluations to read; 0: as many as fit into a page
}

struct GetLeaderboard {
  # The fastest kernels that stood a confirmation, whoever submitted them.
  task @0 :Text;
  # Its id, or what stands there after the "/". Empty: all tasks, without texts, logs and single blocks.
}

struct ListJobs {
  # Asks for the evaluation jobs that clients submitted and that have ended. Answered by JobList.
  before @0 :UInt64 $Record.type("JobId");  # Only lower job numbers are listed. 0: all
  score @1 :Text;  # Only the jobs of the score with this name are listed. Empty: all
  tenant @2 :Text;  # Only this tenant's jobs are listed. Empty: all that the client may see
  skipQueries @3 :Bool;  # The gateway's queries about tasks, which judge no kernel, are left out.
}

struct PutScore {
  # Publishes a score, and replaces one of the same name. Answered by an empty ScoreList.
  score @0 :ScoreSummary;
}

struct ListScores {}

struct GetRunScores {
  # Scores all episodes of a run so far. Answered by ScoreRow.
  run @0 :UInt64 $Record.type("RunId");
}

struct GetValidationSamples {
  # Asks for a page of a complete validation round's samples. Answered by ValidationSamples.
  run @0 :UInt64 $Record.type("RunId");
  round @1 :UInt32;  # the round's number
  task @2 :Text $Record.type("TaskId");
  # If set, the reply has only this task's samples, and includes their kernels and the task.
  first @3 :UInt64;  # the number of samples to skip
  count @4 :UInt32;  # the most samples to return; 0: as many as fit into a page
}

struct CheckUnseenTasks {
  # Asks whether a run's weights were trained on its validation tasks, or, without validation, on any of
  # its tasks. Answered by a RunStatus that has only a `problem`, and the state `failed` if they were.
  run @0 :UInt64 $Record.type("RunId");
}

struct PauseRun {
  # The run gets no new jobs, and running ones end normally. A submitter cannot lift an operator's pause.
  run @0 :UInt64 $Record.type("RunId");
  paused @1 :Bool $Record.init("true");  # false: it goes on
}

struct SetPriority {
  # A submitter may only lower the priority.
  run @0 :UInt64 $Record.type("RunId");
  priority @1 :Priority;
}

struct AskLearner {
  # The coordinator relays the request to the learner. Answered by LearnerAnswered.
  request @0 :TransferRequest;
}

struct LearnerAnswered {
  reply @0 :TransferReply;
}

struct ClientRequest {
  union {
    submitRun @0 :SubmitRun;
    submitEvaluation @1 :SubmitEvaluation;
    cancelRun @2 :CancelRun;
    getCluster @3 :GetCluster;
    getRun @4 :GetRun;
    getJob @5 :GetJob;
    getBest @6 :GetBest;
    getHistory @7 :GetHistory;
    getEvaluation @8 :GetEvaluation;
    pauseRun @9 :PauseRun;
    setPriority @10 :SetPriority;
    setQuota @11 :SetQuota;
    deleteRun @12 :DeleteRun;
    cancelEvaluation @13 :CancelEvaluation;
    drainWorker @14 :DrainWorker;
    cordonWorker @15 :CordonWorker;
    restartRun @16 :RestartRun;
    getLeaderboard @17 :GetLeaderboard;
    askSteps @18 :AskSteps;
    cancelSuite @19 :CancelSuite;
    findTaskPacks @20 :FindTaskPacks;
    putTaskPacks @21 :PutTaskPacks;
    listJobs @22 :ListJobs;
    putScore @23 :PutScore;
    listScores @24 :ListScores;
    getRunScores @25 :GetRunScores;
    getValidationSamples @26 :GetValidationSamples;
    askLearner @27 :AskLearner;
    getTrainingSamples @28 :GetTrainingSamples;
    getRunEvaluations @29 :GetRunEvaluations;
    checkUnseenTasks @30 :CheckUnseenTasks;
  }
}

struct RunAccepted {
  run @0 :UInt64 $Record.type("RunId");
}

struct JobAccepted {
  job @0 :UInt64 $Record.type("JobId");
}

enum WaitReason {
  # In the order in which they are looked for: the first is the one to see to first.
  store @0;  # it cannot write, or is behind
  paused @1;
  quota @2;  # its tenant may begin no more evaluations
  cap @3;  # its tenant holds as many jobs as it may
  worker @4;  # none runs its policy
  learner @5;  # away
  redis @6;  # away
  device @7;  # no worker has one that will do
  refused @8;  # workers do not take its weights or tasks
  silent @9;  # workers that could take it are not heard, or leave
  staleness @10;  # the learner is behind
  weights @11;  # workers have not loaded the newest yet
  backOff @12;  # after a failure
  busy @13;  # workers that could take it hold all they want
  lastBatch @14;  # its learner trains on it
  finals @15;  # its best kernels are judged again
  weightsHeld @16;  # a model's server has failed to take new weights
  previousStage @17;  # of its recipe has not completed
  modelLoading @18;  # Its learner is present, and loads the model.
  stalled @19;  # Its episodes have long had no reply and no verdict.
  sickReplica @20;  # The other replicas of its model do that one's work.
  serversInUse @21;  # Full training needs the model's servers alone, and it is another run's turn.
}

struct Wait {
  # Why something is not worked on, or does not end, and what would change that.
  reason @0 :WaitReason;
  why @1 :Text;
  remedy @2 :Text;  # empty: time
}

struct RunStatus {
  run @0 :UInt64 $Record.type("RunId");
  name @1 :Text;
  policy @2 :Text;
  state @3 :RunState;
  device @4 :Text;  # "auto" until the first job is granted
  budgetEvaluations @5 :Int64;
  admittedEvaluations @6 :Int64;
  finishedEvaluations @7 :Int64;
  correctEvaluations @8 :Int64;
  infrastructureEvaluations @9 :Int64;  # masked
  trajectoriesAccepted @10 :Int64;
  trajectoriesConsumed @11 :Int64;  # trained, stale or dropped
  trajectoriesTrained @12 :Int64;
  trajectoriesStale @13 :Int64;
  jobsQueued @14 :Int64;
  jobsLeased @15 :Int64;
  version @16 :PolicyVersion;
  bestSpeedup @17 :Float64;
  bestTask @18 :Text $Record.type("TaskId");
  startedAtMs @19 :Int64;
  endedAtMs @20 :Int64;  # 0: not yet
  problem @21 :Text;  # why it waits or failed; empty: nothing to say
  claim @22 :Claim;
  paused @23 :Bool;
  waits @24 :List(Wait);  # all reasons; none: it is worked on, or has ended
  spent @25 :Spending;
  limits @26 :Spending;
  cutOffReplies @27 :Int64;  # A language model's replies that reached their token limit.
  validation @28 :ValidationStatus $Record.optional;  # null if the run has no validation
  conversationsTrained @29 :List(Int64) $Record.optional;
  # It counts toward the budget of a run that trains on chat demonstrations. Other runs have null.
  supervised @30 :SupervisedProgress $Record.optional;  # null before a supervised run's first step
  owner @31 :Text;  # The token or key with this name submitted the run. It is empty without either.
  discards @32 :List(DiscardCount);  # The learner did not train on these episodes.
  stepsWithoutGradient @33 :StepsWithoutGradient;
  throughput @34 :RunThroughput $Record.optional;  # as of the last reported step; null before the first
  bestIsConfirmed @35 :Bool;
  # If it is set, `bestSpeedup` was measured again after the run. Otherwise it is the best of many
  # screenings, which is too high.
  shortenedPrompts @36 :Int64;  # These prompts lost parts to fit the model's context.
  skippedSamples @37 :Int64;  # The learner left out these replies, which exceeded the context or its memory.
  pausedByOperator @38 :Bool;  # Only an operator can resume the run.
  bestScreenedSpeedup @39 :Float64;  # Unlike `bestSpeedup`, no confirmation replaces it.
  bestScreenedTask @40 :Text $Record.type("TaskId");
  judgedEvaluations @41 :Int64;  # These finished evaluations were no infrastructure failures.
  cheats @42 :Int64;  # The evaluator caught a cheat in so many turns of training episodes.
  recentSteps @43 :List(RecentStep);  # The newest comes last.
  alarms @44 :List(RunAlarm);  # the newest of each kind, active or ended
  budgetSteps @45 :Int64;  # as in RunSpec
  setAside @46 :List(SetAsideItems);  # It has one entry per reason, and includes validation rounds.
  policySettings @47 :List(PolicySetting) $Record.map;  # as in RunSpec
}

struct CordonStatus {
  device @0 :Int32 = -1;  # index at its worker; -1: the whole worker
  why @1 :Text;
  sinceMs @2 :Int64;  # wall clock
  byHand @3 :Bool;  # it holds until somebody lifts it; else until the device has proved healthy
}

struct LaneStatus {
  jobsLeased @0 :Int64;
  gpu @1 :GpuState $Record.optional;  # null: its device is no GPU, or its worker does not say
}

struct WorkerStatus {
  id @0 :Text;
  name @1 :Text;
  state @2 :Text;  # alive, torpid, leaving
  devices @3 :List(DeviceFacts);
  jobsLeased @4 :Int64;
  results @5 :Int64;
  silentS @6 :Float64;
  place @7 :Text;  # host and folder: what commands call it
  failures @8 :Int64;  # attempts that it, or a device of it, lost
  cordons @9 :List(CordonStatus);
  refused @10 :Int64;  # results that it sent and that cannot be, or were not its to send
  lanes @11 :List(LaneStatus);  # one for each of `devices`; none: not said
  lacks @12 :List(MissingPart);
  node @13 :Text;  # The worker runs on this machine.
  version @14 :Text;  # This is the release and revision of its programs.
}

struct ListStatus {
  # A list of candidates that has not ended.
  job @0 :UInt64 $Record.type("JobId");
  task @1 :Text $Record.type("TaskId");
  state @2 :Text;  # as of JobStatus
  candidates @3 :Int64;
  judged @4 :Int64;
  problem @5 :Text;  # why it waits; empty: nothing to say
  tenant @6 :Text;
  query @7 :TaskQuery;  # as in EvaluationJob
}

struct ClusterStatus {
  epoch @0 :UInt64;
  runs @1 :List(RunStatus);
  workers @2 :List(WorkerStatus);
  learnerAlive @3 :Bool;
  redisAlive @4 :Bool;
  jobsSubmitted @5 :Int64;
  jobsQueued @6 :Int64;
  jobsLeased @7 :Int64;
  jobsFinished @8 :Int64;
  jobsCancelled @9 :Int64;
  conservationError @10 :Int64;  # must be 0
  problem @11 :Text;
  tenants @12 :List(TenantStatus);
  lists @13 :List(ListStatus);  # the oldest
  listsLeftOut @14 :Int64;  # how many more there are
  redisProblem @15 :Text;  # It says why Redis takes no trajectories, and is otherwise empty.
  redisFull @16 :Bool;  # Redis answers, but its memory or its disk is full.
  lostWorkers @17 :List(WorkerStatus);
  # These workers stopped answering within the last day, and have not come back. Their state is `dead`.
  warnings @18 :List(SafeguardWarning);
}

struct FailedAttempt {
  # An attempt at a job that ended without all that it was to bring.
  attempt @0 :UInt32;
  worker @1 :Text;  # its place
  device @2 :Text;  # its name and index there
  kind @3 :InfrastructureKind $Record.init("InfrastructureKind::kWorkerLost");
  why @4 :Text;
  endedAtMs @5 :Int64;  # wall clock
  candidate @6 :Int32 = -1;  # of a list: the only one that it judged; -1: several
}

struct JobStatus {
  job @0 :UInt64 $Record.type("JobId");
  state @1 :Text;  # queued, leased, finished, cancelled
  results @2 :List(List(Evaluation));  # one a candidate
  problem @3 :Text;
  waits @4 :List(Wait);  # while it is queued
  worker @5 :Text;  # leased: the name of who works on it
  failed @6 :List(FailedAttempt);  # the newest ones, in their order
  device @7 :Text;  # that was asked for
  list @8 :EvaluationJob $Record.optional;  # where GetJob asks for it
}

struct OutcomeCount {
  outcome @0 :Text;  # word of outcome.h
  count @1 :Int64;
}

struct JobSummary {
  # An evaluation job that has ended.
  job @0 :UInt64 $Record.type("JobId");
  task @1 :Text $Record.type("TaskId");
  state @2 :Text;  # It is finished, cancelled or damaged.
  depth @3 :Depth;
  candidates @4 :Int64;
  outcomes @5 :List(OutcomeCount);  # They omit candidates without a result.
  bestSpeedup @6 :Float64;  # 0: no candidate was correct and timed
  device @7 :Text;
  problem @8 :Text;
  score @9 :Text;  # It names the score that the job belongs to, if any.
  tenant @10 :Text;  # It is empty if the job is damaged.
  query @11 :TaskQuery;  # This member and the next are as in EvaluationJob.
  compileOnly @12 :Bool;
}

struct JobList {
  jobs @0 :List(JobSummary);  # The newest comes first.
  more @1 :Bool;  # Older jobs follow the last one.
}

struct ScoreList {
  scores @0 :List(ScoreSummary);  # The newest comes first.
}

struct Improvement {
  # A kernel that was faster than all earlier ones of its task when it was screened.
  evaluations @0 :UInt64;  # The task had had this many, including this one.
  speedup @1 :Float64;  # as screened
  confirmedSpeedup @2 :Float64;  # This and the next are 0 until a confirmation has succeeded.
  confirmedUs @3 :Float64;  # the geometric mean over the timed cases
  unconfirmed @4 :Text;  # It holds the kernel's source until its confirmation has ended.
}

struct BestRow {
  task @0 :Text $Record.type("TaskId");
  outcomes @1 :List(OutcomeCount);
  candidate @2 :Text;  # text of the best correct candidate; empty: none
  evaluation @3 :Evaluation;  # its record
  number @4 :UInt64;  # of that in the run (GetEvaluation); 0: not said
  confirmation @5 :Evaluation $Record.optional;
  # The same candidate judged again from scratch: the figure that counts. Null: not done yet.
  starter @6 :Text;  # the task's, to compare candidates with; empty: it has none, or not said
  improvements @7 :List(Improvement);
  # The steps to the best candidate, in order. Only a run that continues from its archive has them,
  # once that candidate is confirmed.
}

struct BestTable {
  run @0 :UInt64 $Record.type("RunId");
  rows @1 :List(BestRow);
  more @2 :Bool;  # Further rows follow the last one.
}

struct RankedKernel {
  # A kernel on a board. Who wrote it is told as its submission said.
  rank @0 :UInt32;  # from 1 on; kernels whose intervals overlap share one
  record @1 :Bool;  # when it came, it was faster than all before it
  speedup @2 :Float64;  # over eager PyTorch, of all timed cases
  speedupLow @3 :Float64;
  speedupHigh @4 :Float64;
  tenant @5 :Text;
  run @6 :UInt64 $Record.type("RunId");  # 0: it was submitted by itself
  runName @7 :Text;
  policy @8 :PolicySpec;
  confirmedAtMs @9 :Int64;  # wall clock
  candidate @10 :Text;
  evaluation @11 :Evaluation;  # the confirmation
}

struct Board $Record.message(24) {
  # Kernels that can be compared: of one definition of a task, on one model of device, by one toolkit.
  task @0 :Task;
  kind @1 :DeviceKind;
  device @2 :Text;  # its name
  toolkit @3 :Text;
  kernels @4 :List(RankedKernel);  # the fastest first
}

struct Leaderboard {
  boards @0 :List(Board);  # the one that changed last first
  leftOut @1 :Int64;  # how many more there are
}

struct EvaluationPoint {
  # One evaluation of a run, in the order results were accepted.
  task @0 :Text $Record.type("TaskId");
  outcome @1 :Text;  # word
  speedup @2 :Float64;
  reward @3 :Float64;
  step @4 :UInt64;  # of the policy version that wrote it
  turn @5 :Int32;
  rewardVersion @6 :UInt32 = 1;  # of the formula that gave the reward
  group @7 :UInt64 $Record.type("GroupId");  # that its episode belongs to
  episode @8 :UInt32;
  speedupCompile @9 :Float64;  # over the baseline `compile`; 0 if not timed, or stored by release 0.4
  compileTimeout @10 :Bool;  # The outcome is a `timeout` of the compiler.
}

struct History {
  status @0 :RunStatus;
  evaluations @1 :List(EvaluationPoint);
  steps @2 :List(StepReport);
  first @3 :UInt64;  # which evaluation stands first; 0.1 begins with 0 whatever was asked
  spec @4 :RunSpec $Record.optional;  # with the first evaluations; without tasks and demonstrations
  validations @5 :List(ValidationRound);  # the complete rounds, with the first evaluations
}

struct JudgedCandidate {
  # An evaluation with what was judged: enough to run it again.
  evaluation @0 :Evaluation;
  candidate @1 :Text;
  task @2 :Task;
  calls @3 :List(ToolCall);  # that its policy made for it, since the candidate before
  generation @4 :Generation $Record.optional;  # that wrote it, with all of its prompt's ids
  callReasoning @5 :List(Text);  # For each of `calls`, it has the reasoning of the reply that made the call.
}

struct NumberedEvaluation {
  # One evaluation of a run. Its task is in the page's `tasks`.
  number @0 :UInt64;  # as in GetEvaluation
  point @1 :EvaluationPoint;
  evaluation @2 :Evaluation;  # This and the remaining members are as in JudgedCandidate.
  candidate @3 :Text;
  calls @4 :List(ToolCall);
  generation @5 :Generation $Record.optional;
  callReasoning @6 :List(Text);
  reasoning @7 :Text;  # This and the next are the two parts of the generation's text, without the tags.
  answer @8 :Text;
}

struct RunEvaluations {
  evaluations @0 :List(NumberedEvaluation);  # in the order of their numbers
  tasks @1 :List(Task);  # It holds each task of the evaluations once, in the order of the ids.
  deleted @2 :UInt32;  # The page omits this many evaluations, because retention deleted their steps.
  next @3 :UInt64;  # the `first` of the next page
  more @4 :Bool;  # Further evaluations follow the last one.
}

struct RequestFailed {
  code @0 :Text;  # of common/base/result.h
  why @1 :Text;
}

struct ClientReply {
  union {
    runAccepted @0 :RunAccepted;
    jobAccepted @1 :JobAccepted;
    runStatus @2 :RunStatus;
    clusterStatus @3 :ClusterStatus;
    jobStatus @4 :JobStatus;
    bestTable @5 :BestTable;
    history @6 :History;
    requestFailed @7 :RequestFailed;
    judgedCandidate @8 :JudgedCandidate;
    tenantStatus @9 :TenantStatus;
    workerStatus @10 :WorkerStatus;
    leaderboard @11 :Leaderboard;
    stepsPage @12 :StepsPage;
    suiteCancelled @13 :SuiteCancelled;
    taskPacksFound @14 :TaskPacksFound;
    jobList @15 :JobList;
    scoreList @16 :ScoreList;
    scoreRow @17 :ScoreRow;
    validationSamples @18 :ValidationSamples;
    learnerAnswered @19 :LearnerAnswered;
    trainingSamples @20 :TrainingSamples;
    runEvaluations @21 :RunEvaluations;
  }
}
