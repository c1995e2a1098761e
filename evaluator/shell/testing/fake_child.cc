// Stands in for compiler, oracle, runner and policy in tests of the supervisor: a link to it named
// after one of them plays that part. The candidate's text says how to misbehave.
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/parse.h"
#include "common/net/frame_socket.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "schema/child.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;

constexpr const char* kElf =
    "\x7f"
    "ELF";

[[noreturn]] void Hang() {
  for (;;) pause();
}

// Uses CPU time in processes that each end soon, as a compiler driver's tools do.
[[noreturn]] void SpinInChildren() {
  for (;;) {
    if (fork() == 0) {
      while (clock() < CLOCKS_PER_SEC / 20) continue;
      _exit(0);
    }
    wait(nullptr);
  }
}

// Keeps this process off the CPU, as a crowded machine does.
void StopFor(unsigned seconds) {
  const pid_t self = getpid();
  if (fork() == 0) {
    sleep(seconds);
    // A starved parent may not have stopped yet.
    while (kill(self, SIGCONT) == 0) usleep(100'000);
    _exit(0);
  }
  raise(SIGSTOP);
}

void TakeMemory(size_t mib) {
  if (mmap(nullptr, mib << 20, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE,
           -1, 0) == MAP_FAILED)
    abort();
}

// This process and a child each hold `mib` for long enough to be sampled.
void TakeMemoryTwice(size_t mib) {
  const pid_t child = fork();
  TakeMemory(mib);
  sleep(2);
  if (child == 0) _exit(0);
  waitpid(child, nullptr, 0);
}

// True once, and then false, whatever child of this supervisor asks.
bool FirstOfTwo() {
  std::filesystem::path mark =
      std::filesystem::temp_directory_path() / ("fake-" + std::to_string(getppid()));
  if (std::filesystem::create_directory(mark)) return true;
  std::filesystem::remove(mark);
  return false;
}

CompileReply Compiled(const CompileRequest& request, int uses) {
  CompiledCandidate compiled{.device_kind = request.device_kind,
                             .architecture = request.architecture};
  // The real compiler replies with the variant that has the architecture's own features.
  if (compiled.architecture == "sm_90") compiled.architecture = "sm_90a";
  compiled.plan.launches = {{.kernel = "k", .grid = {"1"}, .block = {"1"}}};
  compiled.kernels = {{.name = "k", .symbol = "k"}};
  compiled.binary = kElf + request.text;
  compiled.log = "pid=" + std::to_string(getpid()) + " uses=" + std::to_string(uses);

  return {.id = request.id, .result = compiled};
}

int BeCompiler(FrameSocket& parent) {
  for (int uses = 1;; ++uses) {
    Result<Frame> frame = parent.Receive(1h);
    if (!frame) return 0;
    CompileRequest request = *Decode<CompileRequest>(frame->bytes);
    const std::string& text = request.text;
    CompileReply reply = Compiled(request, uses);
    if (text == "hang") Hang();
    if (text.starts_with("hang on the host") && request.device_kind == DeviceKind::kHost) Hang();
    if (text == "hang with a child" && fork() >= 0) Hang();
    if (text == "spin in children") SpinInChildren();
    if (text == "starved for a while") StopFor(3);
    if (text == "starved once" && FirstOfTwo()) StopFor(1000);
    if (text == "tool killed" || (text == "tool killed once" && FirstOfTwo()))
      reply.result = Outcome(ResourceError{"the compiler was stopped", Cause::kCompiler});
    if (text == "lie: starved")
      reply.result = Outcome(Infrastructure{InfrastructureKind::kTooNoisy, "starved"});
    if (text == "crash") abort();
    if (constexpr std::string_view kTake = "two processes take "; text.starts_with(kTake))
      TakeMemoryTwice(*ParseWhole<size_t>(text.substr(kTake.size())));
    if (text == "lie: another request") ++reply.id;
    if (text == "lie: another device") {
      std::get<CompiledCandidate>(reply.result).device_kind = DeviceKind::kCuda;
    }
    if (text == "lie: other kernels") {
      std::get<CompiledCandidate>(reply.result).kernels[0].name = "j";
    }
    if (text == "lie: correct") reply.result = Outcome(Correct{.speedup = 100});
    if (text == "error") reply.result = Outcome(CompileError{std::string(1 << 20, 'e')});
    if (text == "crash once" && FirstOfTwo()) abort();
    if (text == "lie: no binary" || (text == "lie once: no binary" && FirstOfTwo())) {
      std::get<CompiledCandidate>(reply.result).binary.clear();
    }
    std::string bytes = text == "lie: rubbish" ? std::string(100, 'x') : Encode(reply);
    if (!parent.Send(bytes, {}, 10s)) return 0;
  }
}

struct FakeOracle {
  FrameSocket& parent;
  FrameSocket runner;
  uint64_t runner_number = 0;

  void Say(const FromOracle& message) {
    if (!parent.Send(Encode(message), {}, 10s)) _exit(0);
  }
  void Discard(const char* why) {
    Say(DiscardRunner{runner_number, why});
    runner = FrameSocket();
    Next();
  }
  // Handles one message of the supervisor's.
  void Next() {
    Result<Frame> frame = parent.Receive(1h);
    if (!frame) _exit(0);
    ToOracle message = *Decode<ToOracle>(frame->bytes);
    if (auto* attached = std::get_if<RunnerAttached>(&message)) {
      runner = FrameSocket(std::move(frame->fds.at(0)));
      runner_number = attached->runner;
      if (!runner.Receive(10s)) Say(OracleFailed{InfrastructureKind::kInternal, "no ready runner"});
      return;
    }
    if (auto* request = std::get_if<EvaluateRequest>(&message)) Judge(*request);
  }
  void Judge(const EvaluateRequest& request) {
    // The control task comes without a binary.
    if (request.compiled.binary.empty() && std::getenv("FAKE_SICK_DEVICE")) _exit(1);
    if (request.compiled.binary.empty())
      return Say(EvaluateReply{.id = request.id, .outcome = Rejected{}});
    std::string_view text = std::string_view(request.compiled.binary).substr(4);
    EvaluateReply reply{.id = request.id, .outcome = Correct{.speedup = 2}};
    reply.log = "runner=" + std::to_string(runner_number) +
                " mhz=" + std::to_string(request.locked_clock_mhz);
    if (text == "clock does not hold" && request.locked_clock_mhz != 0)
      reply.outcome = Infrastructure{InfrastructureKind::kClocksUnverified, "seen at 1410 MHz"};
    if (text == "runner is late") {
      Say(StageBegan{request.id, Stage::kVerify, runner_number, 100ms});
      if (runner.Receive(20s).error().code != ErrorCode::kUnavailable) _exit(9);
      Discard("late");
      reply.outcome = Timeout{Stage::kVerify};
    }
    if (text == "oracle is slow between stages") {
      Say(StageBegan{request.id, Stage::kVerify, runner_number, 500ms});
      Say(StageEnded{request.id});
      usleep(900'000);
    }
    if (text == "runner faults") {
      Discard("faulted");
      reply.outcome = DeviceFault{"700"};
    }
    if (text == "direct solution takes memory") {
      Say(DiscardRunner{.runner = runner_number, .direct = true});
      Next();
    }
    if (text.ends_with("takes memory")) {
      (void)runner.Send(Encode(ToRunner(RunPlan{})), {}, 10s);
      if (runner.Receive(60s).error().code == ErrorCode::kUnavailable) Discard("it died");
      reply.outcome = DeviceFault{"the runner died"};
    }
    if (request.profile) {
      Say(DiscardRunner{runner_number, "a profile", true});
      Next();
      (void)runner.Send(Encode(ToRunner(ProfilePlan{})), {}, 10s);
      const auto profiled = std::get<Profiled>(*Decode<FromRunner>(runner.Receive(10s)->bytes));
      reply.profile = Profile{.unavailable = profiled.unavailable};
      Discard("it has read counters");
    }
    if (text == "reference asserts")
      reply.outcome = Infrastructure{.kind = InfrastructureKind::kBadTask,
                                     .detail = "device-side assert triggered",
                                     .cause = Cause::kDeviceAssertion};
    if (text == "oracle dies") _exit(1);
    if (text == "oracle is silent") Hang();
    if (text == "device is lost") Say(OracleFailed{InfrastructureKind::kDeviceLost, "xid 79"});
    Say(reply);
  }
};

int BeOracle(FrameSocket& parent) {
  FakeOracle oracle{.parent = parent};
  if (std::getenv("FAKE_NO_DEVICE")) {
    oracle.Say(OracleFailed{InfrastructureKind::kDriver, "no such device here"});
    return 0;
  }
  const char* uuid = std::getenv("FAKE_UUID");
  oracle.Say(OracleReady{
      DeviceFacts{.kind = DeviceKind::kHost, .uuid = uuid ? uuid : "", .architecture = "x86_64"}});
  for (;;) oracle.Next();
}

// Writes a candidate that the simulated device finds correct; its weights' file must be there, and
// not begin with "bad". Asked with seed 404 it is silent, with seed 13 it dies.
int BePolicy(FrameSocket& parent) {
  PolicyVersion loaded;
  for (;;) {
    Result<Frame> frame = parent.Receive(1h);
    if (!frame) return 0;
    ToPolicy message = *Decode<ToPolicy>(frame->bytes);
    FromPolicy reply;
    if (auto* load = std::get_if<LoadWeights>(&message)) {
      WeightsLoaded done{.id = load->id, .run = load->run, .version = load->version};
      Result<std::string> weights = ReadFile(load->path);
      if (!weights) {
        done.problem = weights.error().message;
      } else if (weights->starts_with("bad")) {
        done.problem = "bad weights";
      } else {
        loaded = load->version;
      }
      reply = done;
    } else if (const auto* ask = std::get_if<AskMove>(&message)) {
      if (ask->seed == 404) continue;
      if (ask->seed == 13) return 1;
      reply = Move{.id = ask->id,
                   .generation = {.versions = {{0, loaded}},
                                  .next = Candidate{"/* warpsmith\nlaunches:\n  - {kernel: k, "
                                                    "grid: \"1\", block: \"128\", args: \"y\"}\n"
                                                    "*/\n__global__ void k(float* y) {}\n// " +
                                                    std::to_string(ask->seed)}}};
    } else {
      continue;  // it remembers nothing
    }
    if (!parent.Send(Encode(reply), {}, 10s)) return 0;
  }
}

int BeRunner(FrameSocket& oracle, bool profiler, bool direct) {
  if (profiler && std::getenv("FAKE_NO_PROFILER")) return 1;
  if (!oracle.Send(Encode(FromRunner(RunnerReady{})), {}, 10s)) return 0;
  const Profiled answer{.unavailable = profiler ? "a profiler's answer" : "a runner's answer"};
  while (const Result<Frame> frame = oracle.Receive(1h)) {
    if (std::holds_alternative<RunPlan>(*Decode<ToRunner>(frame->bytes))) {
      // As in the real runner, only a direct solution leads a process group of its own.
      if (fork() == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && (!direct || setpgid(0, 0) == 0))
        TakeMemory(1100);
      Hang();
    }
    if (!oracle.Send(Encode(FromRunner(answer)), {}, 10s)) return 0;
  }
  return 0;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  std::string part = std::filesystem::path(argv[0]).filename();
  std::optional<int> fd;
  bool profiler = false;
  bool direct = false;
  for (int i = 1; i < argc; ++i) {
    if (std::string_view(argv[i]) == "--profiler") profiler = true;
    if (std::string_view(argv[i]) == "--direct") direct = true;
    if (std::string_view(argv[i]) == "--fd" && i + 1 < argc)
      fd = warpsmith::ParseWhole<int>(argv[i + 1]);
  }
  if (!fd) return 2;
  warpsmith::FrameSocket socket((warpsmith::UniqueFd(*fd)));
  if (part.ends_with("compiler")) return warpsmith::BeCompiler(socket);
  if (part == "policy") return warpsmith::BePolicy(socket);
  if (part.ends_with("oracle")) return warpsmith::BeOracle(socket);
  return warpsmith::BeRunner(socket, profiler, direct);
}
