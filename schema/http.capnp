# What programs ask the gateway over HTTP, and what it answers besides the records of the other files
# (docs/api.md). These travel as JSON only.
@0xd95a1c7e40b3f286;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "client.capnp".Wait;
using import "outcome.capnp".Depth;
using import "outcome.capnp".NamedValue;
using import "plan.capnp".NamedText;
using import "run.capnp".DeviceFilter;
using import "outcome.capnp".TaskQuery;
using import "run.capnp".Priority;
using import "task.capnp".HostCode;
using import "task.capnp".Protocol;
$Cxx.namespace("warpsmith::wire");

struct EvaluationRequest {
  # Candidates of one task that somebody wants judged.
  task @0 :Text;  # "suite/task" of a suite that the gateway has, or a task of `suite`
  suite @1 :Text;  # the text of a suite file, for a task of one's own
  candidates @2 :List(Text);
  device @3 :Text $Record.init("\"auto\"");
  depth @4 :Depth $Record.init("Depth::kMeasure");
  seed @5 :UInt64;  # of an evaluation that is run again; 0: each has a fresh one
  profile @6 :Bool;  # with the device's counters
  deadline @7 :Int64 $Record.type("Duration");  # what has no verdict by then gets none. 0: none
  priority @8 :Priority;
  tenant @9 :Text;  # who shares the cluster with others
  needs @10 :DeviceFilter;
  replies @11 :Bool;  # the candidates are whole replies of a model; the gateway extracts each kernel
  suiteDigest @12 :Text;  # in place of `suite`: the SHA-256 of a text that was sent earlier, in hex
  problem @13 :Text;  # In place of `suite`, this is the source of a KernelBench problem.
  exactSizes @14 :Bool;  # The host device also judges at the problem's own sizes.
  baselines @15 :List(Text);  # These are timed beside eager PyTorch: `compile`, `max-autotune`.
  reward @16 :Text;  # A reward formula. Each result's `rewards` has its value under the formula's text.
  compileOnly @17 :Bool;  # It needs the depth `verify`. The outcome `correct` then means that it compiles.
  look @18 :List(Int64);  # The report of a wrong output shows its elements from this index on.
  tolerance @19 :List(Float64) $Record.optional;  # It replaces `rtol` and `atol` of the floating-point outputs.
  hostCode @20 :List(HostCode) $Record.optional;  # It replaces the task's `host_code`.
  query @21 :TaskQuery;  # It needs `compile_only`. The candidates are ignored, and each result's `log` has the answer.
  protocol @22 :Protocol;  # The `problem` is judged by this project's rules.
  dtype @23 :Text;  # The `problem`'s module and inputs are cast to `float16` or `bfloat16`.
}

struct RepliesRequest {
  # Whole replies of a language model, from which the kernels are to be extracted.
  replies @0 :List(Text);
}

struct EpisodeRequest {
  # One reply of a model, in an episode that an external trainer plays.
  tools @0 :List(Text);  # This member and the next three are as in a run file.
  toolCalls @1 :UInt32 $Record.init("30");
  turns @2 :Int32 $Record.init("1");
  reward @3 :Text $Record.init("\"hybrid\"");
  state @4 :Text;  # of the previous EpisodeProgress; empty for the first reply
  reply @5 :Text;
  cutOff @6 :Bool;  # The reply reached its token limit.
  calls @7 :UInt32;  # The reply has so many tool calls. Only the first one runs.
  tool @8 :Text;  # of the first call
  arguments @9 :Text;  # of the first call, as JSON
  prelude @10 :Text;  # the result of a call of the tool `prelude`
  evaluation @11 :Text;  # the result of the evaluation that EpisodeProgress asked for, as JSON
}

struct EpisodeEvaluation {
  # An evaluation that an episode needs. The members are as in EvaluationRequest.
  candidate @0 :Text;
  depth @1 :Depth;
  compileOnly @2 :Bool;
  profile @3 :Bool;
  look @4 :List(Int64);
  reward @5 :Text;
  query @6 :TaskQuery;
}

struct EpisodeRewards {
  # The reward of the episode so far, for each value of a run's `episode_reward`.
  best @0 :Float64;
  last @1 :Float64;
  mean @2 :Float64;
}

struct EpisodeProgress {
  # The consequences of an EpisodeRequest.
  evaluate @0 :EpisodeEvaluation $Record.optional;  # If it is set, the other members are unchanged or empty.
  state @1 :Text;
  toolResults @2 :List(Text);  # one for each call. Without any, the reply has ended its turn.
  reward @3 :Float64;  # of that turn
  candidateFromTool @4 :Bool;  # The reply had no candidate, so a kernel of a tool call was submitted.
  masked @5 :Bool;  # An infrastructure failure has ended the episode, which must not be trained on.
  ended @6 :Bool;
  refusal @7 :Text;  # The turn was rejected with this feedback, because its edits did not apply.
  episodeRewards @8 :EpisodeRewards $Record.optional;  # It is set if the reply has ended a turn with a reward.
}

struct SuiteRequest {
  # A suite that the gateway is to parse.
  suite @0 :Text;  # the text of a suite file
  suiteDigest @1 :Text;  # as in EvaluationRequest
  task @2 :Text;  # the only task to return; empty: all
  problem @3 :Text;  # This member and the next are as in EvaluationRequest.
  exactSizes @4 :Bool;
  protocol @5 :Protocol;  # This member and the next are as in EvaluationRequest.
  dtype @6 :Text;
}

struct EvaluationPage {
  # Some of the candidates of an EvaluationRequest, with what is known of them.
  id @0 :Text;
  candidates @1 :UInt64;  # of the whole request
  first @2 :UInt64;  # of this page, from 0
  count @3 :UInt64;
  ended @4 :Bool;  # each of the page has its result
  waits @5 :List(Wait);  # why they are not worked on
}

struct CandidateResult {
  # Stands before the members of its Evaluation, as `warpsmith eval --json` writes them.
  index @0 :UInt64;  # its place among the candidates, from 0
  job @1 :UInt64 $Record.type("JobId");
  error @2 :Text;  # why nobody judged it; then there is no Evaluation
  rewards @3 :List(NamedValue) $Record.map;
  # By the name of the formula. Empty: the outcome is nobody's fault, and no reward.
}

struct StreamEnd {
  # The last event of a stream of results.
  candidates @0 :UInt64;
  outcomes @1 :List(NamedCount) $Record.map;  # how many ended so; "no result" too
}

struct NamedCount {
  name @0 :Text;
  count @1 :UInt64;
}

struct RunRequest {
  # A training run, as `warpsmith run FILE` submits it.
  file @0 :Text;  # the text of a run file
  files @1 :List(NamedText) $Record.map;  # suites and starters that it names, by these names
  filesDigest @2 :Text;  # in place of `files`: the digest of files that were sent earlier
}

struct SuiteSummary {
  name @0 :Text;
  tasks @1 :List(Text);  # "suite/task"
}

struct ProblemDetails {
  # An error (RFC 9457).
  type @0 :Text $Record.init("\"about:blank\"");
  title @1 :Text;
  status @2 :Int32;
  detail @3 :Text;  # what is wrong, and what to do
}
