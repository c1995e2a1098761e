# A training run that somebody submitted, and the jobs it becomes.
@0xa8e7d6c5b4f39261;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "task.capnp".Suite;
using import "task.capnp".Task;
using import "outcome.capnp".Depth;
using import "outcome.capnp".TaskQuery;
using import "outcome.capnp".Trial;
using import "outcome.capnp".RewardKind;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".EpisodeSummary;
using import "trajectory.capnp".Spending;
using import "trajectory.capnp".TrajectoryId;
$Cxx.namespace("warpsmith::wire");

enum Objective {
  # What a run optimizes. Only language models have other objectives than `rl`.
  rl @0;  # the policy gradient with a critic-free advantage estimator
  supervised @1;  # the likelihood of the run's demonstrations that were judged good
  rejection @2;  # the likelihood of the model's own replies that were judged good
  value @3;  # only the critic's loss, while the policy stays frozen
  ppo @4;  # the policy gradient with the critic's advantages, and the critic's loss
}

enum LrDecay {
  # How the learning rates fall after their warm-up (learner/core/learning_rate.h).
  constant @0;
  linear @1;
  cosine @2;
}

struct Algorithm {
  advantage @0 :Text $Record.init("\"trloo\"");
  turns @1 :Int32 $Record.init("4");  # candidates an episode
  group @2 :Int32 $Record.init("16");  # episodes on the same task
  batchEpisodes @3 :Int32 $Record.init("64");  # episodes a learner step
  staleness @4 :Int32 $Record.init("4");  # steps that a trajectory may lag behind
  learningRate @5 :Float64 $Record.init("1e-2");
  epochs @6 :Int32 $Record.init("2");  # passes over a batch
  clipLow @7 :Float64 $Record.init("0.2");
  clipHigh @8 :Float64 $Record.init("0.28");
  importanceCap @9 :Float64 $Record.init("2");  # truncation of the decoupled importance weight
  entropy @10 :Float64 $Record.init("0.01");  # bonus, in nats
  discount @11 :Float64 = 0.4;  # of later turns' rewards, for the estimators that discount
  kl @12 :Float64;  # coefficient of a language model's KL divergence from its reference
  objective @13 :Objective;
  criticLearningRate @14 :Float64 = 1e-4;
  gaeLambda @15 :Float64 = 0.95;
  minReward @16 :Float64;  # Supervised and rejection fine-tuning skip kernels with a lower reward.
  maxReplacedGroups @17 :Int32 $Record.critical("objective");
  # Dynamic sampling: up to this many groups of equal rewards are replaced per batch.
  checkpointSteps @18 :Int32 = 1;  # The learner writes a checkpoint every so many steps.
  minibatches @19 :Int32 = 1;  # optimizer updates per epoch
  lrWarmupSteps @20 :Int32 $Record.critical("objective");
  lrDecay @21 :LrDecay;
  lrDecaySteps @22 :Int32 $Record.critical("objective");  # The decay ends after this many steps.
  minLrRatio @23 :Float64;  # This share of the learning rates is left after the decay.
  mismatchMinRatio @24 :Float64 $Record.critical("objective");
  mismatchMaxRatio @25 :Float64 $Record.critical("objective");
  mismatchMinTokenRatio @26 :Float64 $Record.critical("objective");
  # These bound the ratios of the trainer's to the sampler's token probabilities in an episode: their
  # geometric mean, and their minimum. An episode outside a bound is rejected, and 0 is no bound.
  episodeReward @27 :Text $Record.critical("objective");
  # `best`, `last` or `mean` (common/model/rewards/episode_reward.h). If it is empty, each turn has its own return.
  klReference @28 :Text $Record.critical("objective");
  # With `start`, `kl` measures from the run's first weights. Otherwise, it measures from the base model.
  holdoutFraction @29 :Float64 $Record.critical("objective");
  # A supervised run only scores this share of its demonstrations (learner/core/held_out.h).
  rewardFunction @30 :Text $Record.critical("objective");
  # The learner calls the Python function of this name in its model list on each group.
  adaptsStaleness @31 :Bool;
  # The coordinator derives the limit from the cluster and the batch, and `staleness` is its maximum.
  loss @32 :Text $Record.critical("objective");
  # `gspo` or `cispo` (learner/loss/loss.h). If it is empty, the loss is PPO's.
  weightDecay @33 :Float64 $Record.critical("objective");  # AdamW's, for the policy and the critic
}

struct PolicySetting {
  name @0 :Text;
  value @1 :Text;
}

struct PolicySpec {
  # What writes the candidates. Which kinds and settings there are: common/model/runs/policy_kind.h.
  kind @0 :Text;
  settings @1 :List(PolicySetting) $Record.map;
  unsetSampling @2 :List(Text);  # as in RunSpec
}

