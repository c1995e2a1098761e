# A learner with the coordinator (DEALER to ROUTER), and workers that pull weights from it (ROUTER).
@0x978c7c9a5ccd99f8;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "task.capnp".NamedSize;
using import "trajectory.capnp".AskSteps;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".SetAsideItems;
using import "trajectory.capnp".StepsPage;
using import "run.capnp".RunSpec;
using import "run.capnp".TaskPack;
using import "transfer.capnp".RelayedReply;
using import "transfer.capnp".RelayedRequest;
using import "worker.capnp".Heartbeat;
using import "worker.capnp".HeartbeatReply;
using import "worker.capnp".Refused;
using import "worker.capnp".Unknown;
using import "worker.capnp".WeightsAnnouncement;
$Cxx.namespace("warpsmith::wire");

struct TrainingWatermark {
  # What a learner's newest durable checkpoint of a run has passed.
  below @0 :UInt64;  # every publish_seq < below is consumed ...
  exceptions @1 :List(UInt64);  # ... and these above it
}

struct LearnerRunState {
  run @0 :UInt64 $Record.type("RunId");
  watermark @1 :TrainingWatermark;
  version @2 :PolicyVersion;  # The checkpoint's, or the last step that the learner repeats from it.
  taken @3 :TrainingWatermark;  # after the steps that the learner repeats
}

struct RegisterLearner {
  # First message of an incarnation, and again after Unknown.
  protocolVersion @0 :UInt32 $Record.init("kProtocolVersion");
  newestProtocol @3 :UInt32 $Record.retired;
  name @1 :Text;
  runs @2 :List(LearnerRunState);  # from the checkpoints it found
  directory @4 :Text;  # where it looked for them, for people
  fetchesTaskPacks @5 :Bool $Record.retired;
  validates @6 :Bool $Record.retired;
  transfersFiles @7 :Bool $Record.retired;
  awaitsGroups @8 :Bool $Record.retired;
  cluster @9 :Text;  # Its checkpoints belong to this cluster. It is empty if none is known.
}

struct AskCluster {
  # A learner with object storage sends this before it reads or changes any checkpoint, and repeats it
  # until ClusterFacts or Refused arrives.
  cluster @0 :Text;  # as in RegisterLearner
}

struct RunHistory {
  # What a restored store knew of one run's checkpoints when its coordinator started.
  run @0 :UInt64 $Record.type("RunId");
  recorded @1 :List(PolicyVersion);  # the last known step of each incarnation, ascending
  endSeq @2 :UInt64;  # The store's trajectories lay below this sequence number.
  live @3 :Bool;  # The run has not ended yet.
}

struct ClusterFacts {
  cluster @0 :Text;  # the random name of the store, which a backup keeps
  lastLearner @1 :UInt64;  # the highest incarnation that the store has issued or skipped
  restoredBelow @2 :UInt64;  # Lower incarnations precede the store's last restore. It is 0 without one.
  runs @3 :List(RunHistory);  # ascending; empty if the store was never restored
}

enum Fate {
  trained @0;
  stale @1;
  dropped @2;
}

struct ConsumedTrajectory {
  publishSeq @0 :UInt64;
  fate @1 :Fate;
}

struct DiscardCount {
  # The episodes of one task and one range of reply lengths that were not trained on.
  task @0 :Text $Record.type("TaskId");  # It is empty for the tasks that do not fit into a list.
  maxReplyTokens @1 :Int64;
  # An episode's replies had at most this power of two of tokens in all, and more than half as many.
  # It is 0 if the length is unknown.
  stale @2 :Int64;
  dropped @3 :Int64;  # These had no reward or no peer, or dynamic sampling replaced their group.
}

