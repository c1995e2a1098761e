# The conversation with a recorder: the sandboxed process that runs a candidate's host code against
# a stand-in for the CUDA runtime. Each message is one line of JSON. A recording is untrusted.
@0xe1b7a4c95d2f8063;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".DeviceFacts;
using import "device.capnp".Dtype;
using import "task.capnp".NamedSize;
using import "task.capnp".Precision;
using import "outcome.capnp".RejectionKind;
using import "plan.capnp".BufferSpec;
using import "plan.capnp".CalledLibrary;
using import "plan.capnp".MathMode;
using import "plan.capnp".OperatorArgumentKind;
using import "plan.capnp".StepKind;
using import "plan.capnp".TritonKernel;
$Cxx.namespace("warpsmith::wire");

struct AddressedBuffer {
  spec @0 :BufferSpec;
  address @1 :UInt64;  # The host code gets this pointer. It is never mapped, and 0 if the input is absent.
  bytes @2 :UInt64;
}

struct CaseScalar {
  name @0 :Text;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  value @2 :Float64;
}

struct RecordRequest {
  # One case. Every address is below 2^47, so JSON numbers hold it exactly.
  buffers @0 :List(AddressedBuffer);  # The task's inputs come first, then its outputs.
  scalars @1 :List(CaseScalar);  # They are in the task's order.
  dims @2 :List(NamedSize) $Record.map;
  dimOrder @3 :List(Text);  # The dimensions are listed in the order of their first use in a shape.
  device @4 :DeviceFacts;
  scratchAddress @5 :UInt64;  # The first allocation starts here, and `allocation_addresses.h` places the others.
  scratchStride @6 :UInt64;
  calls @7 :UInt32;  # A ModelNew is called at most this often, and at least once.
  firstConfig @8 :UInt32;  # Each autotuner records its configurations from this index on.
  tempLimitBytes @9 :UInt64;  # The allocations that are in use at once may take this much.
  precision @10 :Precision;  # PyTorch's TF32 settings start from this.
}

struct Allocation {
  bytes @0 :UInt64;
  dtype @1 :Dtype $Record.init("Dtype::kUint8");
  line @2 :UInt32;
}

struct RecordedTensor {
  address @0 :UInt64;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  shape @2 :List(Int64);
  strides @3 :List(Int64);  # There is one stride per dimension, in elements.
}

struct RecordedOperand {
  kind @0 :OperatorArgumentKind;
  tensors @1 :List(RecordedTensor);
  integers @2 :List(Int64);
  reals @3 :List(Text);  # A real is written as text, because JSON has no infinity.
  text @4 :Text;
}

struct RecordedTensorMap {
  # The arguments of a call of cuTensorMapEncodeTiled. The stand-in fills the 128-byte map with
  # kTensorMapMarker and the map's index, so that the map is found again in a kernel's arguments.
  address @0 :UInt64;
  dataType @1 :UInt32;
  shape @2 :List(UInt64);
  strideBytes @3 :List(UInt64);
  box @4 :List(UInt32);
  elementStrides @5 :List(UInt32);
  interleave @6 :UInt32;
  swizzle @7 :UInt32;
  l2Promotion @8 :UInt32;
  outOfBoundsFill @9 :UInt32;
}

enum StreamOperationKind {
  createBlocking @0;  # The new stream synchronizes with the default stream. Other streams do not.
  record @1;
  wait @2;  # The stream waits for the event's latest record.
  synchronizeStream @3;
  synchronizeEvent @4;
  synchronizeDevice @5;
  allocateAsync @6;  # Steps that use the allocation must be ordered after this point of the stream.
  freeAsync @7;  # Steps that use the allocation must be ordered before this point of the stream.
  free @8;  # No later step may use the allocation.
  release @9;  # The tensors at the addresses are destroyed, and PyTorch allocates another one.
  reuse @10;  # PyTorch gives the memory of the first address to the tensor at the second.
  enter @11;  # A call begins. The caller writes the buffers at the addresses on the stream.
  leave @12;  # The call returns. The caller reads the buffers at the addresses on the stream.
}