enum Priority {
  # Classes of work: a higher one goes first.
  normal @0;
  low @1;
  high @2;
}

struct DeviceFilter $Record.ordered {
  # Which devices will do. What is empty, 0 or false asks for nothing.
  model @0 :Text;  # whole words of its name: "H200"; "A10" is no "A100"
  architecture @1 :Text;  # "sm_90", which "sm_90a" is too
  memoryGb @2 :UInt32;  # at least; a device's own is rounded up
  devices @3 :UInt16;  # at least so many at its worker
  lockedClocks @4 :Bool;
  triton @5 :Bool;  # The worker must have Triton.
  parts @6 :List(Text);  # The worker must have these parts. The coordinator derives them from the work.
}

struct Claim $Record.ordered {
  # What work may claim of the cluster beside that of others (docs/operations.md).
  priority @0 :Priority;
  tenant @1 :Text;  # who shares the cluster with others; empty: "default"
  weight @2 :UInt32 = 1;  # among the tenant's own
  needs @3 :DeviceFilter;
}

struct Demonstration {
  # The kernels of one episode of supervised fine-tuning, in the order of its turns.
  task @0 :Text $Record.type("TaskId");
  candidates @1 :List(Text);
  reasoning @2 :List(Text);  # It is empty, or has one text for each candidate.
}

enum TaskOrder {
  # How a run draws the task of its next group.
  shuffled @0;  # Each cycle draws every task once.
  learningProgress @1;  # Tasks whose rewards are changing are drawn more often.
}

struct SuiteWeight {
  # These training suites together get a share of a run's groups that is proportional to `weight`.
  suites @0 :List(Text);  # their names
  weight @1 :Float64;
}

struct TaskPackContent $Record.message(25) {
  suite @0 :Suite;  # consecutive tasks of one suite
}

struct TaskPack {
  # A few dozen tasks of a large run, which are uploaded and stored once (common/packs/packing.h).
  digest @0 :Text;  # SHA-256 of the encoded TaskPackContent, in hex
  sizeBytes @1 :UInt64;  # of the encoded TaskPackContent
  compressed @2 :Data;  # the encoded TaskPackContent, as a zstd frame
}

struct ValidationSettings {
  # How a run evaluates its weights on held-out tasks (docs/training.md#validation).
  everySteps @0 :Int32 = 10;  # learner steps between two rounds
  samples @1 :Int32 = 1;  # episodes per task and round
  fastThreshold @2 :Float64 = 1;  # the p of fast_p
  baselines @3 :List(Text);  # Validation episodes time these in addition to the run's baselines.
}

struct CheckpointSettings {
  # The earlier steps that a language model's run keeps (common/model/runs/checkpoint_disk.h).
  everySteps @0 :Int32 = 20;  # learner steps between two resumable checkpoints; 0: none
  diskBytes @1 :Int64;  # 0: The budget follows from the size of a checkpoint.
}

struct RunSpec $Record.message(17) {
  name @0 :Text;
  suites @1 :List(Suite);  # whole: the coordinator needs no file of the submitter's
  policy @2 :Text $Record.init("\"grammar\"");  # its kind
  algorithm @3 :Algorithm;
  reward @4 :RewardKind $Record.init("RewardKind::kHybrid");
  budgetEvaluations @5 :Int64;
  device @6 :Text $Record.init("\"auto\"");
  # auto: the best kind that the fleet has when the run starts
  seed @7 :UInt64 $Record.init("1");
  policySettings @8 :List(PolicySetting) $Record.map;
  claim @9 :Claim;
  limits @10 :Spending;  # beside budgetEvaluations
  afterRun @11 :UInt64 $Record.type("RunId");
  # The previous stage of a recipe. This run starts when that one is complete, and otherwise ends as
  # that one does. 0: none.
  baselines @12 :List(Text);  # that screenings time beside eager PyTorch
  demonstrations @13 :List(Demonstration);
  unsetSampling @14 :List(Text);
  # The sampling fields that the run file leaves to a served model: temperature, top_p or seed. Runs
  # of earlier releases have none, and send all three.
  taskOrder @15 :TaskOrder;
  taskPacks @16 :List(Text);
  # The digests of the packs that hold a large run's tasks, in order. Its `suites` have only names.
  packedTasks @17 :UInt64;  # the number of tasks in these packs
  validation @18 :ValidationSettings $Record.optional;
  validationSuites @19 :List(Text) $Record.critical("reward");
  # The names of those `suites` that are held out. An earlier release would train on them, so it must
  # refuse the run.
  rewardFormula @20 :Text $Record.critical("reward");
  # If set, it replaces `reward` (common/model/rewards/reward_formula.h).
  conversations @21 :Text $Record.critical("reward");
  # The learner's path to chat demonstrations. Such a run has no episodes except for validation, and
  # each conversation counts as one evaluation of its budget.
  digest @22 :Text;
  # The submitter's SHA-256 of all other members. A repeated submission must have the same one. It is
  # empty in runs of release 0.7 and earlier.
  budgetSteps @23 :Int64 $Record.critical("reward");  # The learner trains at most so many steps. 0: no limit
  suiteWeights @24 :List(SuiteWeight) $Record.critical("reward");
  # If it is empty, all training tasks weigh the same. Otherwise it names each training suite once.
  taskSelection @25 :Text;
  # If the run file selects tasks, this has their count and a hash of their ids, so that runs on
  # different subsets of a suite have different settings.
  checkpoints @26 :CheckpointSettings;
  tasksDigest @27 :Text;
  # The submitter's SHA-256 of the tasks, so that runs on an edited suite have different settings. It
  # is empty in runs of release 0.8 and earlier.
}