enum Bottleneck {
  # What limits the rate of a training run (coordinator/core/bottleneck.h).
  unknown @0;
  modelServers @1;
  trainer @2;
  evaluators @3;
  staleness @4;  # The run file's limit keeps new groups from starting.
  batchSize @5;  # The adaptive limit does so, and it is at its maximum.
  workerCapacity @6;
  modelConcurrency @7;
  validation @8;
  scheduling @9;  # A pause, a quota, other work or a missing service holds the run back.
}

struct RunThroughput {
  # The rates and busy shares of a training run. They cover several steps, because steps come in
  # bursts. A share is between 0 and 1.
  steps @0 :UInt32;
  seconds @1 :Float64;  # Those steps spanned so much time on the coordinator's clock.
  episodesPerS @2 :Float64;  # finished training episodes
  tokensPerS @3 :Float64;  # sampled reply tokens of training episodes
  serversBusy @4 :List(Float64) $Record.optional;
  # This share of the model servers' sequence slots was in use. It is null if no worker reported a load.
  evaluatorsBusy @5 :Float64;  # Evaluations of any run or job held this share of the devices' time.
  trainerBusy @6 :Float64;  # The trainer computed this run's steps for this share of the time.
  meanStaleness @7 :Float64;  # of the trained episodes, in steps
  maxStaleness @8 :UInt32;
  bottleneck @9 :Bottleneck;
  advice @10 :Text;  # It names the setting or the GPUs that would lift the bottleneck.
  lastStep @11 :UInt64;  # The figures end with this step. It is 0 in a record of an older release.
}

struct OutcomeShare {
  outcome @0 :Text;  # as in EvaluationPoint
  share @1 :Float64;
}

struct TurnSpread {
  # The distribution of a figure over turns. All members are 0 if no turn has the figure.
  mean @0 :Float64;
  deviation @1 :Float64;  # the population's standard deviation
  min @2 :Float64;
  median @3 :Float64;
  max @4 :Float64;
}

struct RolloutSlice {
  # The judged turns of a step, or those of one suite or one turn. A share is between 0 and 1.
  suite @0 :Text;  # It is empty for all suites, and for those that do not fit into `bySuite`.
  turn @1 :UInt32;  # In `byTurn`, it counts judged turns from 0. The last slice includes all later ones.
  turns @2 :Int32;
  outcomes @3 :List(OutcomeShare) $Record.map;  # of `turns`; an outcome without a turn is left out
  cheats @4 :Float64;  # This and the next are shares of the turns that are not masked.
  cutOff @5 :Float64;  # A reply reached its token limit.
  groups @6 :Int32;
  groupsWithoutGradient @7 :Float64;  # of `groups`; the step gave none of the slice's turns an advantage
  reward @8 :TurnSpread;
  replyTokens @9 :TurnSpread;  # A grammar's choices count as tokens.
}

struct GroupMoments {
  # The sums of one value per group. Groups are independent, while the turns of a group are not.
  groups @0 :Int64;
  sum @1 :Float64;
  sumOfSquares @2 :Float64;
}

struct RolloutSignals {
  # What the alarms test (coordinator/core/change_detector.h). Each value is a mean within a group.
  correct @0 :GroupMoments;
  cheats @1 :GroupMoments;
  cutOff @2 :GroupMoments;
  entropy @3 :GroupMoments;  # the negative log-probability of a sampled token, in nats
  reward @4 :GroupMoments;  # Only the curves show it.
}

struct GroupRollouts {
  task @0 :Text $Record.type("TaskId");
  signals @1 :RolloutSignals;  # These hold only this group.
}

struct StepRollouts {
  # The episodes that a step trained on or dropped. Stale ones belong to older weights, and are left out.
  all @0 :RolloutSlice;
  bySuite @1 :List(RolloutSlice);  # This list and the next are empty if they would only repeat `all`.
  byTurn @2 :List(RolloutSlice);
  signals @3 :RolloutSignals;
  byGroup @4 :List(GroupRollouts);  # Only the coordinator's alarms read this, so it is not stored.
  standardized @5 :RolloutSignals;
  # The coordinator sets `signals` as they would be with the run's whole task mix (coordinator/core/task_levels.h).
}

