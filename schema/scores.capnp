# The scores of `warpsmith score` and of a run's validation rounds.
@0xe3aca5eab2a1139d;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "task.capnp".Protocol;
using import "task.capnp".Task;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".SetAsideItems;
using import "trajectory.capnp".Spending;
$Cxx.namespace("warpsmith::wire");

struct ScoreFigure {
  # An estimate with its 95 % confidence interval (common/model/scores/scores.h).
  at @0 :Float64;  # This is the k of pass@k or the p of fast_p, and otherwise 0.
  value @1 :Float64;
  low @2 :Float64;
  high @3 :Float64;
}

struct ScoreRow {
  # The scores of a set of problems. A sample is an answer, or an episode by its best turn.
  level @0 :Text;  # It is empty for all problems together.
  scored @1 :Int64;  # This many problems have a sample.
  samples @2 :Int64;
  fewestSamples @3 :Int64;  # For a larger k, pass@k uses fewer than k samples of some problems.
  compiled @4 :ScoreFigure $Record.optional;
  passAtK @5 :List(ScoreFigure);
  fastP @6 :List(ScoreFigure);
  eagerSpeedup @7 :ScoreFigure $Record.optional;  # This and the next are geometric means.
  compileSpeedup @8 :ScoreFigure $Record.optional;
  fasterSpeedup @9 :ScoreFigure $Record.optional;  # It is over the faster of those two baselines.
}

struct ScoreSummary $Record.message(26) {
  # The result of one `warpsmith score`.
  name @0 :Text;
  source @1 :Text;  # It names the model or the answers.
  device @2 :Text;
  problems @3 :Int64;
  unusable @4 :Int64;
  missingAnswers @5 :Int64;
  infrastructureFailures @6 :Int64;
  spent @7 :Spending;
  all @8 :ScoreRow;
  levels @9 :List(ScoreRow);
  publishedAtMs @10 :Int64;  # The coordinator sets it from the wall clock.
  tenant @11 :Text;  # The coordinator sets it to the tenant that the publisher is bound to, if any.
  protocols @12 :List(Protocol);  # These are the protocols of its tasks, each once.
  setAside @13 :List(SetAsideItems);
}

enum ValidationState {
  running @0;
  complete @1;
  abandoned @2;  # Its run has ended, or a restarted learner has lost its weights.
}

struct ValidationEstimates {
  # A complete round's scores with 95 % intervals that treat the task as the sampling unit
  # (common/model/scores/validation_estimates.h). A figure is null if no evaluation contributes to it. With
  # one task, the interval of a mean is unbounded, and JSON has null for an infinite end.
  meanReward @0 :ScoreFigure $Record.optional;
  correctRate @1 :ScoreFigure $Record.optional;
  fastP @2 :ScoreFigure $Record.optional;  # This and the next are over eager PyTorch.
  speedup @3 :ScoreFigure $Record.optional;
  fastPCompile @4 :ScoreFigure $Record.optional;
  # This and the next are over the baseline `compile`, and are null if it was never timed.
  speedupCompile @5 :ScoreFigure $Record.optional;
  compileTimedEvaluations @6 :Int64;  # correct evaluations that have a speed-up over `compile`
  gain @7 :ScoreFigure $Record.optional;
  # The geometric mean over tasks of this round's speed-up over eager divided by that of the first
  # complete round. The kernels of both rounds are timed again for it, back to back on one device
  # (common/model/scores/paired_timing.h). 1 means no gain. The first complete round has null.
  gainTasks @8 :Int64;  # This many tasks have a speed-up in both rounds.
  speedupFaster @9 :ScoreFigure $Record.optional;
  # It is over the faster of eager PyTorch and `compile`. It is null if `speedupCompile` is, and in a
  # round of release 0.5.
  episodeReward @10 :ScoreFigure $Record.optional;
  # It follows the run's `episodeReward`, and is that of the best turn without one.
  episodeCorrectRate @11 :ScoreFigure $Record.optional;
  # From here on, an episode counts as its best turn, as in a score. Release 0.5 has no figure by episode.
  episodeFastP @12 :ScoreFigure $Record.optional;
  episodeSpeedup @13 :ScoreFigure $Record.optional;
  episodeFastPCompile @14 :ScoreFigure $Record.optional;
  episodeSpeedupCompile @15 :ScoreFigure $Record.optional;
  gainTimedApart @16 :Bool;
  # Release 0.7 or an earlier one computed `gain` from each round's own timings, so it includes any
  # change in the machine's load.
  rewardOverBest @17 :ScoreFigure $Record.optional;
  # The mean reward minus that of the best earlier round, from the same back-to-back timings as `gain`.
  # It chooses the best checkpoint, and is null if fewer than half of the episodes could be compared.
}

