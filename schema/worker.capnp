# A worker (DEALER) and the coordinator (ROUTER). See README.md for who sends what when.
@0xd61e25729d1041af;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".DeviceFacts;
using import "device.capnp".DeviceKind;
using import "device.capnp".GpuState;
using import "device.capnp".MissingPart;
using import "outcome.capnp".Evaluation;
using import "outcome.capnp".InfrastructureKind;
using import "trajectory.capnp".ArchivedKernel;
using import "trajectory.capnp".AskSteps;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".Spending;
using import "trajectory.capnp".Step;
using import "trajectory.capnp".StepsPage;
using import "trajectory.capnp".Trajectory;
using import "trajectory.capnp".TrajectoryId;
using import "task.capnp".Task;
using import "run.capnp".Fence;
using import "run.capnp".JobBody;
$Cxx.namespace("warpsmith::wire");

const protocolVersion :UInt32 = 4;
# All processes of a cluster must have the same one. Raise it with each release that changes a
# message, and name that release in common/model/messages/protocol.cc.

struct HeldLease {
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  deviceIndex @2 :Int32;  # the lane, as registered
}

struct RegisterWorker {
  # First message of an incarnation, and again whenever the coordinator answers Unknown.
  protocolVersion @0 :UInt32 $Record.init("kProtocolVersion");
  newestProtocol @6 :UInt32 $Record.retired;
  name @1 :Text;  # host name and pid, for people
  devices @2 :List(DeviceFacts);  # the worker's lanes
  policies @3 :List(Text);  # kinds that it can run: "random", "grammar"
  capacity @4 :UInt32 $Record.retired;
  held @5 :List(HeldLease);  # still being worked on
  credits @7 :UInt32 $Record.init("1");  # jobs that it wants to hold at once
  place @8 :Text;
  # Its host and folder, "gpu-7/worker-0": the same in each of its lives, so that a cordon holds on.
  # If it is empty, the name takes its place.
  lacks @9 :List(MissingPart);
  node @10 :Text;  # It names the machine. If it is empty, the host in `place` does.
  samplingCredits @11 :UInt32;
  # The worker holds so many episodes of trained language models beside its `credits`, as far as
  # their servers have room. It is 0 if the operator has set the worker's capacity.
}

struct DeviceTime {
  kind @0 :DeviceKind;
  seconds @1 :Float64;
}

struct Heartbeat {
  # Says "I am here"; renews no lease.
  gpus @0 :List(GpuState);  # of a worker, as it saw them last; for people, never for a decision
  objectStoreError @1 :Text;  # A learner's transfers to object storage are failing with this error.
  deviceTime @2 :List(DeviceTime);
  # The evaluations and tool calls that a worker finished since its last heartbeat held its devices so long.
}

struct Progress {
  # Renews the lease of a job on which something really moved, or of which something stands within
  # the limits that the worker's supervisor has for it, which are longer than a lease.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  evaluations @2 :UInt64;  # finished so far in this attempt
  extraTime @3 :Int64 $Record.type("Duration");
  # The episode's deadlines are this much later, because its replies may take longer than they allow
  # for (common/model/episodes/reply_time.h).
  awaitsPreparation @4 :Bool;
  # The episode's evaluations cannot start yet, because its task is being prepared or its baselines built.
}

struct StepsDone {
  # Steps of an episode, as they end. Repeated until acknowledged.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  first @2 :UInt32;  # place of the first one in the episode
  steps @3 :List(Step);
  ended @4 :Bool;  # the episode ends after them
  finishedAtMs @5 :Int64;  # then: wall clock, for people
}

struct AskTask {
  # For the task that AssignJob named by its number; once, and again until it comes.
  number @0 :UInt64;
}

struct AskArchive {
  # Requests the kernels that an episode starts from. It is retransmitted until ArchiveGiven arrives.
  job @0 :UInt64 $Record.type("JobId");
}

struct TrajectoryResult $Record.retired {
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  trajectory @2 :Trajectory;
}

struct EvaluationResult {
  # One candidate of an evaluation job was judged. Repeated until acknowledged.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  index @2 :UInt32;  # of the candidate in the job
  evaluation @3 :Evaluation;
}

