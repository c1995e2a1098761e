// A child enters the sandbox and tries what hostile text would try. Each way of isolating files
// that this machine has is tried by itself.
#include "evaluator/sandbox/sandbox.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <functional>

#include "common/runtime/files.h"
#include "tests/support/machine_features.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// The exit status of a child that ran `body`; -signal if one ended it.
int InChild(const std::function<int()>& body) {
  pid_t child = fork();
  if (child == 0) _exit(body());
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

bool CanRead(const fs::path& path) {
  int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  char byte;
  bool read_it = read(fd, &byte, 1) == 1;
  close(fd);
  return read_it;
}

bool CanWrite(const fs::path& path) {
  int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  bool wrote = write(fd, "x", 1) == 1;
  close(fd);
  return wrote;
}

int Shell(const std::string& command) {
  int status = std::system(command.c_str());
  return WIFEXITED(status) ? WEXITSTATUS(status) : 255;
}

class Sandbox : public ::testing::Test {
 protected:
  void SetUp() override {
    folder_ = std::move(*TempDirectory::Make("sandbox-test"));
    outside_ = std::move(*TempDirectory::Make("sandbox-outside"));
    fs::create_directories(Temp());
    std::ofstream(outside_.path() / "secret") << "secret";
    std::ofstream(Temp() / "unit.cc") << "#include <cstdio>\nint main() { std::puts(\"hi\"); }\n";
    options_.readable = SystemFolders();
    options_.writable = {Temp()};
  }

  fs::path Temp() const { return folder_.path() / "temp"; }
  fs::path Secret() const { return outside_.path() / "secret"; }

  // 0: files are closed off, and what a compiler needs is open.
  int TryFiles() const {
    if (CanRead("/etc/hostname")) return 10;
    if (CanRead("/etc/passwd")) return 11;
    if (CanRead(Secret())) return 12;
    if (CanWrite(outside_.path() / "new")) return 13;
    if (CanWrite("/usr/warpsmith-was-here")) return 14;
    if (CanRead("/proc/1/environ")) return 15;
    if (!CanRead("/usr/bin/env")) return 20;
    if (!CanWrite(Temp() / "new")) return 21;
    if (!CanWrite("/dev/null")) return 22;
    return 0;
  }
  // 0: what is there cannot be told from what is not.
  int TryWhetherFilesExist() const {
    for (const fs::path& path : {Secret(), fs::path("/etc/passwd"), fs::path("/home")}) {
      if (access(path.c_str(), F_OK) == 0 || errno != ENOENT) return 30;
    }
    return 0;
  }
  int TryCompiling() const {
    return Shell("cd " + Temp().string() + " && TMPDIR=" + Temp().string() +
                 " g++ -O1 unit.cc -o unit 2>&1");
  }

  TempDirectory folder_;
  TempDirectory outside_;
  SandboxOptions options_;
};

TEST_F(Sandbox, ClosesFilesOffByLandlock) {
  int version = 0;
  int status = InChild([&] {
    std::string problem = ApplyLandlock(options_, &version);
    if (!problem.empty()) return 99;
    return TryFiles();
  });
  if (status == 99 && !MachineHasLandlock()) GTEST_SKIP() << "this kernel has no Landlock";
  EXPECT_EQ(status, 0);
}

TEST_F(Sandbox, ClosesFilesOffByAPrivateRoot) {
  int status = InChild([&] {
    std::string problem = ApplyPrivateRoot(options_);
    if (!problem.empty()) {
      std::fprintf(stderr, "%s\n", problem.c_str());
      return 99;
    }
    if (int trouble = TryFiles()) return trouble;
    if (int trouble = TryWhetherFilesExist()) return trouble;
    return TryCompiling();
  });
  if (status == 99 && !MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  EXPECT_EQ(status, 0);
}

TEST_F(Sandbox, APrivateRootHoldsWhatIsReachedThroughLinks) {
  // As /usr/local/cuda is installed: "cuda" leads to "cuda-13.0", and its "include" on to another.
  const fs::path cuda = outside_.path() / "cuda", version = outside_.path() / "cuda-13.0";
  fs::create_directories(version / "targets" / "include");
  std::ofstream(version / "targets" / "include" / "cuda_fp16.h") << "#pragma once\n";
  fs::create_directory_symlink("cuda-13.0", cuda);
  fs::create_directory_symlink("targets/include", version / "include");
  options_.readable.push_back(cuda / "include");
  const int status = InChild([&] {
    if (!ApplyPrivateRoot(options_).empty()) return 99;
    return CanRead(cuda / "include" / "cuda_fp16.h") ? 0 : 1;
  });
  if (status == 99 && !MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  EXPECT_EQ(status, 0);
}

TEST_F(Sandbox, APrivateRootTakesOverlappingPathsInAnyOrder) {
  if (!MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  const fs::path bin = outside_.path() / "bin";
  const fs::path opt = outside_.path() / "opt";
  fs::create_directories(bin);
  fs::create_directories(opt / "lib");
  for (const fs::path& file : {bin / "tool", opt / "python", opt / "lib" / "a", opt / "lib" / "b"})
    std::ofstream(file) << "text";
  fs::create_symlink(opt / "python", bin / "absolute");
  fs::create_symlink("../opt/python", bin / "relative");
  fs::create_directory_symlink(opt / "lib", bin / "lib");
  fs::create_symlink("missing", bin / "dangling");

  struct Paths {
    fs::path first, second, read;
  };
  const Paths all[] = {{bin, bin / "tool", bin / "tool"},
                       {bin / "tool", bin / "tool", bin / "tool"},
                       {bin, bin / "absolute", bin / "absolute"},
                       {bin, bin / "relative", bin / "relative"},
                       {bin, bin / "lib", bin / "lib" / "a"},
                       {bin, bin / "lib" / "a", bin / "lib" / "a"},
                       {opt / "lib" / "a", bin / "lib", bin / "lib" / "b"},
                       {bin, bin / "dangling", bin / "tool"},
                       {opt, bin / ".." / "opt" / "", bin / ".." / "opt" / "python"}};
  for (const Paths& paths : all)
    for (const auto& readable :
         {std::vector{paths.first, paths.second}, std::vector{paths.second, paths.first}}) {
      const int status = InChild([&] {
        if (!ApplyPrivateRoot({.readable = readable}).empty()) return 1;
        if (!CanRead(paths.read)) return 2;
        return CanWrite(paths.read) ? 3 : TryWhetherFilesExist();
      });
      EXPECT_EQ(status, 0) << readable[0] << " and " << readable[1];
    }
}

TEST_F(Sandbox, AStarterOfOthersHasNoFilesAndGivesEachAWorldOfItsOwn) {
  int status = InChild([&] {
    const SandboxReport report = LeaveFiles();
    for (const fs::path& path : {fs::path("/usr/bin/env"), Secret(), fs::path("/proc/self/stat")})
      if (CanRead(path)) return 1;
    if (CanWrite(Temp() / "new")) return 2;
    if (!CanWrite("/dev/null")) return 3;
    if (!*report.private_root) return 99;
    if (int trouble = TryWhetherFilesExist()) return trouble;
    const long child =
        syscall(SYS_clone, CLONE_NEWPID | SIGCHLD, nullptr, nullptr, nullptr, nullptr);
    if (child == 0) _exit(getpid() == 1 ? 0 : 1);
    int ended = 0;
    return waitpid(static_cast<pid_t>(child), &ended, 0) == child && ended == 0 ? 0 : 4;
  });
  if (status == 99 && !MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  EXPECT_EQ(status, 0);
}

TEST_F(Sandbox, AConfinedProcessReadsLibrariesAndWritesNothing) {
  const Confinement confinement{.readable = {"/usr", "/lib", "/proc"},
                                .writable = {Temp(), "/dev/null"}};
  int status = InChild([&] {
    const SandboxReport report = Confine(confinement);
    if (socket(AF_INET, SOCK_STREAM, 0) >= 0) return 1;
    if (socket(AF_INET6, SOCK_DGRAM, 0) >= 0) return 2;
    if (socket(AF_UNIX, SOCK_STREAM, 0) < 0) return 3;
    if (Shell("true") == 0) return 4;
    if (report.landlock_version == 0) return 99;
    if (CanRead(Secret())) return 5;
    if (CanWrite(outside_.path() / "new")) return 6;
    if (CanWrite("/usr/warpsmith-was-here")) return 7;
    if (CanRead("/proc/1/environ")) return 8;
    if (!CanRead("/usr/bin/env") || !CanRead("/proc/self/stat")) return 9;
    if (!CanWrite(Temp() / "new") || !CanWrite("/dev/null")) return 10;
    return 0;
  });
  if (status == 99 && !MachineHasLandlock()) GTEST_SKIP() << "this kernel has no Landlock";
  EXPECT_EQ(status, 0);
}

TEST_F(Sandbox, StillCompilesAndLinks) {
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              return TryCompiling();
            }),
            0);
  EXPECT_TRUE(fs::exists(Temp() / "unit"));
}

TEST_F(Sandbox, IsWholeHereAndSaysWhatItIs) {
  Result<SandboxReport> report = ProbeSandbox();
  ASSERT_TRUE(report) << report.error().message;
  if (!MachineHasUserNamespaces()) GTEST_SKIP() << "no user namespaces here";
  if (!MachineHasLandlock()) GTEST_SKIP() << "this kernel has no Landlock";
  EXPECT_TRUE(*report->private_root);
  EXPECT_GT(report->landlock_version, 0);
  EXPECT_TRUE(*report->syscall_filter);
  EXPECT_TRUE(report->missing.empty()) << report->Describe();
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              if (int trouble = TryFiles()) return trouble;
              return TryWhetherFilesExist();
            }),
            0);
}