struct ComparedSide {
  # One side of a PairedComparison. Every task weighs the same, and an episode counts as its best turn.
  correctRate @0 :Float64;
  meanSpeedup @1 :Float64;  # It is over eager PyTorch. An episode without a correct kernel counts as 0.
}

struct PairedComparison {
  # One line of `warpsmith compare --json`. The 95 % intervals treat the task as the sampling unit.
  base @0 :Text;  # This and the next are RUN@STEP, or RUN for a run without validation.
  other @1 :Text;
  tasks @2 :Int64;
  episodes @3 :Int64;  # of each side
  leftOutEpisodes @4 :Int64;
  # On one side, these are missing or masked, or have a kernel that was deleted or could not be timed.
  gain @5 :ScoreFigure $Record.optional;  # This and the next are as in ValidationEstimates.
  gainTasks @6 :Int64;
  meanSpeedupGain @7 :ScoreFigure $Record.optional;  # the ratio of the two sides' `meanSpeedup`
  correctDifference @8 :ScoreFigure $Record.optional;  # the difference of their `correctRate`
  before @9 :ComparedSide;
  after @10 :ComparedSide;
}

struct ValidationRound {
  # One evaluation of one version of a run's weights on its held-out tasks. The scores cover all
  # turns that were not masked, but `fastP` counts episodes by their best turn.
  number @0 :UInt32;  # from 1 on
  version @1 :PolicyVersion;
  state @2 :ValidationState;
  tasks @3 :UInt32;  # whose episodes were admitted so far
  episodes @4 :Int64;  # of the whole round; 0 until its first task is admitted
  finishedEpisodes @5 :Int64;
  evaluations @6 :Int64;  # without the masked ones
  maskedEvaluations @7 :Int64;
  timedEvaluations @8 :Int64;  # correct ones that have a speed-up
  meanReward @9 :Float64;
  correctRate @10 :Float64;
  fastP @11 :Float64;  # the share of episodes above `fastThreshold`; 0 until the round is complete
  fastThreshold @12 :Float64;
  speedup @13 :Float64;  # the geometric mean over the timed evaluations; 0 if there are none
  spent @14 :Spending;  # It does not count toward the run's limits.
  bestRound @15 :UInt32;  # the number of the round with the best checkpoint so far; 0: none
  estimates @16 :ValidationEstimates $Record.optional;
  # It is null until the round's last episode has ended, and if release 0.4 evaluated any part of the round.
  deviceModel @17 :Text;  # All rounds of a run use this model of device, so that they are comparable.
}

struct ValidationSample {
  # One evaluation of a validation round. A speed-up or a time is 0 if it was not measured.
  task @0 :Text $Record.type("TaskId");
  group @1 :UInt64 $Record.type("GroupId");  # With `episode`, it identifies the episode (AskSteps).
  episode @2 :UInt32;
  turn @3 :Int32;
  outcome @4 :Text;  # as in EvaluationPoint; `infrastructure` is masked
  reward @5 :Float64;
  speedup @6 :Float64;  # over eager PyTorch
  speedupCompile @7 :Float64;
  candidateUs @8 :Float64;  # The times are geometric means over the timed cases.
  eagerUs @9 :Float64;
  compileUs @10 :Float64;
  candidate @11 :Text;
  # The kernel's source. It is empty unless the request names a task, or if retention deleted it.
  cheated @12 :Bool;  # The evaluator caught a cheat. It is false once retention has deleted the evaluation.
}

struct ValidationSamples {
  samples @0 :List(ValidationSample);  # in the order of the run's tasks, then by episode and turn
  more @1 :Bool;  # Further samples follow the last one.
  task @2 :Task $Record.optional;  # the task that the request names
}

struct ValidationStatus {
  first @0 :ValidationRound $Record.optional;  # the first complete round
  latest @1 :ValidationRound $Record.optional;  # the last complete round
  best @2 :ValidationRound $Record.optional;  # the round of the best checkpoint
  running @3 :ValidationRound $Record.optional;  # the oldest running round
}