struct RecentStep {
  # The main figures of a step's StepRollouts.
  step @0 :UInt64;
  turns @1 :Int32;  # These are not masked. The next three are shares of them.
  correct @2 :Float64;
  cheats @3 :Float64;
  cutOff @4 :Float64;
  groupsWithoutGradient @5 :Float64;
  reward @6 :TurnSpread;
  replyTokens @7 :TurnSpread;
  entropy @8 :Float64;  # as in RolloutSignals; 0 if it is unknown
}

enum AlarmKind {
  correctnessCollapse @0;
  entropyCollapse @1;
  risingTruncation @2;
  risingCheats @3;
}

struct RunAlarm {
  # A change for the worse in a run's rollouts.
  kind @0 :AlarmKind;
  sinceStep @1 :UInt64;  # The change began with this step's episodes.
  raisedStep @2 :UInt64;
  endedStep @3 :UInt64;  # The run had recovered by this step. It is 0 while the alarm is active.
  before @4 :Float64;  # This and the next are shares, or nats per token.
  now @5 :Float64;
  message @6 :Text;
}

struct SignalSpan {
  # The summed signals of consecutive steps.
  firstStep @0 :UInt64;
  lastStep @1 :UInt64;
  signals @2 :RolloutSignals;
}

struct RunMonitorState {
  # What the coordinator stores of a run's steps (coordinator/core/run_monitor.h). Each list ascends.
  spans @0 :List(SignalSpan);
  recentSteps @1 :List(RecentStep);
  alarms @2 :List(RunAlarm);
}

struct StepReport {
  # What one step of the learner did, for the learning curve.
  step @0 :UInt64;
  episodes @1 :Int32;
  turns @2 :Int32;
  meanReward @3 :Float64;
  passRate @4 :Float64;  # correct turns / rewarded turns
  meanSpeedup @5 :Float64;  # over correct turns
  loss @6 :Float64;
  entropy @7 :Float64;  # nats a choice
  approxKl @8 :Float64;
  clipFraction @9 :Float64;
  meanStaleness @10 :Float64;  # steps
  seconds @11 :Float64;
  tokens @12 :Int64;  # of the replies trained on; this and the rest are 0 without a language model
  meanReplyTokens @13 :Float64;
  referenceKl @14 :Float64;  # from the KL reference, in nats per token; measured where algorithm.kl > 0
  samplerGap @15 :Float64;
  # Mean absolute difference between the sampler's and the trainer's log-probabilities, over the
  # batch's least stale samples.
  gradientNorm @16 :Float64;  # before clipping
  valueLoss @17 :Float64;  # of the critic: half the mean squared error
  explainedVariance @18 :Float64;  # of the returns, by the critic before this step; at most 1
  replacedGroups @19 :Int32;  # Dynamic sampling dropped this many groups while the batch was filled.
  skippedSamples @20 :Int32;  # These generations exceeded the context or did not fit in memory.
  rejectedSamples @21 :Int32;  # These generations were rejected for their episode's sampler mismatch.
  learningRate @22 :Float64;  # The policy was trained at this rate, after warm-up and decay.
  skippedRows @23 :List(NamedSize) $Record.map;  # Rows of conversations with no trained reply, by reason.
  heldOutLoss @24 :Float64;  # of held-out demonstrations after this step; 0 if it was not measured
  note @25 :Text;  # The run's status shows this remark of the training engine.
  discards @26 :List(DiscardCount);  # These episodes were discarded while the batch was filled.
  noGradient @27 :Text;  # It says why the step had no gradient to learn from. It is empty otherwise.
  maxStaleness @28 :UInt32;  # of the batch's oldest episode, in steps
  throughput @29 :RunThroughput $Record.optional;
  # The coordinator adds it. It is null for a step that began before the coordinator started.
  rewardedTurns @30 :List(Int32) $Record.optional;
  # If it is 0, `meanReward` and `passRate` are no measurements. Earlier releases stored null.
  rollouts @31 :StepRollouts $Record.optional;
  # It is null for a step without a judged turn, and for steps of releases up to 0.7.
  setAside @32 :List(SetAsideItems);  # The step did not train on these replies and rows.
}

