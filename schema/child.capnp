# A supervisor with its children, and an oracle with its runner, over socketpairs. Descriptors travel
# beside a frame. What a compiler or a runner says is evidence to check.
@0xf486782688d2e4f9;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".DeviceFacts;
using import "device.capnp".DeviceKind;
using import "task.capnp".Task;
using import "task.capnp".KernelBenchProblem;
using import "task.capnp".LibraryUse;
using import "plan.capnp".CompiledCandidate;
using import "plan.capnp".KernelInfo;
using import "plan.capnp".ResolvedPlan;
using import "plan.capnp".CandidateForm;
using import "plan.capnp".TritonKernel;
using import "recording.capnp".Recording;
using import "recording.capnp".RecordRequest;
using import "outcome.capnp".Depth;
using import "outcome.capnp".ExtraFigures;
using import "outcome.capnp".Trial;
using import "outcome.capnp".TunedKernel;
using import "outcome.capnp".InfrastructureKind;
using import "outcome.capnp".KernelProfile;
using import "outcome.capnp".LaunchWork;
using import "outcome.capnp".Outcome;
using import "outcome.capnp".Profile;
using import "outcome.capnp".Stage;
using import "outcome.capnp".StageTime;
using import "trajectory.capnp".Action;
using import "trajectory.capnp".ArchivedKernel;
using import "trajectory.capnp".Generation;
using import "trajectory.capnp".PolicyVersion;
using import "trajectory.capnp".Step;
using import "trajectory.capnp".Turn;
using import "run.capnp".PolicySpec;
using import "worker.capnp".ServerLoad;
using import "worker.capnp".UnrecordedSpending;
using import "worker.capnp".WeightsAnnouncement;
$Cxx.namespace("warpsmith::wire");

struct CompileRequest $Record.message(5) {
  id @0 :UInt64;
  text @1 :Text;
  deviceKind @2 :DeviceKind $Record.init("DeviceKind::kHost");
  architecture @3 :Text;  # "sm_90a"; ignored on the host device
  form @4 :CandidateForm;  # With `modelNew`, the text holds the sources of the solution's extensions.
  triton @5 :TritonKernel $Record.optional;  # If set, it is compiled for a GPU in place of a text.
  launchedKernels @6 :Text;  # If set, the same host code was compiled before, and is left out now.
  countsWork @7 :Bool;  # The host device also builds CompiledCandidate::countingBinary.
}

struct CompileResult {
  union {
    compiledCandidate @0 :CompiledCandidate;
    outcome @1 :Outcome;
  }
}

struct CompileReply $Record.message(6) {
  # Exactly one of: compiled, or an outcome of Rejected, CompileError, ResourceError,
  # Infrastructure.
  id @0 :UInt64;
  result @1 :CompileResult;
  ms @2 :Float64;
}

struct GiveTask {
  # A task that later questions name by this number; kept until another has the number.
  number @0 :UInt64;
  task @1 :Task;
}

struct EvaluateRequest {
  id @0 :UInt64;
  task @1 :Task;  # left out where taskNumber names it
  compiled @2 :CompiledCandidate;
  depth @3 :Depth $Record.init("Depth::kScreen");
  taskNumber @4 :UInt64;  # given before; 0: the task is here
  lockedClockMhz @5 :UInt32;  # what the SM clock must be seen at; 0: nobody locked it
  seed @6 :UInt64;  # of everything that is drawn
  failedOn @7 :Trial $Record.optional;  # before: verified on that too
  profile @8 :Bool;  # with the device's counters, after the verdict
  look @9 :List(Int64);  # index of an output's element: a wrong one is shown from there on
  compileBaseline @10 :Bool $Record.retired;
  holdout @11 :Bool;  # A screening also verifies and times the holdout cases.
  recorded @12 :List(RecordedCase);  # The oracle asks for each other case that it needs.
  baselines @13 :List(Text);  # These compiled baselines are timed too, at any depth.
  extra @14 :ExtraFigures;
  onlyCase @15 :UInt32;  # as in EvaluationOrder (evaluator/evaluator.h)
  baselinesOnly @16 :Bool;  # There is no candidate, and the reply's log has the baselines' times.
  prepareOnly @17 :Bool;  # There is no candidate, and the oracle answers TaskQuery.prepare.
  isSecondTry @18 :Bool;  # The candidate has failed at other sizes, and this verdict is final.
}

struct RunnerAttached {
  # A file descriptor comes with it: the oracle's end of a fresh runner's socketpair.
  runner @0 :UInt64;
  library @1 :Bool;  # it can do library steps
  direct @2 :Bool;  # It executes a solution directly, and nothing else.
}

struct RecordedCase {
  request @0 :RecordRequest;
  recording @1 :Recording;
  failure @2 :Outcome $Record.optional;  # If set, there is no recording.
  code @3 :CompiledCandidate $Record.optional;  # Triton launches need it; it lacks `binary` and `hostCode`.
}

