// The main program of every candidate's process: maps the buffers it is sent and runs the program
// in the shared page when told. A pool of workers shares the blocks of a launch; the main thread is
// one.
#include <linux/seccomp.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstring>

#include "devices/host/runtime/fault.h"
#include "devices/host/runtime/fibers.h"
#include "devices/host/runtime/preemption.h"
#include "devices/host/runtime/primitives.h"
#include "devices/host/runtime/protocol.h"
#include "devices/host/runtime/racecheck.h"
#include "devices/host/runtime/threads.h"
#include "devices/host/runtime/vector_loop.h"

extern "C" {
uint64_t warpsmith_work[warpsmith::host::kWorkCounters];
}

namespace warpsmith::host {
namespace {

bool Has(Trait trait) { return (reinterpret_cast<uintptr_t>(warpsmith_traits) & trait) != 0; }

struct Set {
  bool bound = false;
  Region regions[kMaxHostBuffers];
  uint64_t sizes[kMaxHostBuffers] = {};
  bool writable[kMaxHostBuffers] = {};
};

// The launch that all workers are at.
struct Work {
  const warpsmith_kernel* kernel = nullptr;
  const Step* launch = nullptr;
  void* const* arguments = nullptr;
  bool reversed = false;
  bool fibers = false;
  bool vectorized = false;
  uint32_t dirty_shared = 0;
  uint64_t blocks = 0;
  uint64_t chunk = 1;
  uint64_t next = 0;        // atomic
  uint32_t unfinished = 0;  // atomic: workers beside the main thread
};

Program program;
const char* image = nullptr;
Set sets[kMaxHostSets];
Work work;
uint32_t epoch = 0;  // atomic: grows by one for each launch

void DirtyShared(uint32_t word) {
  for (char* p = warpsmith_shared_begin; p + sizeof(word) <= warpsmith_shared_end;
       p += sizeof(word))
    memcpy(p, &word, sizeof(word));
}

// Most races occur in every block, so the check runs only those at both ends of the grid. The last
// in its order runs only if it cannot wait for those that were left out.
bool IsCheckedTurn(uint64_t turn) {
  constexpr uint64_t kFirstTurns = 3;
  return turn < kFirstTurns || (turn == work.blocks - 1 && Has(kNeverWaits));
}

// Workers may lose each other's updates, because the runner looks only for a change.
void ReportFinished() {
  uint64_t* finished = &GetControl()->finished;
  __atomic_store_n(finished, __atomic_load_n(finished, __ATOMIC_RELAXED) + 1, __ATOMIC_RELAXED);
}

// Returns whether a verification's launch has so few threads that reporting each costs little.
bool ReportsThreads(const Step& launch) {
  constexpr uint64_t kMaxReportedThreads = 16384;
  const uint64_t threads = uint64_t{launch.block[0]} * launch.block[1] * launch.block[2];
  return !work.vectorized && work.blocks <= kMaxReportedThreads / threads;
}

// Runs a block's threads in the order of the kernel's own loop, and reports each.
void RunReportingThreads(const unsigned int* size) {
  const uint32_t count = size[0] * size[1] * size[2];
  for (uint32_t turn = 0; turn < count; ++turn) {
    const uint32_t thread = work.reversed ? count - 1 - turn : turn;
    warpsmith_set_thread(thread % size[0], thread / size[0] % size[1], thread / size[0] / size[1]);
    work.kernel->thread(work.arguments);
    ReportFinished();
  }
}

void WorkOnLaunch() {
  if (work.dirty_shared != 0) DirtyShared(work.dirty_shared);
  const Step& launch = *work.launch;
  warpsmith_set_launch(launch.grid, launch.block);
  // A block may count on it that those before it have begun, if it can wait for them.
  const bool backwards = work.reversed && Has(kNeverWaits);
  VectorLoop vector_loop(work.kernel, work.arguments, launch.block, work.vectorized);
  const bool reports_threads = ReportsThreads(launch);
  while (!StandInMustStop()) {
    const uint64_t begin = __atomic_fetch_add(&work.next, work.chunk, __ATOMIC_RELAXED);
    if (begin >= work.blocks) return;
    const uint64_t end = begin + work.chunk < work.blocks ? begin + work.chunk : work.blocks;
    for (uint64_t turn = begin; turn < end; ++turn) {
      if (Has(kChecksRaces)) {
        if (!IsCheckedTurn(turn)) continue;
        BeginCheckedBlock(launch.block);
      }
      if (!work.vectorized) __atomic_add_fetch(&GetControl()->blocks_started, 1, __ATOMIC_RELAXED);
      SetBlock(backwards ? work.blocks - 1 - turn : turn, launch.grid);
      if (vector_loop.TryBlock()) continue;
      if (work.fibers)
        RunWithFibers(work.kernel, work.arguments, launch.block, work.reversed,
                      reports_threads ? ReportFinished : nullptr);
      else if (reports_threads)
        RunReportingThreads(launch.block);
      else
        work.kernel->loop(work.arguments, work.reversed);
      if (!work.vectorized) ReportFinished();
    }
  }
}

void* WorkerMain(void*) {
  GiveSignalStack();
  uint32_t seen = 0;
  for (;;) {
    seen = AwaitOtherThan(&epoch, seen);
    WorkOnLaunch();
    if (__atomic_sub_fetch(&work.unfinished, 1, __ATOMIC_ACQ_REL) == 0)
      FutexWakeAll(&work.unfinished);
  }
}

void StartWorkers() {
  for (uint32_t i = 1; i < program.workers; ++i) StartThread(WorkerMain, nullptr);
  if (Has(kUpdates)) StartStandIns(WorkOnLaunch);
}

// For all threads, before anything of the candidate's has run: no new thread from here on, and no
// way to another process.
void CloseDoors(const Control& control) {
  const sock_fprog filter{static_cast<unsigned short>(control.filter_steps),
                          const_cast<sock_filter*>(control.filter)};
  if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &filter) != 0)
    Die(FaultKind::kProtocol, "the kernel refuses the second system-call filter (seccomp)");
}