enum TurnUse {
  # What a step did with one generation of an episode.
  unknown @0;
  trained @1;
  noAdvantage @2;  # It was masked, it had no peer with another return, or it was not chosen for imitation.
  tooLong @3;  # It exceeded the model's context, or did not fit in memory.
  rejected @4;  # The sampler's log-probabilities of its episode differed too much from the trainer's.
}

struct TrainedTurn {
  turn @0 :UInt32;  # the index among the episode's generations, as in EvaluationPoint
  use @1 :TurnUse;
  reward @2 :List(Float64) $Record.optional;
  # The learner took this reward for the turn, before discounting. It differs from the evaluation's
  # under `episode_reward` or a reward function, and is null without an evaluation or if it is masked.
  advantage @3 :Float64;  # If `use` is `trained`, the loss weighted each of the turn's tokens with it.
}

struct TrainedEpisode {
  group @0 :UInt64 $Record.type("GroupId");
  episode @1 :UInt32;
  turns @2 :List(TrainedTurn);  # one for each sampled generation, in order
}

struct StepsWithoutGradient {
  # The steps of a run whose report has `noGradient`.
  count @0 :Int64;
  lastStep @1 :UInt64;
  why @2 :Text;  # of the last one
}

struct SupervisedProgress {
  # What the steps of a supervised run have reported. A repeated step counts once.
  step @0 :UInt64;  # the last one
  loss @1 :Float64;  # of that step, in nats per token
  skippedRows @2 :List(NamedSize) $Record.map;  # of all steps; a row counts in each epoch
  heldOutLoss @3 :Float64;  # the last one that was measured, or 0
}

struct CheckpointDurable $Record.message(20) {
  # Reports one step, once a durable checkpoint holds it. Repeated until acknowledged.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  parent @2 :PolicyVersion;
  consumed @3 :List(ConsumedTrajectory);  # since the parent
  watermark @4 :TrainingWatermark;  # after it
  report @5 :StepReport;
  trained @6 :List(TrainedEpisode);  # the consumed episodes whose fate is `trained`; release 0.6 has none
  groupsWithoutGradient @7 :List(UInt64);  # ascending; these were trained on or dropped
}

struct RunTrained {
  # The run's policy is at this version and every trajectory up to the closing one is consumed.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
}

struct RunRefused {
  # This learner cannot train the run and trying again would change nothing (no family of its policy
  # fits a task, a checkpoint of no use): the run fails. Repeated until told to forget it.
  run @0 :UInt64 $Record.type("RunId");
  why @1 :Text;
}

struct RunWaits {
  # This run's training is blocked, for example by a full disk or an unreachable queue. The learner
  # repeats it meanwhile. Newer weights or an empty `why` end the wait.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;  # of the learner's newest step
  why @2 :Text;  # The first line is a summary.
  failure @3 :UInt32;
  # If it is not 0, the coordinator pauses the run, and the learner waits for RetryStep. The number
  # grows with each such failure of one learner process.
  onQueue @4 :Bool;  # The learner waits for Redis.
}

struct RetryStep {
  # The run that was paused for this failure has been resumed. It answers each RunWaits from then on.
  run @0 :UInt64 $Record.type("RunId");
  failure @1 :UInt32;
}

struct AskTaskPacks {
  # Asks for the packs that a TrainRun's spec names. Repeated until a TaskPacksPage arrives.
  run @0 :UInt64 $Record.type("RunId");
  first @1 :UInt32;  # index in the spec's `taskPacks`
}