struct ToOracle $Record.message(7) {
  union {
    evaluateRequest @0 :EvaluateRequest;
    runnerAttached @1 :RunnerAttached;
    giveTask @2 :GiveTask;
    recordedCase @3 :RecordedCase;
  }
}

struct OracleReady {
  # The oracle is up.
  device @0 :DeviceFacts;
}

struct StageBegan {
  # A stage begins: if nothing more is heard for `limit`, the supervisor kills runner `runner`; the
  # oracle sees its socket close and calls the stage timed out. The limit is on the runner only.
  id @0 :UInt64;
  stage @1 :Stage $Record.init("Stage::kVerify");
  runner @2 :UInt64;
  limit @3 :Int64 $Record.type("Duration");
}

struct StageEnded {
  id @0 :UInt64;
}

struct DiscardRunner {
  # The runner must not be used again: kill it and attach the spare.
  runner @0 :UInt64;
  why @1 :Text;
  profiler @2 :Bool;  # attach one that can read the device's counters instead, for this evaluation
  library @3 :Bool;  # attach one that can do library steps instead
  direct @4 :Bool;  # A runner for direct execution is attached instead.
}

struct EvaluateReply {
  id @0 :UInt64;
  outcome @1 :Outcome $Record.init("Infrastructure{}");
  stages @2 :List(StageTime);
  log @3 :Text;
  verified @4 :UInt32;  # as in Evaluation
  failedOn @5 :Trial $Record.optional;
  profile @6 :Profile $Record.optional;
  operatorTimeShare @7 :Float64;
  tuned @8 :List(TunedKernel);
  kernelShare @9 :List(Float64) $Record.optional;  # as in Evaluation
  skippedChecks @10 :List(Text);  # The record's DeviceFacts list them too.
}

struct OracleFailed {
  # The oracle cannot work at all (no device, no toolkit): the supervisor gives the device up.
  kind @0 :InfrastructureKind $Record.init("InfrastructureKind::kDriver");
  why @1 :Text;
}

struct FromOracle $Record.message(8) {
  union {
    oracleReady @0 :OracleReady;
    stageBegan @1 :StageBegan;
    stageEnded @2 :StageEnded;
    discardRunner @3 :DiscardRunner;
    evaluateReply @4 :EvaluateReply;
    oracleFailed @5 :OracleFailed;
    recordRequest @6 :RecordRequest;  # The supervisor answers with a RecordedCase.
  }
}

enum Access {
  readOnly @0;
  readWrite @1;
}

struct BufferHandle {
  # A buffer handed over as a file descriptor: `size` bytes of data start at `offset` in a mapping
  # of `mapping_bytes`. On CUDA the descriptor exports a virtual-memory allocation, on the host
  # device it is a memfd.
  mappingBytes @0 :UInt64;
  offset @1 :UInt64;
  size @2 :UInt64;
  access @3 :Access;
  memory @4 :UInt64;  # Identifies the allocation, whose access never changes. 0 means unknown.
}

struct DirectProgram {
  # The Python that a runner for direct execution passes to its PyTorch process.
  solution @0 :Text;  # If it is empty, the problem's `Model` runs as the reference.
  problem @1 :KernelBenchProblem;  # Its source is empty for a function `solve`.
  ops @2 :LibraryUse;
}

struct LoadModule {
  # Load a binary, fresh: all device globals as the binary says. Forgets bound buffers and any
  # module loaded before. A message without code and plan does only that.
  binary @0 :Data;
  kernels @1 :List(KernelInfo);
  plan @2 :ResolvedPlan;
  reusableMemory @3 :List(UInt64);  # The runner may keep its mappings of these allocations.
  modules @4 :List(Data);  # These are as in CompiledCandidate.
  direct @5 :DirectProgram $Record.optional;
}

struct BindBuffers {
  # Map one set of buffers, in the order of plan.buffers, temps included; one descriptor each comes
  # with the message, in the same order (none for a buffer of size 0). `set` is a small number of
  # the oracle's; a set of that number is forgotten, as all are by the next LoadModule.
  set @0 :UInt32;
  buffers @1 :List(BufferHandle);
}

enum PlanPart {
  whole @0;
  setup @1;  # Only the plan's setup steps run.
  call @2;  # Only the other steps run, on what the setup steps have left in the set.
}

struct RunPlan {
  # Run the plan once on each named set, in order. Timed: cold L2 before each, each run timed on the
  # device; untimed: no flush. `dirty_shared` fills shared memory with rubbish before.
  sets @0 :List(UInt32);
  timed @1 :Bool;
  dirtyShared @2 :Bool;
  dirt @3 :UInt32;  # which rubbish for the first set; the next ones count on
  limit @4 :Int64 $Record.type("Duration");  # The runner is killed after this time. 0: unknown.
  part @5 :PlanPart;
}

struct ProfilePlan {
  # Of a profiler only: run the plan on a set, as often as its counters take.
  set @0 :UInt32;
}