struct StreamOperation {
  # A call of host code that orders steps, or that begins or ends the lifetime of memory.
  kind @0 :StreamOperationKind;
  line @1 :UInt32;
  stream @2 :UInt32;  # Streams count from 1 in the order of their creation.
  event @3 :UInt32;
  addresses @4 :List(UInt64);
}

struct RecordedStep {
  kind @0 :StepKind;
  line @1 :UInt32;  # This is the source line of the call, or 0 if it is unknown.

  kernel @2 :Int32;  # This is an index into CompiledCandidate::kernels.
  grid @3 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  block @4 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  cluster @5 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  sharedBytes @6 :UInt64;
  arguments @7 :List(Text);  # Each holds the bytes of one parameter in hexadecimal, in memory order.
  cooperative @8 :Bool;
  carveoutPercent @9 :Int32 = -1;
  stream @10 :UInt32;  # The default stream is 0.

  # A memset, a copy or an upload covers `rows` rows of `bytes` bytes each.
  destination @11 :UInt64;
  source @12 :UInt64;
  bytes @13 :UInt64;
  rows @14 :UInt64 = 1;
  destinationPitch @15 :UInt64;
  sourcePitch @16 :UInt64;
  data @17 :Text;  # This is a memset's byte or an upload's bytes, in hexadecimal.
  symbol @18 :Text;  # If set, `destination` is an offset into this __constant__ or __device__ variable.

  operatorName @19 :Text;  # This is an ATen name with its overload, such as "add.Tensor".
  operands @20 :List(RecordedOperand);  # They follow the operator's schema.
  results @21 :List(RecordedTensor);
  triton @22 :Bool;  # In this launch, `kernel` is an index into Recording::tritonKernels.
  descriptors @23 :List(RecordedTensorMap);  # Each stands for one empty argument of a Triton launch.
  tuning @24 :Int32 = -1;  # The step runs only if this entry of Recording::tunings selects `config`.
  config @25 :UInt32;

  # This many of Recording::streamOperations precede the step. The tracer defers some writes, so
  # the number may be lower than that of an earlier step.
  operationsBefore @26 :UInt32;
  besideCapture @27 :Bool;  # Another stream was capturing a graph, which does not hold this step.
  library @28 :CalledLibrary;  # This member and the next belong to an operator.
  math @29 :MathMode $Record.optional;
  benchmark @30 :Bool;  # The step belongs to an autotuner's benchmark in a candidate that is called once.
}

struct Tuning {
  # One choice of `triton.autotune`. It holds for all launches with the same tuning key.
  kernel @0 :Text;
  configs @1 :List(Text);  # Each describes a configuration. An empty text marks one that is skipped.
  total @2 :UInt32;  # The autotuner has this many configurations after pruning.
  next @3 :UInt32;  # This is the autotuner's index of the first one that the recording omits.
}

struct RecordedCall {
  # A call of a ModelNew after its first.
  arguments @0 :List(UInt64);  # This is each input's address in this call, or 0 for a weight.
  steps @1 :List(RecordedStep);
  results @2 :List(RecordedTensor);
}

struct Recording {
  allocations @0 :List(Allocation);
  steps @1 :List(RecordedStep);
  tensorMaps @2 :List(RecordedTensorMap);
  results @3 :List(RecordedTensor);  # A ModelNew returns one per output. A launcher returns none.
  problem @4 :Text;  # If set, the candidate is rejected for this reason, which names the line.
  error @5 :Text;  # If set, the host code raised or aborted with this message.
  output @6 :Text;  # This is what the host code printed.
  tritonKernels @7 :List(TritonKernel);
  tunings @8 :List(Tuning);
  compileError @9 :Text;  # If set, Triton's front end failed with this message.
  laterCalls @10 :List(RecordedCall);  # `steps` and `results` are those of the first call.
  readInputs @11 :List(UInt32);  # Host code has used the `value` of these inputs.
  problemKind @12 :RejectionKind;  # Any limit of the recorder is `unsupported`.
  streamOperations @13 :List(StreamOperation);  # These are those of all calls.
}