struct JobFailed {
  # The attempt cannot go on; the steps and results that it has were sent before.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  kind @2 :InfrastructureKind $Record.init("InfrastructureKind::kInternal");
  detail @3 :Text;
  policyRefuses @4 :Bool;
  # The worker's policy cannot write for this task: it gets no more of the run, which fails when no
  # worker's can.
  handedBack @5 :Bool;  # its worker stops: nobody is to blame, and others go on with it at once
  weightsHeld @6 :Bool;
  # The model's server failed to take new weights. The job is not to blame, and the worker gets no
  # episodes of the run for a while.
  recalled @7 :Bool;  # It answers RecallJob, so the job is not to blame.
}

struct WeightsInUse {
  # The worker's policy now runs this version of the run's weights.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
}

struct WeightsRefused {
  # The worker's policy does not take this version: its file is broken, or made for another release.
  # Tried again there no more; said again with each announcement of it.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  why @2 :Text;
}

struct SickReplica {
  name @0 :Text;  # This is its index in the model's `url`, or the address that was discovered.
  why @1 :Text;
}

struct ServerLoad {
  # A worker's view of the servers of one trained model. The figures are sums over all replicas, and
  # include the requests of other workers.
  model @0 :Text;  # It is the `policy.model` of a run, which is empty for the only model of a list.
  replicas @1 :UInt32;
  room @2 :UInt32;  # The servers are kept full by so many open requests.
  slots @3 :UInt32;  # They are estimated to decode so many sequences at once.
  running @4 :UInt32;
  waiting @5 :UInt32;  # These are queued in a server or in this worker.
  capped @6 :Bool;  # The model's `concurrency` sets `room`, and the servers could take more.
  sick @7 :List(SickReplica);  # The worker sends these only probes.
}

struct UnrecordedSpending {
  # A provider bills these tokens, but no step carries them, because the request was abandoned or
  # ended its episode's attempt. The message is sent once and is not acknowledged.
  run @0 :UInt64 $Record.type("RunId");
  spent @1 :Spending;
}

struct Leaving {
  # The worker stops: give it nothing more; what it holds will be finished or comes back as
  # JobFailed.
}

struct WorkerMessage {
  union {
    registerWorker @0 :RegisterWorker;
    heartbeat @1 :Heartbeat;
    progress @2 :Progress;
    trajectoryResult @3 :TrajectoryResult $Record.retired;
    evaluationResult @4 :EvaluationResult;
    jobFailed @5 :JobFailed;
    weightsInUse @6 :WeightsInUse;
    leaving @7 :Leaving;
    weightsRefused @8 :WeightsRefused;
    stepsDone @9 :StepsDone;
    askTask @10 :AskTask;
    askSteps @11 :AskSteps;
    askArchive @12 :AskArchive;
    serverLoad @13 :ServerLoad;
    unrecordedSpending @14 :UnrecordedSpending;
  }
}

struct WelcomeWorker {
  epoch @0 :UInt64;  # of this coordinator's life
  heartbeat @1 :Int64 $Record.type("Duration");  # send one at least this often
  lease @2 :Int64 $Record.type("Duration");  # a job without progress for so long is taken away
  adopted @3 :List(HeldLease);  # held leases that go on, with their new fences
  protocol @4 :UInt32 = 1 $Record.retired;
  cluster @5 :Text;  # the random name of the coordinator's store
}

struct Refused {
  # The peer cannot be served (protocol version, name): stop and say why.
  why @0 :Text;
  protocolVersion @1 :UInt32 $Record.init("kProtocolVersion");  # of the coordinator
}

struct Unknown {
  # The coordinator does not know this peer (it restarted): register again.
}

struct AssignJob {
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  deviceIndex @2 :Int32;  # the lane, as registered
  lease @3 :Int64 $Record.type("Duration");
  totalDeadline @4 :Int64 $Record.type("Duration");  # from the grant
  body @5 :JobBody;
  task @6 :UInt64;
  # The body's task, by its number in this coordinator's life: AskTask for it where it is not known
  # yet.
}

struct TaskGiven {
  number @0 :UInt64;
  task @1 :Task;
  epoch @2 :UInt64;  # of the coordinator whose number it is
}

struct ArchiveGiven {
  job @0 :UInt64 $Record.type("JobId");
  kernels @1 :List(ArchivedKernel);  # the fastest or most promising first
}