struct ToRunner $Record.message(9) {
  union {
    loadModule @0 :LoadModule;
    bindBuffers @1 :BindBuffers;
    runPlan @2 :RunPlan;
    profilePlan @3 :ProfilePlan;
  }
}

struct RunnerReady {
  # Sent once, when the runner's context is up.
}

struct Done {
  runUs @0 :List(Float64);  # for a timed RunPlan: one a set
  smClockMhz @1 :Float64;  # seen on the device while timing; 0: unknown
  output @2 :Text;  # what the candidate printed, cut at a cap
}

struct Failed {
  # Load, launch or fault: LaunchError, DeviceFault, ResourceError, Rejected or Infrastructure. A
  # runner that reports a DeviceFault ends itself.
  outcome @0 :Outcome $Record.init("Infrastructure{}");
  output @1 :Text;
}

struct Profiled {
  kernels @0 :List(KernelProfile);  # one a launch
  unavailable @1 :Text;  # why figures are missing
  work @2 :List(LaunchWork);  # The host device has an entry per step of the plan instead of `kernels`.
}

struct FromRunner $Record.message(10) {
  union {
    runnerReady @0 :RunnerReady;
    done @1 :Done;
    failed @2 :Failed;
    profiled @3 :Profiled;
  }
}

struct OpenEpisode {
  # An episode begins, or goes on elsewhere than it began: then its steps are told next.
  episode @0 :UInt64;  # the supervisor's number
  run @1 :UInt64 $Record.type("RunId");
  policy @2 :PolicySpec;
  task @3 :UInt64;  # given before
  device @4 :DeviceFacts;
  archive @5 :List(ArchivedKernel);  # the fastest or most promising first
}

struct TellSteps {
  # What happened in the episode since it was last told.
  episode @0 :UInt64;
  steps @1 :List(Step);
}

struct AskMove {
  # It is the policy's turn. Any number of questions are open at once, one an episode; each is
  # answered when its answer is there.
  id @0 :UInt64;
  episode @1 :UInt64;
  seed @2 :UInt64;  # of this move's sampling: the same seed, steps and weights, the same move
  turnsLeft @3 :UInt32;  # including this one
  demonstration @4 :Text;  # the kernel to play instead of sampling one; empty: none
  oldestVersion @5 :PolicyVersion;  # The move must not come from older weights.
  submitsStarter @6 :Bool;  # If the policy shows a starter kernel, this episode only submits that one.
  exactVersion @7 :Bool;  # The move must not come from newer weights than oldestVersion either.
  demonstrationReasoning @8 :Text;  # It precedes the kernel of `demonstration`.
}

struct CloseEpisode {
  # The episode has ended or is given up: forget it, and a question of it that is open.
  episode @0 :UInt64;
}

struct LoadWeights {
  # Weights of a run's policy, as a safetensors file or a folder of shards.
  id @0 :UInt64;
  run @1 :UInt64 $Record.type("RunId");
  policy @2 :Text $Record.retired;
  version @3 :PolicyVersion;
  path @4 :Text;
  spec @5 :PolicySpec;
  forServers @6 :WeightsAnnouncement $Record.optional;  # instead of `path`, for a language model
}

struct ToPolicy $Record.message(11) {
  union {
    actRequest @0 :ActRequest $Record.retired;
    loadWeights @1 :LoadWeights;
    giveTask @2 :GiveTask;
    openEpisode @3 :OpenEpisode;
    tellSteps @4 :TellSteps;
    askMove @5 :AskMove;
    closeEpisode @6 :CloseEpisode;
  }
}

struct Move {
  id @0 :UInt64;  # of the question
  generation @1 :Generation;
  problem @2 :Text;  # instead of it: why the policy cannot write for this task, now or later
  weightsHeld @3 :Bool;  # The problem is a failed update of the server's weights, which may pass.
  servers @4 :ServerLoad $Record.optional;  # Only a trained language model's move has it.
}

struct MoveProgress {
  # The model's reply has grown, or its request is retried. The episode's deadlines start again.
  id @0 :UInt64;  # of the question
}

struct WeightsLoaded {
  id @0 :UInt64;
  run @1 :UInt64 $Record.type("RunId");
  version @2 :PolicyVersion;
  problem @3 :Text;  # empty: in use
}

struct FromPolicy $Record.message(12) {
  union {
    actReply @0 :ActReply $Record.retired;
    weightsLoaded @1 :WeightsLoaded;
    move @2 :Move;
    moveProgress @3 :MoveProgress;
    unrecordedSpending @4 :UnrecordedSpending;
  }
}

struct Episode $Record.retired {
  # This and what follows: release 0.1's questions to a policy.
  seed @0 :UInt64;
  turns @1 :List(Turn);
}

struct ActRequest $Record.retired {
  id @0 :UInt64;
  run @1 :UInt64 $Record.type("RunId");
  policy @2 :Text;
  task @3 :Task;
  device @4 :DeviceFacts;
  episodes @5 :List(Episode);
}

struct ActReply $Record.retired {
  id @0 :UInt64;
  actions @1 :List(Action);
  problem @2 :Text;
}
