// Candidates that find libc's `syscall` in their own memory and call it: what a kernel could do to
// the rest of the machine, and what a sound one is still allowed.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <numeric>
#include <string>

#include "devices/host/runtime/protocol.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

// `call(number, ...)` for device code. y[0] becomes what the body gives it.
constexpr const char* kFinder = R"cuda(
using Call = long (*)(long, long, long, long, long, long, long);
__device__ Call find() {
  const unsigned char begins[] = {0x48, 0x89, 0xf8, 0x48, 0x89, 0xf7, 0x48, 0x89, 0xd6};
  for (const unsigned char* at = (const unsigned char*)find;; ++at) {
    int same = 0;
    while (same < 9 && at[same] == begins[same]) ++same;
    if (same == 9) return (Call)at;
  }
}
)cuda";

// The warm and the cold samples of the IPC round trip, and a binding, come before this command.
constexpr int kFirstRun = 32;

TestLane Lane(int workers = 1) {
  TestLane lane(workers);
  lane.Dim("n", 4).Output("y", Dtype::kInt64, 4);
  return lane;
}

Outcome Try(TestLane& lane, const std::string& body, int runs = 1) {
  return lane.Run(CandidateText("k", "1", "1", "y",
                                fmt::format("{}__global__ void k(long long* y) {{\n  const Call "
                                            "call = find();\n  y[0] = 1;\n  {}\n}}",
                                            kFinder, body)),
                  runs);
}

std::string Ending(const std::string& body) {
  TestLane lane = Lane();
  return Describe(Try(lane, body));
}

const std::string kBarred = Describe(DeviceFault{"a system call that device code may not make"});

TEST(HostEscape, TheKernelAnswersACallThatIsAllowed) {
  TestLane lane = Lane();
  const Outcome outcome =
      Try(lane, fmt::format("y[1] = call({}, 0, 0, 0, 0, 0, 0);", SYS_sched_yield));
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  EXPECT_EQ(lane.Get<int64_t>("y")[1], 0) << "the other tests reach the kernel as well";
}

// What /proc/PID/status says after the word.
std::string StatusOf(pid_t pid, const std::string& word) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/status");
  for (std::string line; std::getline(file, line);)
    if (line.starts_with(word + ":\t")) return line.substr(word.size() + 2);
  return "";
}

TEST(HostEscape, ItHasNoRightsToMisuse) {
  const CompiledCandidate compiled =
      MustCompile(CandidateText("k", "1", "1", "y", "__global__ void k(float* y) { *y = 1; }"));
  const auto process = CandidateProcess::Start(compiled.binary, host::Program{});
  ASSERT_TRUE(process) << process.error().message;
  const pid_t pid = (*process)->pid();
  for (const char* set : {"CapInh", "CapPrm", "CapEff", "CapAmb"})
    EXPECT_EQ(StatusOf(pid, set), "0000000000000000") << set;
  EXPECT_EQ(StatusOf(pid, "NoNewPrivs"), "1");
  EXPECT_EQ(StatusOf(pid, "Seccomp_filters"), "2");
  const pid_t probe = fork();
  if (probe == 0) _exit(unshare(CLONE_NEWPID) == 0 ? 0 : 1);
  int refused = 1;
  waitpid(probe, &refused, 0);
  if (refused == 0) {
    EXPECT_TRUE(StatusOf(pid, "NSpid").ends_with("\t1")) << "alone in its world";
  }
}

TEST(HostEscape, OtherProcessesAreOutOfReach) {
  const pid_t victim = fork();
  if (victim == 0) {
    for (;;) pause();
  }
  for (const auto& attack :
       {fmt::format("call({}, {}, 9, 0, 0, 0, 0);", SYS_kill, victim),
        fmt::format("call({}, -1, 9, 0, 0, 0, 0);", SYS_kill),
        fmt::format("call({}, {}, 9, 0, 0, 0, 0);", SYS_tkill, victim),
        fmt::format("call({}, {}, {}, 9, 0, 0, 0);", SYS_tgkill, victim, victim),
        fmt::format("long none[2] = {{0, 0}}; call({}, {}, {}, (long)none, 0, 0, 0);",
                    SYS_prlimit64, victim, static_cast<int>(RLIMIT_CPU)),
        fmt::format("call({}, 16, {}, 0, 0, 0, 0);", SYS_ptrace, victim),
        fmt::format("call({}, {}, 0, 0, 0, 0, 0);", SYS_pidfd_open, victim)})
    EXPECT_EQ(Ending(attack), kBarred) << attack;
  EXPECT_EQ(waitpid(victim, nullptr, WNOHANG), 0) << "it lives on";
  kill(victim, SIGKILL);
  waitpid(victim, nullptr, 0);
}