struct AckSteps {
  # Every step below `next` is durable, or not wanted: forget it.
  job @0 :UInt64 $Record.type("JobId");
  next @1 :UInt32;
  ended @2 :Bool;  # the end too
}

struct AckTrajectory $Record.retired {
  id @0 :TrajectoryId;
}

struct AckEvaluation {
  job @0 :UInt64 $Record.type("JobId");
  index @1 :UInt32;
  following @2 :UInt16;  # so many after it are acknowledged too
}

struct CancelJob {
  # Stop working on this attempt and drop what it has not reported.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
  why @2 :Text;  # what the worker said of it that cannot be; empty: that is not the reason
}

struct RecallJob {
  # The episode's run is paused, or another run has the turn at its model's servers.
  # The worker starts no further reply, and returns the job once its
  # steps are stored. The coordinator repeats this in reply to each Progress.
  job @0 :UInt64 $Record.type("JobId");
  fence @1 :Fence;
}

struct Leave {
  # Somebody wants this worker gone: it begins nothing more, ends or hands back what it holds, and
  # answers with Leaving. Repeated until it does.
  grace @0 :Int64 $Record.type("Duration");  # until all is handed back; 0: the worker's own setting
}

struct WeightsFile {
  name @0 :Text;  # in the folder of the weights
  sizeBytes @1 :UInt64;
}

enum WeightsKind {
  policy @0;  # Workers pull them for their own policy process.
  adapter @1;  # a language model's LoRA adapter, which only the servers' pullers fetch
  model @2;  # a whole language model, likewise
  base @3;  # the server's own model, which a run without training asks the puller for
}

struct ValidatedWeights {
  # An earlier adapter that the learner still serves. The members are as in WeightsAnnouncement.
  version @0 :PolicyVersion;
  sizeBytes @1 :UInt64;
  sha256 @2 :Text;
  checksumsSha256 @3 :Text;
  files @4 :List(WeightsFile);
}

struct WeightsAnnouncement {
  # New weights can be pulled. Small, and repeated.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  endpoint @2 :Text;  # of the learner's weights socket
  sizeBytes @3 :UInt64;
  chunkBytes @4 :UInt32;
  sha256 @5 :Text;  # of the whole, hex
  chunksSha256 @6 :Text $Record.retired;
  checksumsSha256 @7 :Text;
  # Of the `xxh128` of its chunks, one after the other: who has checked each chunk need not read the
  # whole again.
  files @8 :List(WeightsFile);
  # Of weights in shards, by name; sizes, chunks and digests are of all of them, end to end. Empty:
  # the weights are one file.
  kind @9 :WeightsKind;
  staleness @10 :UInt32;  # The run never trains on tokens from weights that are more steps older.
  stopIds @11 :List(Int32);  # These tokens end a reply, beside the tokenizer's end of sequence.
  contextTokens @12 :Int64;  # This applies to a run that sets none. 0 leaves the default.
  nextGroup @13 :UInt64;
  # The first place in the task order that the run's start checkpoint had not consumed, or 0.
  consumedGroups @14 :List(UInt64);  # That checkpoint had consumed these later places, ascending.
  validated @15 :ValidatedWeights $Record.retired;
  cluster @16 :Text;  # as in WelcomeWorker; runs of different clusters can have the same number
  openRounds @17 :List(ValidatedWeights);  # Their validation rounds were still open. The oldest is first.
}

struct HeartbeatReply {
  # Still here, same epoch.
  epoch @0 :UInt64;
}

struct CoordinatorToWorker {
  union {
    welcomeWorker @0 :WelcomeWorker;
    refused @1 :Refused;
    unknown @2 :Unknown;
    assignJob @3 :AssignJob;
    ackTrajectory @4 :AckTrajectory $Record.retired;
    ackEvaluation @5 :AckEvaluation;
    cancelJob @6 :CancelJob;
    weightsAnnouncement @7 :WeightsAnnouncement;
    heartbeatReply @8 :HeartbeatReply;
    ackSteps @9 :AckSteps;
    taskGiven @10 :TaskGiven;
    stepsPage @11 :StepsPage;
    leave @12 :Leave;
    archiveGiven @13 :ArchiveGiven;
    recallJob @14 :RecallJob;
  }
}
