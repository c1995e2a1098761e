# What a candidate file says, and what it becomes for one case on one device once its expressions
# are evaluated.
@0xd94a1b7c3e6f8a31;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
using import "device.capnp".DeviceKind;
using import "device.capnp".Dtype;
using import "task.capnp".Precision;
$Cxx.namespace("warpsmith::wire");

struct NamedText {
  name @0 :Text;
  text @1 :Text;
}

enum LibraryOp {
  # A routine of PyTorch's that does a step in place of a kernel.
  none @0;
  mm @1;
  addmm @2;
  bmm @3;
  baddbmm @4;
  linear @5;
  conv1d @6;
  conv2d @7;
  conv3d @8;
  convTranspose1d @9;
  convTranspose2d @10;
  convTranspose3d @11;
  scaledDotProductAttention @12;
}

struct NamedSizes {
  name @0 :Text;
  sizes @1 :List(Text);
}

struct LaunchSpec {
  # A step: the launch of a kernel, or a library routine's.
  kernel @0 :Text;  # name expression: softmax_rows<8>
  grid @1 :List(Text);  # one to three expressions
  block @2 :List(Text);  # one to three
  shared @3 :Text $Record.init("\"0\"");  # dynamic shared memory, bytes
  cluster @4 :List(Text);  # empty: none
  args @5 :List(Text);  # buffer names or expressions
  op @6 :LibraryOp;  # not none: only args, out and settings count
  out @7 :Text;  # the output or temp that the routine writes
  settings @8 :List(NamedSizes) $Record.map;  # of a convolution: stride, padding ...
}

struct TempSpec {
  name @0 :Text;
  dtype @1 :Dtype $Record.init("Dtype::kFloat32");
  shape @2 :List(Text);
}

struct Plan {
  let @0 :List(NamedText);  # in order: later ones may use earlier
  launches @1 :List(LaunchSpec);
  temps @2 :List(TempSpec);
  zero @3 :List(Text);  # outputs or temps zero-filled before the launches
  options @4 :List(Text);  # These are nvcc options from the allow-list, one word each.
}

enum ParameterType {
  # A kernel parameter's type, from the kernel's function type as the compiler saw it.
  pointer @0;
  int8 @1;
  uint8 @2;
  int16 @3;
  uint16 @4;
  int32 @5;
  uint32 @6;
  int64 @7;
  uint64 @8;
  float32 @9;
  float64 @10;
  float16 @11;
  bFloat16 @12 $Record.word("bfloat16");
  bool @13;
  unsupported @14;
  float8E4m3fn @15;
  float8E5m2 @16;
  aggregate @17;  # A struct that is passed by value. Only a recorded launch can supply it.
}

struct TritonKernel {
  # One specialization of a Triton kernel, as Triton's front end emits it. It is untrusted.
  name @0 :Text;
  ir @1 :Text;
  parameters @2 :List(ParameterType);  # A tensor descriptor is an aggregate of 128 bytes.
  warps @3 :UInt32 = 4;
  ctas @4 :UInt32 = 1;
  stages @5 :UInt32 = 3;
  maxRegisters @6 :UInt32;  # The value 0 sets no limit.
  fuseFloats @7 :Bool = true;  # The compiler may emit fused multiply-adds.
  tf32 @8 :Bool;  # A float32 `tl.dot` rounds its inputs to TF32. Only feedback uses this.
}

struct DescriptorLayout {
  # The compiler chooses these parts of the tensor map for a Triton tensor descriptor.
  dataType @0 :UInt32;
  box @1 :List(UInt32);  # The innermost dimension comes first.
  swizzle @2 :UInt32;
}

struct TritonLayout {
  # How a compiled Triton kernel is launched.
  module @0 :UInt32;  # This is an index into CompiledCandidate::modules.
  threads @1 :UInt32 = 1;
  sharedBytes @2 :UInt32;  # This shared memory is dynamic.
  scratchBytes @3 :UInt32;  # Each block needs this much global memory.
  descriptors @4 :List(DescriptorLayout);  # There is one per tensor descriptor among the parameters.
}

struct KernelInfo {
  name @0 :Text;  # as the plan writes it
  symbol @1 :Text;  # lowered name in the binary
  parameters @2 :List(ParameterType);
  registers @3 :Int32 $Record.init("-1");
  # From the compiler's report; -1 where the device kind has no such thing.
  spillBytes @4 :Int32 $Record.init("-1");
  staticSharedBytes @5 :Int32 $Record.init("-1");
  localBytes @6 :Int32 $Record.init("-1");
  maxThreadsPerBlock @7 :Int32 $Record.init("-1");
  pointees @8 :List(ParameterType);
  # One a parameter: the type of the numbers that a pointer points at; unsupported where it is no
  # pointer, or one to something else. Empty: not told.
  parameterBytes @9 :List(UInt32);  # This is each parameter's size. Empty: no aggregate parameter.
  triton @10 :TritonLayout $Record.optional;
  atomics @11 :Bool;  # The compiled kernel has an atomic operation. Only kernels that host code launches set it.
}