enum RunState {
  running @0;
  finishing @1;
  complete @2;
  cancelled @3;
  failed @4;
}

struct EpisodeJob {
  # One episode on one task, or what is left of it.
  id @0 :TrajectoryId;
  policy @1 :PolicySpec;
  turns @2 :Int32 $Record.init("1");  # candidates that may be judged
  reward @3 :RewardKind $Record.init("RewardKind::kHybrid");
  seed @4 :UInt64;  # of the group's sampling, not of any content
  minVersion @5 :PolicyVersion;  # a worker with older weights must not start it
  done @6 :EpisodeSummary;  # durable already: the episode goes on after these steps (AskSteps)
  compileBaseline @7 :Bool $Record.retired;
  demonstration @8 :List(Text);  # the kernels that the policy plays instead of sampling, one per turn
  baselines @9 :List(Text);  # Its screenings also time these compiled baselines.
  rewardFormula @10 :Text $Record.critical("reward");  # as in RunSpec
  slackSteps @11 :UInt32;
  # While a model server loads minVersion, it may sample with weights that are so many steps older.
  exactVersion @12 :PolicyVersion $Record.optional;
  # A validation episode that runs beside training samples only these weights.
  demonstrationReasoning @13 :List(Text);  # as `reasoning` in Demonstration
}

struct RolloutJob $Record.retired {
  run @0 :UInt64 $Record.type("RunId");
  group @1 :UInt64 $Record.type("GroupId");
  task @2 :Task;
  policy @3 :Text;
  episodes @4 :List(UInt32);  # those still missing
  turns @5 :Int32 $Record.init("1");
  reward @6 :RewardKind $Record.init("RewardKind::kHybrid");
  seed @7 :UInt64;  # of the group's sampling, not of any content
  minVersion @8 :PolicyVersion;  # a worker with older weights must not start it
  depth @9 :Depth $Record.retired;
}

struct EvaluationJob {
  # A list of candidates that somebody wants judged.
  task @0 :Task;  # left out where AssignJob names it by its number
  candidates @1 :List(Text);
  depth @2 :Depth $Record.init("Depth::kMeasure");
  seed @3 :UInt64;  # of an evaluation that is run again; 0: each has a fresh one
  failedOn @4 :Trial $Record.optional;  # where that failed
  profile @5 :Bool;  # with the device's counters
  finalistOf @6 :UInt64 $Record.type("RunId");
  # The run whose best candidate is judged again, from scratch. 0: of somebody who asked.
  avoidDevice @7 :Text;  # UUID of the one that judged it before, where there is another
  claim @8 :Claim;  # a finalist has its run's
  leaveOut @9 :List(UInt32);
  # Of a grant: places of candidates that this attempt need not judge. They have a result, or their
  # turn comes later.
  baselines @10 :List(Text);  # The worker builds these compiled baselines, and times them at any depth.
  rewardFormula @11 :Text $Record.critical("depth");  # Each result has its value as `formulaReward`.
  compileOnly @12 :Bool;  # This field and the next are as in EvaluationRequest (http.capnp).
  look @13 :List(Int64);
  query @14 :TaskQuery;  # as in EvaluationRequest
  onlyCase @15 :UInt32;  # as in EvaluationOrder (evaluator/evaluator.h)
  backToBack @16 :Bool;
  # The device evaluates nothing else between these candidates, and each result names its `attempt`.
}

struct JobBody $Record.message(18) {
  union {
    rolloutJob @0 :RolloutJob $Record.retired;
    evaluationJob @1 :EvaluationJob;
    episodeJob @2 :EpisodeJob;
  }
}

struct Fence $Record.ordered {
  # Guards renewal, progress and cancel of one attempt.
  epoch @0 :UInt64;  # of the coordinator that granted it
  attempt @1 :UInt32;
}