struct TaskPacksPage {
  run @0 :UInt64 $Record.type("RunId");
  first @1 :UInt32;
  packs @2 :List(TaskPack);
}

struct ValidateWeights {
  # Asks for a validation round. The learner repeats it until WeightsValidated arrives. Meanwhile it
  # trains no further, unless the run validates beside training (common/model/runs/validation.h).
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  bestRound @2 :UInt32;  # the round whose weights the learner keeps as the best checkpoint; 0: none
  laterVersions @3 :List(PolicyVersion);  # Their rounds may start beside that of `version`, in this order.
}

struct WeightsValidated {
  # The round of these weights is complete and durable.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  round @2 :UInt32;
  best @3 :Bool;  # The learner must keep the weights as the run's best checkpoint.
}

struct GroupSignal {
  # Whether the rewards of a finished group gave the policy a gradient.
  group @0 :UInt64 $Record.type("GroupId");
  task @1 :Text $Record.type("TaskId");
  hasGradient @2 :Bool;
}

struct UnsavedRollouts {
  step @0 :UInt64;
  rollouts @1 :StepRollouts;  # without its slices by suite and by turn
}

struct TrajectoriesTaken {
  # These trajectories no longer wait for a step, so the coordinator may admit others. This is not an
  # acknowledgement: the learner repeats it until a checkpoint reports their fate.
  run @0 :UInt64 $Record.type("RunId");
  watermark @1 :TrainingWatermark;
  signals @2 :List(GroupSignal);  # of the groups that were taken last
  version @3 :PolicyVersion;  # of the learner's newest step
  unsaved @4 :List(UnsavedRollouts);
  # These are the last steps that no checkpoint holds yet, ascending. An alarm does not wait for a checkpoint.
}

struct LearnerMessage {
  union {
    registerLearner @0 :RegisterLearner;
    heartbeat @1 :Heartbeat;
    weightsAnnouncement @2 :WeightsAnnouncement;
    checkpointDurable @3 :CheckpointDurable;
    runTrained @4 :RunTrained;
    runRefused @5 :RunRefused;
    askSteps @6 :AskSteps;
    runWaits @7 :RunWaits;
    askTaskPacks @8 :AskTaskPacks;
    validateWeights @9 :ValidateWeights;
    trajectoriesTaken @10 :TrajectoriesTaken;
    relayedReply @11 :RelayedReply;
    askCluster @12 :AskCluster;
  }
}

struct WelcomeLearner {
  epoch @0 :UInt64;
  incarnation @1 :UInt64;  # durable, new with every registration of a new process
  heartbeat @2 :Int64 $Record.type("Duration");
  redis @3 :Text;  # "unix:/path" or "tcp:host:port"
  protocol @4 :UInt32 = 1 $Record.retired;
  countsTaken @5 :Bool $Record.retired;
  settlesGroups @6 :Bool $Record.retired;
  cluster @7 :Text;  # This and the next are as in ClusterFacts.
  restoredBelow @8 :UInt64;
}

struct TrainRun {
  # Train this run's policy. Sent after a welcome, and when a run starts.
  run @0 :UInt64 $Record.type("RunId");
  spec @1 :RunSpec;
  stream @2 :Text;  # Redis key of its trajectories
}

struct CloseRun {
  # Everything the run will ever publish lies below this: finish the last batch, however small.
  run @0 :UInt64 $Record.type("RunId");
  endSeq @1 :UInt64;
}

struct GroupsSettled $Record.retired {
  run @0 :UInt64 $Record.type("RunId");
  below @1 :UInt64 $Record.type("GroupId");
  endSeq @2 :UInt64;
}

struct OpenGroup {
  group @0 :UInt64 $Record.type("GroupId");
  episodes @1 :UInt32;  # These are queued or running.
  oldestStep @2 :UInt64;  # None of them has or will have a token of an older learner step.
  lacksWorker @3 :Bool;  # None of them has had a worker for a while, so the learner does not wait.
}