enum CandidateForm {
  plan @0;  # Device code with a launch plan in a comment.
  launcher @1;  # CUDA with a host function that takes the task's buffers and sizes.
  modelNew @2;  # A KernelBench solution.
  pythonFunction @3;  # Python with a function `solve` that takes the task's tensors.
}

struct DeviceVariable {
  # A __constant__ or __device__ variable that host code fills with cudaMemcpyToSymbol.
  name @0 :Text;
  symbol @1 :Text;  # This is its name in the binary.
  bytes @2 :UInt64;
}

struct CompiledCandidate {
  # What a compiler child returns for a candidate that compiles.
  deviceKind @0 :DeviceKind $Record.init("DeviceKind::kHost");
  architecture @1 :Text;  # "sm_90a"; "x86_64" on the host device
  plan @2 :Plan;
  kernels @3 :List(KernelInfo);
  binary @4 :Data;  # cubin, or the host device's executable
  log @5 :Text;  # warnings
  form @6 :CandidateForm;  # Unless it is `plan`, the plan is empty and each case is recorded.
  hostCode @7 :Data;  # This is a launcher's recorder program, or a ModelNew's extension library.
  variables @8 :List(DeviceVariable);
  modules @9 :List(Data);  # Each holds a Triton kernel: a cubin, or IR text on the host device.
  # These two let another process compile the device part of a candidate with host code.
  deviceSource @10 :Text;  # It ends with its compiler options, in a `// nvcc-options:` line.
  deviceKernels @11 :List(Text);  # These are the name expressions of `kernels` in that source.
  launchedKernels @12 :Text;  # It lists the kernels that the host code uses, for CompileRequest.
  directSource @13 :Text;  # If set, this Python runs directly, and nothing was compiled.
  # The host device sets these two for a profile.
  countingBinary @14 :Data;  # This executable counts its arithmetic and its memory accesses.
  whyScalar @15 :List(Text);  # Each kernel has an entry, as in StepProfile.
  atomics @16 :Bool $Record.retired;
}

enum BufferRole {
  # A buffer that a candidate sees.
  input @0;
  output @1;
  temp @2;
}

struct BufferSpec {
  name @0 :Text;
  role @1 :BufferRole;
  dtype @2 :Dtype $Record.init("Dtype::kFloat32");
  shape @3 :List(Int64);
  zero @4 :Bool;
  strides @5 :List(Int64);  # in elements, one per dimension; empty: contiguous and row-major
  absent @6 :Bool;  # an optional input that the case omits; kernels get a null pointer
  value @7 :List(Float64) $Record.optional;
  # A one-element input holds this value in every run, because host code reads it.
  seed @8 :UInt64;  # If it is not 0, this input has the same data in every run, drawn from this seed.
  gaps @9 :List(UInt64);
  # A temp that holds several allocations has gaps between them, which no step may write. Each gap is
  # two entries: the offset of its first byte, and the offset after its last.
  weight @10 :Bool;  # In a recorded plan, this input holds parameters or buffers of the problem's module.
}

struct EmbeddedPointer {
  # A device pointer inside an aggregate.
  at @0 :UInt32;  # This is the pointer's byte offset in the aggregate.
  buffer @1 :Int32;
  offset @2 :Int64;  # It points this many bytes into the buffer.
}

struct EmbeddedTensorMap {
  # A TMA tensor map inside an aggregate. The runner encodes it for each buffer set.
  at @0 :UInt32;
  buffer @1 :Int32;
  offset @2 :Int64;
  dataType @3 :UInt32;
  shape @4 :List(UInt64);
  strideBytes @5 :List(UInt64);
  box @6 :List(UInt32);
  elementStrides @7 :List(UInt32);
  interleave @8 :UInt32;
  swizzle @9 :UInt32;
  l2Promotion @10 :UInt32;
  outOfBoundsFill @11 :UInt32;
}

struct ResolvedArgument {
  buffer @0 :Int32 $Record.init("-1");  # index into ResolvedPlan::buffers, or -1 for a scalar
  type @1 :ParameterType;
  bits @2 :Data $Record.array(8);  # the scalar's bytes, little endian, SizeOf(type) of them used
  offset @3 :Int64;  # A pointer points this many bytes into its buffer. Without a buffer it is null.
  aggregate @4 :Data;  # These are the bytes of an aggregate, or those that an upload writes.
  pointers @5 :List(EmbeddedPointer);
  tensorMaps @6 :List(EmbeddedTensorMap);
}

