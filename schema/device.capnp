# Element types, kinds of device, what is known of one device, and how a GPU is just now.
@0xb31c6f0a5d2e4f11;

using Cxx = import "/capnp/c++.capnp";
using Record = import "record.capnp";
$Cxx.namespace("warpsmith::wire");

enum Dtype {
  float64 @0;
  float32 @1;
  float16 @2;
  bFloat16 @3 $Record.word("bfloat16");
  int64 @4;
  int32 @5;
  int16 @6;
  int8 @7;
  uint8 @8;
  bool @9;
  float8E4m3fn @10;  # 4 exponent and 3 mantissa bits, no infinities
  float8E5m2 @11;  # 5 exponent and 2 mantissa bits
  uint16 @12;
  uint32 @13;
  uint64 @14;
}

enum DeviceKind {
  # Where a candidate runs. Every record names it; figures of two kinds are never compared.
  cuda @0;
  host @1;
  simulated @2;
}

enum ClockMode {
  locked @0;
  observed @1;
}

struct DeviceFacts {
  kind @0 :DeviceKind $Record.init("DeviceKind::kHost");
  index @1 :Int32;  # ordinal on its host
  name @2 :Text;  # "NVIDIA H200", "AMD EPYC ..."
  uuid @3 :Text;  # empty where the device kind has none
  architecture @4 :Text;  # "sm_90a", "x86_64"
  smCount @5 :Int32 $Record.init("1");  # host: cores of the lane
  warpSize @6 :Int32 $Record.init("32");
  maxThreadsPerBlock @7 :Int32 $Record.init("1024");
  maxSharedBytes @8 :Int64 $Record.init("48 * 1024");  # opt-in limit of one block
  reservedSharedBytes @9 :Int64;  # taken by the system from each block
  memoryBytes @10 :Int64;
  l2Bytes @11 :Int64;
  peakBandwidthBytesPerS @12 :Float64;  # by clock and bus width; 0: unknown
  peakFlopsPerS @13 :Float64;  # 0: unknown
  clockMode @14 :ClockMode $Record.init("ClockMode::kObserved");
  driver @15 :Text;  # version texts, for the record
  toolkit @16 :Text;
  evaluator @17 :Text;  # release and revision of the programs that judge there
  triton @18 :Text;  # This is the version of Triton at the device's worker, or empty if it has none.
  skippedChecks @19 :List(Text);  # The device cannot run these checks, which its kind usually runs.
}

struct MissingPart {
  # A part of the installation that a worker lacks (common/model/devices/worker_parts.h).
  part @0 :Text;
  why @1 :Text;  # It names the cause and the remedy.
}

enum ClockHold {
  # Whether the lock that clockd set on a clock is seen to hold.
  free @0;  # it set none
  held @1;
  idle @2;  # the GPU rests, and its clock may be lower: only work can tell
  unverified @3;  # set, and the clock is another one, or nobody can read it
}

struct GpuState {
  # A GPU as clockd sees it, or a worker, which leaves out what is locked.
  uuid @0 :Text;
  pciBusId @1 :Text;
  lockedMhz @2 :UInt32;  # by clockd; 0: not locked
  smClockMhz @3 :UInt32;  # just now; 0: unknown
  hold @4 :ClockHold;
  slowedBy @5 :List(Text);  # what keeps the clock down: "sw_power_cap", "hw_thermal_slowdown"
  temperatureC @6 :Int32;  # 0: unknown
  powerW @7 :Float64;  # 0: unknown
  eccErrors @8 :UInt64;  # that could not be corrected, since the driver was loaded
  fault @9 :Text;  # It says why the GPU must not be used, and is empty for a healthy one.
}
