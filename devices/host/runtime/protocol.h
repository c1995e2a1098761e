// How a runner (devices/host/candidate_process) drives a candidate's process. The runner starts the
// executable with a page of shared memory and a SOCK_SEQPACKET socket, sends a Command and waits
// for its Answer. Whatever comes back, on the socket or in the page, is evidence: a kernel can
// write over its whole process.
//
// Plain records only: both sides are of one build.
#pragma once

#include <linux/filter.h>

#include <cstdint>

namespace warpsmith::host {

constexpr int kControlFd = 3;
constexpr int kSocketFd = 4;

constexpr uint32_t kMaxHostBuffers = 96;
constexpr uint32_t kMaxHostSteps = 65536;
constexpr uint32_t kMaxHostArguments = 64;
constexpr uint32_t kMaxHostArgumentBytes = 10 * 1024;  // This includes the padding between them.
constexpr uint32_t kMaxHostArgumentAlignment = 128;
constexpr uint32_t kMaxHostSets = 64;
constexpr uint32_t kMaxHostThreads = 1024;  // of a block
constexpr uint32_t kMaxHostWorkers = 256;
constexpr uint32_t kMaxHostShared = 99 * 1024;        // dynamic shared memory, bytes
constexpr uint32_t kMaxHostStaticShared = 48 * 1024;  // as on every GPU before sm_90
// Room for dynamic shared memory, with a margin in which an overrun of the largest size shows.
constexpr uint32_t kReservedSharedBytes = kMaxHostShared + 1024;
constexpr uint32_t kOutputBytes = 64 * 1024;
constexpr uint32_t kMaxFilterSteps = 256;
constexpr uint64_t kGuardBytes = uint64_t{32} << 30;  // address space before and after each buffer

// What a candidate's code does, as bits of the absolute symbol warpsmith_traits, which is defined
// when it is linked. All but the first are found by gcc_points.cc.
enum Trait : uint32_t {
  kMeets = 1,         // at barriers, or in operations of a warp
  kUpdates = 2,       // stores where it has loaded from, in memory that others can reach
  kNeverWaits = 4,    // has no means to wait for another thread's store
  kSmallFrames = 8,   // fits a fiber's stack
  kChecksRaces = 16,  // The linker sets this bit in the executable of racecheck.h.
  kCountsWork = 32,   // The linker sets this bit in the executable of gcc_work_counts.h.
  kSignals = 64,      // An atomic, a fence or a volatile store can release a waiting block.
};

// Places in a candidate's code at which it can be preempted (preemption.h). Each has a gate; the
// first gate is that of all places where it may be waiting, the others are for updates.
constexpr uint32_t kGates = 256;
constexpr uint32_t kWaitGate = 0;
// In place of the address that is updated.
constexpr uintptr_t kASharedVariable = 0, kADeviceVariable = 1;

struct Address {
  int32_t buffer = -1;
  int64_t offset = 0;
};

// The runtime writes the address `to` at byte `at` of a step's data.
struct Relocation {
  uint32_t at = 0;
  Address to;
};

// The runner performs a kLibrary step itself.
enum class Action : uint32_t { kLibrary, kLaunch, kMemset, kCopy, kUpload };

struct Step {
  Action action = Action::kLibrary;
  // The data holds a launch's arguments or an upload's bytes. Positions are offsets in the image.
  uint64_t data_at = 0;
  uint64_t data_bytes = 0;
  uint64_t relocations_at = 0;
  uint64_t relocation_count = 0;

  int32_t kernel = -1;
  uint32_t grid[3] = {1, 1, 1};
  uint32_t block[3] = {1, 1, 1};
  uint32_t shared_bytes = 0;  // Dynamic shared memory.
  uint32_t argument_count = 0;
  uint16_t argument_at[kMaxHostArguments] = {};  // These are offsets in the data.