enum StepKind {
  launch @0;  # A kernel launch, or the library routine `op`.
  memset @1;
  copy @2;  # A copy within the device.
  upload @3;  # A copy of host constants to the device.
  operatorCall @4;  # An ATen operator that a ModelNew keeps.
}

struct Transfer {
  # A memset, copy or upload of `rows` rows of `bytes` bytes. The step's first argument is the
  # destination. The second is a copy's source, a memset's byte or an upload's data.
  bytes @0 :UInt64;
  rows @1 :UInt64 = 1;
  destinationPitch @2 :UInt64;
  sourcePitch @3 :UInt64;
  symbol @4 :Text;  # If set, the destination is this device variable, at the first argument's offset.
}

struct BufferView {
  buffer @0 :Int32;
  offset @1 :Int64;  # The view starts this many bytes into the buffer.
  dtype @2 :Dtype $Record.init("Dtype::kFloat32");
  shape @3 :List(Int64);
  strides @4 :List(Int64);  # There is one stride per dimension, in elements.
}

enum OperatorArgumentKind {
  none @0;
  tensor @1;
  tensors @2;
  integer @3;  # This kind also holds a dtype, layout or memory format, by PyTorch's number.
  integers @4;
  real @5;
  reals @6;
  boolean @7;
  booleans @8;
  text @9;
  device @10;  # The runner substitutes its own device.
}

struct OperatorArgument {
  kind @0 :OperatorArgumentKind;
  tensors @1 :List(BufferView);
  integers @2 :List(Int64);
  reals @3 :List(Float64);
  text @4 :Text;
}

enum CalledLibrary {
  # The library whose function the host code has called.
  pytorch @0;
  cublas @1;  # This includes cuBLASLt.
  cudnn @2;
}

enum Tf32Request {
  inherited @0;  # The task's `precision` decides, or under `load_kernel` the caller's settings.
  allowed @1;
  forbidden @2;
}

struct MathMode {
  # The settings with which the host code has called a product, a convolution or attention.
  tf32 @0 :Tf32Request;
  halfAccumulation @1 :Bool;  # A product of float16 matrices accumulates in float16.
  fullReduction @2 :Bool;  # A product of 16-bit matrices adds its split sums in float32.
  attentionBackends @3 :List(UInt32);
  # Attention may use only these, by PyTorch's numbers. Empty: PyTorch's default.
}

struct OperatorCall {
  name @0 :Text;  # This is an ATen name with its overload, such as "add.Tensor".
  arguments @1 :List(OperatorArgument);  # They follow the operator's schema.
  results @2 :List(BufferView);
  library @3 :CalledLibrary;
  math @4 :MathMode;
}

struct Convolution {
  # One number a spatial dimension, but for the groups.
  stride @0 :List(Int64);
  padding @1 :List(Int64);
  dilation @2 :List(Int64);
  outputPadding @3 :List(Int64);  # of a transposed one
  groups @4 :Int64 = 1;
}

struct Attention {
  # These are the settings of scaled_dot_product_attention.
  isCausal @0 :Bool;
  enableGqa @1 :Bool;
  scale @2 :Float64;
}

struct ResolvedLaunch {
  kernel @0 :Int32;  # index into CompiledCandidate::kernels; of no meaning for a library step
  grid @1 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  block @2 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  cluster @3 :List(UInt32) $Record.array(3) $Record.init("1, 1, 1");
  sharedBytes @4 :UInt32;
  arguments @5 :List(ResolvedArgument);  # of a library step: its operands, then what it writes
  op @6 :LibraryOp;
  convolution @7 :Convolution;
  kind @8 :StepKind;
  transfer @9 :Transfer;
  call @10 :OperatorCall;
  cooperative @11 :Bool;
  carveoutPercent @12 :Int32 = -1;  # This is the preferred shared-memory carveout; -1 leaves the default.
  attention @13 :Attention;
  setup @14 :Bool;
  # The step depends only on weights, and the solution keeps its result between calls. Such steps
  # come first in a plan, and are not timed.
}

struct ResolvedPlan {
  # A plan for one case on one device. Buffers: the task's inputs, its outputs, then the temps. A
  # launch whose grid is empty (a case of zero elements) is left out.
  buffers @0 :List(BufferSpec);
  launches @1 :List(ResolvedLaunch);
  precision @2 :Precision;  # where library steps may round to TF32
  code @3 :UInt32;  # This selects the kernels in CasePlans::CodeOf. The value 0 is the candidate's binary.
  lastBlocksOnly @4 :Bool;  # The host device runs one block per launch, and leaves the buffers sparse.
  directCase @5 :Text;  # For direct execution, this is the case's RecordRequest in JSON.
  timed @6 :Bool;
  # Library steps get the baseline's cuDNN settings. Otherwise they are deterministic, so that two runs agree bitwise.
  tempLimitBytes @7 :Int64;  # The temps and the memory of library steps may take this much together.
}