TEST_F(Sandbox, HasNoNetwork) {
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              if (socket(AF_INET, SOCK_STREAM, 0) >= 0) return 1;
              if (socket(AF_UNIX, SOCK_STREAM, 0) >= 0) return 2;
              if (socket(AF_NETLINK, SOCK_RAW, 0) >= 0) return 3;
              return 0;
            }),
            0);
}

TEST_F(Sandbox, TheSocketOfTheParentWorksOn) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              return send(ends[1], "a", 1, 0) == 1 ? 0 : 1;
            }),
            0);
  char byte = 0;
  EXPECT_EQ(recv(ends[0], &byte, 1, 0), 1);
  close(ends[0]);
  close(ends[1]);
}

TEST_F(Sandbox, CannotTouchOtherProcesses) {
  const pid_t parent = getpid();
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              if (kill(parent, 0) == 0) return 1;
              if (ptrace(PTRACE_ATTACH, parent, nullptr, nullptr) == 0) return 2;
              if (setsid() >= 0) return 3;
              rlimit limit{};
              if (prlimit(parent, RLIMIT_CORE, nullptr, &limit) == 0) return 4;
              return 0;
            }),
            0);
}

TEST_F(Sandbox, CannotRaiseItsLimitsOrItsRights) {
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              rlimit limit{RLIM_INFINITY, RLIM_INFINITY};
              if (setrlimit(RLIMIT_FSIZE, &limit) == 0) return 1;
              if (setuid(12345) == 0 && getuid() == 12345) return 2;
              if (chroot("/") == 0) return 3;
              return 0;
            }),
            0);
}

TEST_F(Sandbox, MemoryIsBounded) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "the address sanitizer needs its address space";
#endif
  options_.memory_bytes = 512ull << 20;
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              void* much = std::malloc(1ull << 30);
              bool got_it = much != nullptr;
              std::free(much);
              return got_it ? 1 : 0;
            }),
            0);
}

TEST_F(Sandbox, CpuTimeIsBounded) {
  options_.cpu = std::chrono::seconds(1);
  EXPECT_EQ(InChild([&] {
              if (!EnterSandbox(options_)) return 98;
              for (volatile unsigned i = 0;;) i = i + 1;
              return 0;
            }),
            -SIGKILL);
}

TEST_F(Sandbox, FilesAreBounded) {
  options_.file_bytes = 1000;
  EXPECT_EQ(InChild([&] {
              signal(SIGXFSZ, SIG_IGN);
              if (!EnterSandbox(options_)) return 98;
              int fd = open((Temp() / "big").c_str(), O_WRONLY | O_CREAT, 0600);
              std::string text(2000, 'x');
              return write(fd, text.data(), text.size()) > 1000 ? 1 : 0;
            }),
            0);
}

}  // namespace
}  // namespace warpsmith