struct OpenGroups {
  # The groups of a run that the learner must leave a step for. The coordinator sends it when a group
  # ends, and in reply to each heartbeat.
  run @0 :UInt64 $Record.type("RunId");
  open @1 :List(OpenGroup);  # ascending
  nextGroup @2 :UInt64 $Record.type("GroupId");  # Each other group below this one has ended.
  endSeq @3 :UInt64;  # The run's accepted trajectories lie below this sequence number.
  staleness @4 :UInt32;  # the limit that applies now
  epoch @5 :UInt64;  # of the coordinator
  number @6 :UInt64;  # It grows with each such message of one epoch.
  lastStep @7 :List(UInt64) $Record.optional;
  # A pause or a quota allows no later step than this one. It is null if neither limits the run.
}

struct AckCheckpoint {
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
}

struct ForgetRun {
  # Drop the run: it was cancelled, or has ended.
  run @0 :UInt64 $Record.type("RunId");
}

struct CoordinatorToLearner {
  union {
    welcomeLearner @0 :WelcomeLearner;
    refused @1 :Refused;
    unknown @2 :Unknown;
    heartbeatReply @3 :HeartbeatReply;
    trainRun @4 :TrainRun;
    closeRun @5 :CloseRun;
    ackCheckpoint @6 :AckCheckpoint;
    forgetRun @7 :ForgetRun;
    stepsPage @8 :StepsPage;
    taskPacksPage @9 :TaskPacksPage;
    weightsValidated @10 :WeightsValidated;
    relayedRequest @11 :RelayedRequest;
    groupsSettled @12 :GroupsSettled $Record.retired;
    clusterFacts @13 :ClusterFacts;
    retryStep @14 :RetryStep;
    openGroups @15 :OpenGroups;
  }
}

struct RelayAddress {
  # The socket on which a puller forwards weights to other pullers.
  endpoint @0 :Text;
  publicKey @1 :Text;  # It is empty in a cluster without keys.
}

struct RelayReport {
  # A relaying puller sends this to the learner twice a second while it downloads.
  address @0 :RelayAddress;
  receivedBytes @1 :UInt64;  # It can forward all bytes before this offset.
  knownChecksums @2 :UInt32;  # It has the checksums of so many chunks.
  rejected @3 :Text;  # the endpoint of the last relay that sent wrong bytes or lacked the weights
}

struct RelayPlan {
  # The learner's reply to a RelayReport.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  source @2 :RelayAddress;  # An empty endpoint stands for the learner.
  firstChecksum @3 :UInt32;  # the index of the chunk with which `checksums` begins
  checksums @4 :List(Text);
}

struct ChunkRequest {
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  offset @2 :UInt64;
  bytes @3 :UInt32;
  xxh128 @4 :Bool $Record.retired;
  relay @5 :RelayReport $Record.optional;
  # If it is set, the request asks for a RelayPlan and no bytes.
}

struct Chunk {
  # Its bytes are the message's attachment, a second frame.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
  offset @2 :UInt64;
  bytes @3 :Data $Record.retired;
  sha256 @4 :Text $Record.retired;
  xxh128 @5 :Text;  # of the bytes, hex
  protocolVersion @6 :UInt32 $Record.init("kProtocolVersion");  # of its sender
}

struct ChunkGone {
  # The version is no longer kept: wait for the next announcement.
  run @0 :UInt64 $Record.type("RunId");
  version @1 :PolicyVersion;
}

struct WeightsRequest $Record.message(3) {
  union {
    chunkRequest @0 :ChunkRequest;
    none @1 :Void;  # a union has two members at least; never sent
  }
}

struct WeightsReply $Record.message(4) {
  union {
    chunk @0 :Chunk;
    chunkGone @1 :ChunkGone;
    relayPlan @2 :RelayPlan;
  }
}