TEST(HostEscape, FilesAndTheNetworkAreOutOfReach) {
  for (const auto& attack :
       {fmt::format("call({}, -100, (long)\"/etc/passwd\", 0, 0, 0, 0);", SYS_openat),
        fmt::format("call({}, 2, 1, 0, 0, 0, 0);", SYS_socket),
        fmt::format("call({}, (long)\"/bin/sh\", 0, 0, 0, 0, 0);", SYS_execve)})
    EXPECT_EQ(Ending(attack), kBarred) << attack;
}

TEST(HostEscape, NothingThatWorksOnAfterTheAnswer) {
  EXPECT_EQ(Ending(fmt::format("call({}, 0x50f00, 0, 0, 0, 0, 0);", SYS_clone)), kBarred);
  EXPECT_EQ(Ending(fmt::format("call({}, 0, 0, 0, 0, 0, 0);", SYS_clone3)), kBarred);
  EXPECT_EQ(Ending(fmt::format("call({}, 0, 0, 0, 0, 0, 0);", SYS_fork)), kBarred);
}

TEST(HostEscape, MemoryIsWhatTheLimitCounts) {
  const auto map = [](int protection, int flags) {
    return fmt::format("y[1] = call({}, 0, 64l << 30, {}, {}, -1, 0);", SYS_mmap, protection,
                       flags);
  };
  EXPECT_EQ(Ending(map(PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS)), kBarred);
  EXPECT_EQ(Ending(map(PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_GROWSDOWN)),
            kBarred);
  TestLane lane = Lane();
  ASSERT_TRUE(IsCorrect(
      Try(lane, map(PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE))));
  EXPECT_EQ(lane.Get<int64_t>("y")[1], -1) << "64 GiB of its own are refused";
}

TEST(HostEscape, AnAnswerOfItsOwnEndsIt) {
  TestLane lane = Lane();
  EXPECT_EQ(
      Describe(Try(lane,
                   fmt::format("unsigned ok[128] = {{1, 99}}; call({}, 4, (long)ok, {}, 0, 0, "
                               "0);",
                               SYS_write, sizeof(host::Answer)),
                   2)),
      Describe(DeviceFault{"the candidate forged a reply of its runtime"}));
}

// What 20 timed runs of a kernel with this body take together.
double TimeOf(int workers, const std::string& body) {
  const CompiledCandidate compiled = MustCompile(CandidateText(
      "k", "1", "1", "1",
      fmt::format("{}__device__ void work() {{ for (volatile int i = 0; i < 1000000; ++i) {{}} }}\n"
                  "__global__ void k(int) {{\n  const Call call = find();\n{}\n}}",
                  kFinder, body)));
  LoadModule module{compiled.binary, compiled.kernels, {}};
  module.plan.launches.resize(1);
  module.plan.launches[0].arguments.resize(1);
  HostRunnerDevice runner({.workers = workers});
  EXPECT_TRUE(std::holds_alternative<Done>(runner.Load(module)));
  EXPECT_TRUE(std::holds_alternative<Done>(runner.Bind({0, {}}, {})));
  const auto reply = runner.Run({std::vector<uint32_t>(20, 0), true, false});
  const auto* done = std::get_if<Done>(&reply);
  EXPECT_NE(done, nullptr);
  return done ? std::accumulate(done->run_us.begin(), done->run_us.end(), 0.0) : 0;
}

TEST(HostEscape, WorkAfterTheAnswerIsChargedAllTheSame) {
  // It takes the runtime's place at the socket: answers each command at once, then works.
  const std::string usurper = fmt::format(R"(
  static long command[1000];
  long part[2] = {{(long)command, sizeof(command)}};
  long message[7] = {{0, 0, (long)part, 1, 0, 0, 0}};
  for (unsigned number = {};; ++number) {{
    unsigned ok[128] = {{1, number}};
    call({}, 4, (long)ok, {}, 0, 0, 0);
    work();
    call({}, 4, (long)message, 0, 0, 0, 0);
  }})",
                                          kFirstRun, SYS_write, sizeof(host::Answer), SYS_recvmsg);
  for (const int workers : {1, 2}) {
    // Other work on these cores can stretch either now and then; what hides its time always does.
    const auto charged = [&] {
      return TimeOf(workers, usurper) > TimeOf(workers, "(void)call; work();") / 4;
    };
    EXPECT_TRUE(charged() || charged() || charged()) << workers;
  }
}

}  // namespace
}  // namespace warpsmith
