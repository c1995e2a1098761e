# A suite of tasks, as a suite file says it. Expressions are kept as text and evaluated by
# common/suite against a case's dims.
@0xc7d0e1a89b3f5d21;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".Dtype;
$Cxx.namespace("warpsmith::wire");

struct NamedSize {
  name @0 :Text;
  size @1 :Int64;
}

enum InitKind {
  normal @0;
  uniform @1;
  integer @2;
  index @3;
  oneHot @4;
  mask @5;
  constant @6;
  distinctIndex @7;  # like index, without repeats in the tensor
  distinctIndexPerRow @8;  # like index, without repeats along the last dimension
  bits @9;  # every bit of an integer is random
}

struct Init {
  # How an input's content is drawn.
  #   normal    scale * N(0, 1)                       uniform   [low, high)
  #   integer   whole numbers in [low, high]          index     whole numbers in [0, bound)
  #   one_hot   one 1 a row of the last dimension     mask      1 with probability `value`, else 0
  #   constant  `value`
  # With a `fan`, normal and uniform numbers are divided by its square root, as layers initialise
  # weights. What is made of them by `then` is the content: "torch.triu(x)".
  kind @0 :InitKind;
  scale @1 :Float64 $Record.init("1");
  low @2 :Float64;
  high @3 :Float64 $Record.init("1");
  value @4 :Float64;
  bound @5 :Text;  # expression, for the index kinds
  fan @6 :Text;  # expression over the dims
  then @7 :Text;  # TorchScript over the drawn tensor `x`, of the same shape; such content is never rearranged
  # It may also be a function `draw` of `x`, an integer `seed` and dims, which may draw random numbers.
}

struct InputSpec {
  name @0 :Text;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  shape @2 :List(Text);  # expressions over the dims
  init @3 :Init;
  strides @4 :List(Text) $Record.critical("dtype");
  # Expressions over the dims, in elements, one per dimension. Empty: contiguous and row-major.
  present @5 :Text $Record.critical("dtype");
  # The name of a dim. A case omits the input where that dim is 0. Empty: always present.
}

struct ScalarSpec {
  # A number handed to reference and kernel by value: a constant, or an expression over the dims.
  name @0 :Text;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  value @2 :Float64;
  expression @3 :Text;  # when not empty, used instead of `value`
}

enum CompareKind {
  value @0;  # |got - expected| <= atol + rtol * |expected|, and the frozen error bounds
  exact @1;  # equal bits (NaN equal to NaN where equal_nan)
  indexByValue @2;  # indices may differ where the values they point at are equal (argmax, top-k)
  ulp @3;  # at most `ulps` representable numbers apart; for integers, that is their difference
  quantized @4;  # the nearest representable number to a value within tolerance of the unrounded result
}

struct OutputSpec {
  name @0 :Text;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  shape @2 :List(Text);
  rtol @3 :Float64;
  atol @4 :List(Float64) $Record.optional;  # default: rtol * RMS(expected)
  compare @5 :CompareKind;
  ulps @6 :Int32;
  indexInto @7 :Text;  # for kIndexByValue: what the indices point into, an input or TorchScript over the inputs
  orderFree @8 :Bool;  # two runs need not agree bit for bit (atomics)
  equalNan @9 :Bool;
}

struct Work {
  # The least that any kernel must do; expressions over the dims. Empty: all inputs read, all
  # outputs written, no operations counted.
  flops @0 :Text;
  readBytes @1 :Text;
  writeBytes @2 :Text;
}

enum Precision {
  # Where a baseline may round float32 to TF32, in matrix products and convolutions. The truth never
  # does.
  pytorch @0;  # as PyTorch does by itself: in cuDNN's convolutions, nowhere else
  full @1;  # nowhere
  tf32 @2;  # wherever the library can
}

enum LibraryUse {
  # Whether a candidate's steps may be a library's routines.
  allowed @0;
  none @1;
  libraries @2;  # It may call cuBLAS and cuDNN, and PyTorch's operators only on weights.
}

enum Protocol {
  # The project whose rules of evaluation a task follows (docs/scoring.md).
  warpsmith @0;
  kernelbench @1;
  cudaAgent @2 $Record.word("cuda-agent");
}

enum HostCode {
  # How the host code of a Python candidate runs.
  recorded @0;  # A recorder lists its launches, and the runner replays them.
  direct @1;  # It runs unchanged in a PyTorch process that has the device.
  auto @2;  # It runs directly only if the recorder cannot follow it.
}

enum CaseRole {
  train @0;
  holdout @1;
  edge @2;
}

struct Case {
  role @0 :CaseRole;
  dims @1 :List(NamedSize) $Record.map;
}

struct KernelBenchProblem {
  # The KernelBench problem that a task was imported from.
  source @0 :Text;  # Only a recorder executes this Python file, inside its sandbox.
  binding @1 :Text;  # This JSON maps the task's dimensions, inputs and outputs to the file's.
}

struct Task {
  id @0 :Text $Record.type("TaskId");  # "suite/task"
  inputs @1 :List(InputSpec);
  scalars @2 :List(ScalarSpec);
  outputs @3 :List(OutputSpec);
  reference @4 :Text;  # TorchScript: def reference(...)
  reference64 @5 :Text;  # optional: overrides casting inputs to fp64
  work @6 :Work;
  cudaCases @7 :List(Case);
  hostCases @8 :List(Case);  # also the simulated device's
  starter @9 :Text;  # text of a correct plain candidate; may be empty
  precision @10 :Precision;  # of its baselines
  description @11 :Text;  # for people and policies: what it computes, where it comes from
  tags @12 :List(Text);  # words to choose tasks by
  ops @13 :LibraryUse;
  referenceSource @14 :Text;  # the Python that `reference` was lowered from, for prompts; never executed
  problem @15 :KernelBenchProblem $Record.optional;  # Only a task that has it takes a ModelNew.
  allowTrivial @16 :Bool;  # Lint accepts trivial outputs and unused inputs, so no run trains on it.
  propagateNan @17 :Bool $Record.critical("precision");  # A candidate that drops a NaN is wrong.
  hostCode @18 :HostCode;
  pythonReference @19 :Bool $Record.critical("precision");
  # The `Model` of `problem` is the reference, and runs in a PyTorch process. `reference` only has a signature.
  protocol @20 :Protocol;
  constants @21 :List(Text);
  # These variables of `reference` depend on no input. A baseline computes them once, before it is timed.
  tempBytes @22 :Int64;  # Temps may take at least this many bytes on any device, as the reference needs.
}

struct Suite {
  name @0 :Text;
  tasks @1 :List(Task);
}