const Step& StepAt(uint32_t index) { return reinterpret_cast<const Step*>(image)[index]; }

char* PointerTo(const Address& address, const Set& set) {
  return const_cast<char*>(set.regions[address.buffer].data) + address.offset;
}

// Writes this set's addresses into `data`, which is a copy of the step's data.
void Relocate(const Step& step, const Set& set, char* data) {
  const auto* relocations = reinterpret_cast<const Relocation*>(image + step.relocations_at);
  for (uint64_t i = 0; i < step.relocation_count; ++i) {
    const char* pointer = PointerTo(relocations[i].to, set);
    memcpy(data + relocations[i].at, &pointer, sizeof(pointer));
  }
}

void RunTransfer(const Step& step, const Set& set) {
  char* to = step.variable < 0 ? PointerTo(step.destination, set)
                               : static_cast<char*>(warpsmith_variables[step.variable].address) +
                                     step.destination.offset;
  const char* from =
      step.action == Action::kCopy ? PointerTo(step.source, set) : image + step.data_at;
  for (uint64_t row = 0; row < step.rows; ++row) {
    if (step.action == Action::kMemset)
      memset(to + row * step.destination_pitch, step.fill, step.bytes);
    else
      memmove(to + row * step.destination_pitch, from + row * step.source_pitch, step.bytes);
  }
  Relocate(step, set, to);  // Only an upload of one row has relocations.
}

