#include "evaluator/sandbox/sandbox.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "common/base/parse.h"
#include "common/base/unique_fd.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "evaluator/sandbox/because.h"

namespace warpsmith {
namespace {

// Lowers a limit; one that is lower already stays.
std::string Limit(const char* name, int resource, uint64_t value) {
  rlimit limit{};
  if (getrlimit(static_cast<__rlimit_resource>(resource), &limit) != 0) return Because(name);
  limit.rlim_max = std::min<rlim_t>(limit.rlim_max, value);
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(static_cast<__rlimit_resource>(resource), &limit) != 0) return Because(name);
  return "";
}

// Both layers: what is not in the root cannot even be asked for, and Landlock holds where a kernel
// gives no namespaces.
void CloseFiles(const SandboxOptions& options, SandboxReport* report) {
  std::string root = ApplyPrivateRoot(options);
  report->private_root = root.empty();
  if (!root.empty()) report->missing.push_back("a private root: " + root);
  std::string landlock = ApplyLandlock(options, &report->landlock_version);
  if (landlock.empty()) return;
  report->landlock_version = 0;
  report->missing.push_back(std::move(landlock));
}

}  // namespace

bool DropCapabilities() {
  for (int capability = 0; capability <= 63; ++capability) {
    if (prctl(PR_CAPBSET_READ, capability, 0, 0, 0) < 0) break;  // beyond the last one
    prctl(PR_CAPBSET_DROP, capability, 0, 0, 0);
  }
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct none[2] = {};
  return syscall(SYS_capset, &header, none) == 0;
}

std::string SandboxReport::Describe() const {
  std::string text =
      "landlock=" + (landlock_version > 0 ? std::to_string(landlock_version) : "none");
  if (private_root) text += *private_root ? " root=private" : " root=shared";
  if (syscall_filter) text += *syscall_filter ? " syscalls=filtered" : " syscalls=unfiltered";
  for (const std::string& problem : missing) text += "; missing: " + problem;
  return text;
}

void SandboxReport::Log() const {
  warpsmith::Log(missing.empty() ? LogLevel::kInfo : LogLevel::kWarn, "sandbox",
                 {{"is", Describe()}});
}

std::vector<std::filesystem::path> SystemFolders() {
  return {"/usr", "/lib",  "/lib64",           "/lib32",
          "/bin", "/sbin", "/etc/ld.so.cache", "/etc/alternatives"};
}

Result<SandboxReport> DropRights(const SandboxOptions& options) {
  SandboxReport report;
  auto note = [&](std::string problem) {
    if (!problem.empty()) report.missing.push_back(std::move(problem));
  };
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
    return Fail(ErrorCode::kInternal, Because("no_new_privs"));
  }
  // A core dump would hold other candidates' text, and fill the disk.
  note(Limit("limit of core dumps", RLIMIT_CORE, 0));
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // whose shadows are larger
  note(Limit("limit of address space", RLIMIT_AS, options.memory_bytes));
  note(Limit("limit of data", RLIMIT_DATA, options.memory_bytes));
#endif
  note(Limit("limit of CPU time", RLIMIT_CPU, static_cast<uint64_t>(options.cpu.count())));
  note(Limit("limit of file size", RLIMIT_FSIZE, options.file_bytes));
  note(Limit("limit of processes", RLIMIT_NPROC, options.processes));
  note(Limit("limit of open files", RLIMIT_NOFILE, options.open_files));

  CloseFiles(options, &report);
  if (!DropCapabilities()) return Fail(ErrorCode::kInternal, Because("dropping capabilities"));
  return report;
}

Result<SandboxReport> EnterSandbox(const SandboxOptions& options) {
  ASSIGN_OR_RETURN(SandboxReport report, DropRights(options));
  std::string filter = ApplySyscallFilter();
  report.syscall_filter = filter.empty();
  if (!filter.empty()) report.missing.push_back(std::move(filter));
  return report;
}

SandboxReport LeaveFiles() {
  SandboxReport report;
  const UniqueFd score(open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC));
  if (!score.valid() || write(score.get(), "1000", 4) != 4)
    report.missing.push_back(Because("setting the OOM score"));
  CloseFiles({}, &report);
  return report;
}

SandboxReport Confine(const Confinement& confinement) {
  SandboxReport report;
  const auto note = [&](std::string problem) {
    const bool applied = problem.empty();
    if (!applied) report.missing.push_back(std::move(problem));
    return applied;
  };
  note(ApplyLandlock(confinement, &report.landlock_version));
  report.syscall_filter = note(ApplyNetworkFilter());
  return report;
}

Result<SandboxReport> ProbeSandbox() {
  ASSIGN_OR_RETURN(TempDirectory folder, TempDirectory::Make("warpsmith-probe"));
  int ends[2];
  if (pipe(ends) != 0) return Fail(ErrorCode::kExhausted, Because("pipe"));
  pid_t child = fork();
  if (child < 0) return Fail(ErrorCode::kExhausted, Because("fork"));
  if (child == 0) {
    close(ends[0]);
    Result<SandboxReport> tried =
        EnterSandbox({.readable = SystemFolders(), .writable = {folder.path()}});
    std::string line;
    if (tried) {
      line += tried->private_root.value_or(false) ? '1' : '0';
      line += tried->syscall_filter.value_or(false) ? '1' : '0';
      line += std::to_string(tried->landlock_version);
      for (const std::string& problem : tried->missing) line += "\n" + problem;
    }
    ssize_t written = write(ends[1], line.data(), line.size());
    _exit(written == static_cast<ssize_t>(line.size()) ? 0 : 1);
  }
  close(ends[1]);
  std::string text;
  char buffer[4096];
  for (ssize_t n; (n = read(ends[0], buffer, sizeof buffer)) != 0;) {
    if (n > 0) {
      text.append(buffer, static_cast<size_t>(n));
    } else if (errno != EINTR) {
      break;
    }
  }
  close(ends[0]);
  while (waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  if (text.size() < 3) return Fail(ErrorCode::kInternal, "the sandbox's probe ended early");
  SandboxReport report;
  report.private_root = text[0] == '1';
  report.syscall_filter = text[1] == '1';
  size_t end = text.find('\n');
  const auto version = ParseWhole<int>(std::string_view(text).substr(2, end - 2));
  if (!version) return Fail(ErrorCode::kInternal, "the sandbox's probe returned no number");
  report.landlock_version = *version;
  while (end != std::string::npos) {
    size_t next = text.find('\n', end + 1);
    report.missing.push_back(text.substr(end + 1, next - end - 1));
    end = next;
  }
  return report;
}

}  // namespace warpsmith