  Address destination;
  int32_t variable = -1;  // If it is set, the destination's offset refers to this device variable.
  Address source;
  uint64_t bytes = 0;  // This is the width of one row.
  uint64_t rows = 0;
  uint64_t destination_pitch = 0;
  uint64_t source_pitch = 0;
  uint8_t fill = 0;
};

// The steps are in an image that starts at kImageOffset of the control file.
struct Program {
  uint32_t workers = 1;
  uint32_t last_blocks_only = 0;  // This is as in ResolvedPlan.
  uint32_t buffer_count = 0;
  uint32_t step_count = 0;
  uint64_t image_bytes = 0;
  uint8_t zero[kMaxHostBuffers] = {};
};

enum class FaultKind : uint32_t {
  kNone,
  kAccess,            // SIGSEGV or SIGBUS: see the fields
  kProtection,        // The CPU refused an address and did not report it.
  kMisaligned,        // `bytes` is the alignment that the access needs.
  kSharedOutOfRange,  // `bytes` at `offset` are outside the launch's dynamic shared memory.
  kIllegal,           // SIGILL: an array index out of its bounds
  kDivision,          // SIGFPE
  kStackOverflow,
  kDivergence,  // `text` says who waits where
  kTrap,        // `text`: the trap or the assertion
  kProtocol,    // the runtime refused: `text`
  kSharedRace,  // `text` names the two accesses.
};

// In step with warpsmith_access_kind in devices/host/shim/types.h.
enum class AccessKind : uint32_t { kRead, kWrite, kAtomic };

// In vector code, threadIdx.x has this value, and a fault's report names no thread.
constexpr uint32_t kUnknownThread = UINT32_MAX;

struct Fault {
  FaultKind kind = FaultKind::kNone;
  AccessKind access = AccessKind::kRead;
  uint32_t in_shared_memory = 0;
  uint64_t bytes = 0;
  int32_t buffer = -1;  // the buffer in or beside which the address lies
  int64_t offset = 0;   // from the buffer's first byte
  uint64_t address = 0;
  uint32_t launch = 0;
  uint32_t block[3] = {};
  uint32_t thread[3] = {};
  char text[512] = {};
};

struct Control {
  Program program;
  uint32_t filter_steps = 0;  // what the process may ask of the kernel once its workers are up
  sock_filter filter[kMaxFilterSteps];
  uint32_t fault_claimed = 0;  // the first fault is the one reported
  Fault fault;
  // Scalar runs count the blocks that have started. If blocks can wait for each other, the count
  // reaches `blocks_awaited` once all blocks of the launch have started.
  uint64_t blocks_started = 0;
  uint64_t blocks_awaited = 0;
  // In scalar runs, it changes whenever a block has finished, or a thread of a small launch.
  uint64_t finished = 0;
  uint32_t output_bytes = 0;  // wanted; may exceed what `output` holds
  char output[kOutputBytes];
};

constexpr uint64_t kImageOffset = 128 * 1024;
static_assert(sizeof(Control) <= kImageOffset);

enum class CommandKind : uint32_t { kBind, kRun, kNothing };

struct Mapping {
  uint64_t mapping_bytes = 0;
  uint64_t offset = 0;
  uint64_t size = 0;
  uint32_t writable = 0;
};

// With kBind come the descriptors of the buffers that are not empty, in order.
struct Command {
  CommandKind kind = CommandKind::kNothing;
  uint32_t number = 0;  // the answer's as well: nobody answers for another run
  uint32_t set = 0;
  uint32_t dirty_shared = 0;  // fills shared memory with this word before each launch; 0: nothing
  uint32_t reversed = 0;      // threads, and blocks that never wait, from the last to the first
  uint32_t preempted = 0;     // see preemption.h
  uint32_t vectorized = 0;    // The run may use vector_loop.h.
  uint32_t first_launch = 0;  // of those that this run is for; with 0 it zero-fills before them
  uint32_t end_launch = 0;
  Mapping mappings[kMaxHostBuffers];
};

// These are the indices of Answer::work and of the array warpsmith_work.
enum WorkCounter : uint32_t { kScalarFlops, kVectorFlops, kAccessedBytes, kWorkCounters };

struct Answer {
  uint32_t ok = 0;
  uint32_t number = 0;                // the command's; 0 once the workers are up
  char text[248] = {};                // why not
  uint64_t work[kWorkCounters] = {};  // The command did this work, if the executable counts it.
};

}  // namespace warpsmith::host