void RunLaunch(const Step& launch, const Set& set, const Command& command) {
  alignas(kMaxHostArgumentAlignment) char values[kMaxHostArgumentBytes];
  memcpy(values, image + launch.data_at, launch.data_bytes);
  Relocate(launch, set, values);
  void* arguments[kMaxHostArguments];
  for (uint32_t i = 0; i < launch.argument_count; ++i)
    arguments[i] = values + launch.argument_at[i];
  warpsmith_dynamic_shared_bytes = launch.shared_bytes;
  work.kernel = &warpsmith_kernels[launch.kernel];
  work.launch = &launch;
  work.arguments = arguments;
  work.reversed = command.reversed != 0;
  const bool preempted = command.preempted != 0 && Has(kUpdates);
  work.fibers = Has(kMeets) || (preempted && Has(kSmallFrames));
  work.vectorized = command.vectorized != 0;
  work.dirty_shared = command.dirty_shared;
  work.blocks = uint64_t{launch.grid[0]} * launch.grid[1] * launch.grid[2];
  work.chunk = work.blocks / (uint64_t{program.workers} * 8);
  if (work.chunk == 0 || preempted) work.chunk = 1;
  work.next = program.last_blocks_only != 0 ? work.blocks - 1 : 0;
  if (!work.vectorized && Has(kSignals) && !Has(kNeverWaits))
    __atomic_store_n(&GetControl()->blocks_awaited,
                     GetControl()->blocks_started + work.blocks - work.next, __ATOMIC_RELAXED);
  if (preempted) BeginPreemption();
  // The counters are not atomic, so several workers would lose updates.
  const bool alone =
      program.workers == 1 || work.blocks == 1 || (Has(kCountsWork) && Has(kNeverWaits));
  if (!alone) {
    __atomic_store_n(&work.unfinished, program.workers - 1, __ATOMIC_RELEASE);
    __atomic_add_fetch(&epoch, 1, __ATOMIC_ACQ_REL);
    FutexWakeAll(&epoch);
  }
  WorkOnLaunch();
  for (uint32_t left = alone ? 0 : program.workers - 1; left != 0;)
    left = AwaitOtherThan(&work.unfinished, left);
  if (preempted) EndPreemption();
}

// The race check must not change the buffers. It maps each writable one at the start of its
// reservation, and works on a private copy.
void RefreshCopies(const Set& set) {
  for (uint32_t i = 0; i < program.buffer_count; ++i) {
    const Region& region = set.regions[i];
    if (set.writable[i])
      memcpy(const_cast<char*>(region.data), region.data - kGuardBytes, set.sizes[i]);
  }
}

const char* Run(const Command& command) {
  const Set& set = sets[command.set];
  if (!set.bound) return "the set of buffers is not bound";
  if (Has(kChecksRaces)) RefreshCopies(set);
  for (uint32_t i = 0; command.first_launch == 0 && i < program.buffer_count; ++i)
    if (program.zero[i] != 0 && set.sizes[i] > 0)
      memset(const_cast<char*>(set.regions[i].data), 0, set.sizes[i]);
  for (uint32_t i = command.first_launch; i < command.end_launch; ++i) {
    SetRunning(i, set.regions, program.buffer_count);
    if (StepAt(i).action == Action::kLaunch)
      RunLaunch(StepAt(i), set, command);
    else
      RunTransfer(StepAt(i), set);
  }
  return nullptr;
}

void Unbind(Set& set) {
  for (Region& region : set.regions) {
    if (region.reserved != nullptr)
      munmap(const_cast<char*>(region.reserved), region.reserved_bytes);
    region = Region{};
  }
  set.bound = false;
}

