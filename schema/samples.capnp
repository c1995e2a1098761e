# A run's finished episodes with their rewards, advantages and fates, as a client asks for them.
@0xc84f1d6b27a9e353;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "learner.capnp".TurnUse;
$Cxx.namespace("warpsmith::wire");

enum SampleFate {
  pending @0;  # It waits for a step, or no checkpoint holds its step yet.
  trained @1;  # It was in a step's batch. Each turn's `use` says what the step did with it.
  stale @2;
  dropped @3;  # It had no reward or no peer, or dynamic sampling replaced its group.
  unused @4;  # Its run does not train, or ended before a checkpoint held it.
  unknown @5;  # A step consumed it, but that step's report is missing.
}

struct SampleId $Record.ordered {
  group @0 :UInt64 $Record.type("GroupId");
  episode @1 :UInt32;
}

struct GetTrainingSamples {
  # Asks for a page of the episodes that pass all given filters. Answered by TrainingSamples.
  run @0 :UInt64 $Record.type("RunId");
  task @1 :Text;  # a task's id, or its name without the suite
  outcome @2 :Text;  # At least one turn has this outcome.
  fate @3 :List(SampleFate) $Record.optional;
  step @4 :List(UInt64) $Record.optional;  # as in TrainingSample
  group @5 :List(UInt64) $Record.optional;
  episode @6 :List(UInt32) $Record.optional;
  after @7 :SampleId $Record.optional;  # the last sample of the previous page
  count @8 :UInt32;  # the most samples to return; 0: as many as fit into a page
  newestFirst @9 :Bool;
  conversations @10 :Bool;  # The samples have their `messages`.
  suite @11 :Text;
  cheated @12 :Bool;  # This filter, the next and `outcome` must hold for one and the same turn.
  cutOff @13 :Bool;
  turn @14 :List(UInt32) $Record.optional;  # That turn must be this one, as in RolloutSlice.
  groupWithoutGradient @15 :Bool;
}

struct SampleTurn {
  # A generation that was evaluated, or that the learner reported.
  turn @0 :UInt32;  # the index among the episode's generations
  outcome @1 :Text;  # as in EvaluationPoint; empty without an evaluation, as for a tool call
  speedup @2 :Float64;  # over eager PyTorch; 0 if it was not measured
  reward @3 :List(Float64) $Record.optional;  # by the run's `reward`; null without an evaluation, or if masked
  learnerReward @4 :List(Float64) $Record.optional;  # the `reward` of TrainedTurn
  advantage @5 :List(Float64) $Record.optional;  # It is null unless `use` is `trained`.
  use @6 :TurnUse;
  cheated @7 :Bool;  # The evaluator caught a cheat in the candidate, or in a tool call that led to it.
  cutOff @8 :Bool;  # as in Judged
}

struct SampleMessage {
  turn @0 :UInt32;  # as in SampleTurn
  role @1 :Text;  # system, user, assistant, tool_call, tool or evaluator
  content @2 :Text;
}

struct TrainingSample {
  # One finished episode. Those of validation rounds are not among them.
  group @0 :UInt64 $Record.type("GroupId");
  episode @1 :UInt32;
  task @2 :Text $Record.type("TaskId");
  fate @3 :SampleFate;
  sampledStep @4 :UInt64;  # the step of the oldest weights that sampled any of it
  step @5 :List(UInt64) $Record.optional;  # This step trained on it, or discarded it.
  noGradient @6 :Text;  # from that step's report
  turns @7 :List(SampleTurn);
  messages @8 :List(SampleMessage);
  messagesProblem @9 :Text;  # It says why `messages` lacks a part of the conversation.
  groupWithoutGradient @10 :Bool;  # Its step gave no turn of its group an advantage.
}

struct TrainingSamples {
  samples @0 :List(TrainingSample);  # in the order of group and episode
  more @1 :Bool;  # Further samples follow the last one.
}
