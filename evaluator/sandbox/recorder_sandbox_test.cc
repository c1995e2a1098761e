#include "evaluator/sandbox/recorder_sandbox.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <functional>
#include <map>
#include <string>

#include "common/runtime/files.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

constexpr RecorderLimits kTestLimits{.memory_bytes = 64 << 20, .cpu = std::chrono::seconds(1)};

using Attempt = std::function<bool()>;

class RecorderSandbox : public ::testing::TestWithParam<bool> {
 public:
  RecorderSandbox() {
    std::ofstream(Allowed()) << "text";
    std::ofstream(Hidden()) << "text";
  }

  static bool IsInterpreter() { return GetParam(); }
  std::filesystem::path Allowed() const { return folder.path() / "allowed"; }
  std::filesystem::path Hidden() const { return folder.path() / "hidden"; }

  // Runs the attempt in a sandboxed child, and describes how that ended.
  std::string Try(const Attempt& attempt) const {
    const pid_t child = fork();
    if (child == 0) {
      const Status entered = IsInterpreter() ? EnterInterpreterSandbox(kTestLimits, {Allowed()})
                                             : EnterLauncherSandbox(kTestLimits, -1);
      if (!entered) _exit(2);
      _exit(attempt() ? 0 : 1);
    }
    int status = 0;
    waitpid(child, &status, 0);
    if (WIFSIGNALED(status)) return "signal " + std::to_string(WTERMSIG(status));
    return std::map<int, std::string>{
        {0, "allowed"}, {1, "denied"}, {2, "no sandbox"}}[WEXITSTATUS(status)];
  }

  void SetUp() override {
    if (!MachineHasSeccomp()) GTEST_SKIP() << "this kernel has no seccomp";
    if (IsInterpreter() && !MachineHasLandlock() && !MachineHasUserNamespaces())
      GTEST_SKIP() << "this kernel has neither Landlock nor user namespaces";
    ASSERT_EQ(Try([] { return true; }), "allowed");
  }

  TempDirectory folder = TempDirectory::Make("recorder-sandbox").value();
};

TEST_P(RecorderSandbox, OnlyTheInterpreterReadsAndOnlyListedFiles) {
  EXPECT_EQ(Try([&] { return open(Allowed().c_str(), O_RDONLY) >= 0; }),
            IsInterpreter() ? "allowed" : "denied");
  EXPECT_EQ(Try([&] { return open(Allowed().c_str(), O_WRONLY) >= 0; }), "denied");
  EXPECT_EQ(Try([&] { return open(Hidden().c_str(), O_RDONLY) >= 0; }), "denied");
  EXPECT_EQ(Try([&] { return unlink(Allowed().c_str()) == 0; }), "denied");
}

TEST_P(RecorderSandbox, DeniesSocketsThreadsAndOtherProcesses) {
  const pid_t test = getpid();
  clockid_t test_clock{};
  ASSERT_EQ(clock_getcpuclockid(test, &test_clock), 0);
  const std::map<std::string, Attempt> attempts = {
      {"socket", [] { return socket(AF_UNIX, SOCK_STREAM, 0) >= 0; }},
      {"fork", [] { return fork() >= 0; }},
      {"thread",
       [] {
         pthread_t thread{};
         return pthread_create(
                    &thread, nullptr, [](void*) -> void* { return nullptr; }, nullptr) == 0;
       }},
      {"signal", [&] { return kill(test, 0) == 0; }},
      {"signal by descriptor", [&] { return fcntl(STDERR_FILENO, F_SETOWN, test) == 0; }},
      {"CPU clock",
       [&] {
         timespec time{};
         return clock_gettime(test_clock, &time) == 0;
       }},
      {"memory file", [] { return memfd_create("test", 0) >= 0; }}};
  for (const auto& [name, attempt] : attempts) EXPECT_EQ(Try(attempt), "denied") << name;
}

TEST_P(RecorderSandbox, LetsTheProcessAbortItself) {
  EXPECT_EQ(Try([]() -> bool { std::abort(); }), "signal " + std::to_string(SIGABRT));
}

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
TEST_P(RecorderSandbox, LimitsSharedMemoryToo) {
  const auto maps = [](size_t bytes) {
    return [bytes] {
      return mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0) !=
             MAP_FAILED;
    };
  };
  EXPECT_EQ(Try(maps(kTestLimits.memory_bytes / 2)), "allowed");
  EXPECT_EQ(Try(maps(kTestLimits.memory_bytes * 2)), "denied");
}
#endif

INSTANTIATE_TEST_SUITE_P(, RecorderSandbox, ::testing::Bool(),
                         [](const auto& kind) { return kind.param ? "Interpreter" : "Launcher"; });

}  // namespace
}  // namespace warpsmith