const char* Bind(const Command& command, const int* fds, uint32_t fd_count) {
  Set& set = sets[command.set];
  Unbind(set);
  uint32_t used = 0;
  for (uint32_t i = 0; i < program.buffer_count; ++i) {
    const Mapping& mapping = command.mappings[i];
    const uint64_t bytes = mapping.size == 0 ? 0 : mapping.mapping_bytes;
    void* reserved = mmap(nullptr, bytes + 2 * kGuardBytes, PROT_NONE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (reserved == MAP_FAILED) return "no address space for a buffer";
    char* begin = static_cast<char*>(reserved) + kGuardBytes;
    set.regions[i] = Region{static_cast<char*>(reserved), bytes + 2 * kGuardBytes,
                            begin + (bytes > 0 ? mapping.offset : 0)};
    set.sizes[i] = mapping.size;
    set.writable[i] = mapping.writable != 0;
    if (bytes == 0) continue;
    if (used == fd_count) return "a buffer came without its descriptor";
    int protection = set.writable[i] ? PROT_READ | PROT_WRITE : PROT_READ;
    if (Has(kChecksRaces) && set.writable[i]) {
      if (mprotect(begin, bytes, protection) != 0) return "no memory for a copy of a buffer";
      begin = static_cast<char*>(reserved);
      protection = PROT_READ;
    }
    const int populate = program.last_blocks_only != 0 ? 0 : MAP_POPULATE;
    if (mmap(begin, bytes, protection, MAP_SHARED | MAP_FIXED | populate, fds[used++], 0) ==
        MAP_FAILED)
      return "a buffer does not map";
  }
  set.bound = true;
  return nullptr;
}

// False: the runner is gone.
bool Receive(Command* command, int* fds, uint32_t* fd_count) {
  alignas(cmsghdr) char space[CMSG_SPACE(sizeof(int) * kMaxHostBuffers)];
  iovec part{command, sizeof(*command)};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = space;
  message.msg_controllen = sizeof(space);
  if (recvmsg(kSocketFd, &message, MSG_CMSG_CLOEXEC) != sizeof(*command)) return false;
  *fd_count = 0;
  for (cmsghdr* header = CMSG_FIRSTHDR(&message); header != nullptr;
       header = CMSG_NXTHDR(&message, header)) {
    if (header->cmsg_level != SOL_SOCKET || header->cmsg_type != SCM_RIGHTS) continue;
    *fd_count = static_cast<uint32_t>((header->cmsg_len - CMSG_LEN(0)) / sizeof(int));
    memcpy(fds, CMSG_DATA(header), *fd_count * sizeof(int));
  }
  return true;
}

const char* Obey(const Command& command, const int* fds, uint32_t fd_count) {
  if (command.set >= kMaxHostSets) return "there are not that many sets";
  switch (command.kind) {
    case CommandKind::kBind: return Bind(command, fds, fd_count);
    case CommandKind::kRun: return Run(command);
    case CommandKind::kNothing: return nullptr;
  }
  return "an unknown command";
}

void Send(uint32_t number, const char* problem) {
  Answer answer;
  answer.number = number;
  answer.ok = problem == nullptr;
  memcpy(answer.work, warpsmith_work, sizeof(answer.work));
  memset(warpsmith_work, 0, sizeof(warpsmith_work));
  if (problem != nullptr) snprintf(answer.text, sizeof(answer.text), "%s", problem);
  if (write(kSocketFd, &answer, sizeof(answer)) != sizeof(answer)) _exit(0);
}

const char* CheckProgram() {
  if (program.workers == 0 || program.workers > kMaxHostWorkers) return "a bad number of workers";
  if (program.buffer_count > kMaxHostBuffers || program.step_count > kMaxHostSteps)
    return "a bad program";
  const unsigned int variables = &warpsmith_variable_count ? warpsmith_variable_count : 0;
  for (uint32_t i = 0; i < program.step_count; ++i) {
    if (StepAt(i).kernel >= static_cast<int32_t>(warpsmith_kernel_count)) return "no such kernel";
    if (StepAt(i).variable >= static_cast<int32_t>(variables)) return "no such variable";
  }
  return nullptr;
}

}  // namespace

int Main() {
  void* page = mmap(nullptr, sizeof(Control), PROT_READ | PROT_WRITE, MAP_SHARED, kControlFd, 0);
  if (page == MAP_FAILED) return 1;
  SetControl(static_cast<Control*>(page));
  memcpy(&program, page, sizeof(program));
  if (program.image_bytes > 0) {
    void* mapped = mmap(nullptr, program.image_bytes, PROT_READ, MAP_PRIVATE | MAP_POPULATE,
                        kControlFd, kImageOffset);
    if (mapped == MAP_FAILED) return 1;
    image = static_cast<const char*>(mapped);
  }
  close(kControlFd);
  const char* problem = CheckProgram();
  if (problem == nullptr) {
    InstallFaultHandlers();
    GiveSignalStack();
    StartWorkers();
    CloseDoors(*static_cast<Control*>(page));
  }
  Send(0, problem);
  static Command command;
  static int fds[kMaxHostBuffers];
  uint32_t fd_count = 0;
  while (Receive(&command, fds, &fd_count)) {
    problem = Obey(command, fds, fd_count);
    for (uint32_t i = 0; i < fd_count; ++i) close(fds[i]);
    Send(command.number, problem);
  }
  return 0;
}

}  // namespace warpsmith::host

int main() { return warpsmith::host::Main(); }
