#include "worker/oracle/lint_suites.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <iostream>
#include <numeric>
#include <utility>
#include <vector>

#include "common/base/unique_fd.h"
#include "common/suite/suite_file.h"
#include "common/suite/task_shapes.h"
#include "worker/oracle/lint.h"

namespace warpsmith {
namespace {

// Of a GPU case's inputs and outputs: beyond it a CPU takes seconds for each look.
constexpr uint64_t kMostOnCpu = 8 << 20;

// A task with the cases to look at, as the device that they run on takes them.
struct Look {
  std::string path;
  TaskLines lines;
  Task task;
  DeviceKind device = DeviceKind::kHost;
  std::vector<int> case_lines;  // of the cases for that device

  int LineOf(const TaskProblem& problem) const {
    const auto at = [&](const std::vector<int>& from) {
      return problem.index < from.size() ? from[problem.index] : lines.task;
    };
    switch (problem.part) {
      case TaskProblem::Part::kInput: return at(lines.inputs);
      case TaskProblem::Part::kOutput: return at(lines.outputs);
      case TaskProblem::Part::kCase: return at(case_lines);
      case TaskProblem::Part::kTask: break;
    }
    return lines.task;
  }
  void Say(int line, const std::string& text) const {
    std::cerr << path + ":" + std::to_string(line) + ": task " + task.id.value() + ": " + text +
                     "\n";
  }
};

uint64_t BytesOfCase(const Task& task, const Case& of) {
  const auto buffers = TaskBuffers(task, of.dims);
  if (!buffers) return 0;
  return std::accumulate(
      buffers->begin(), buffers->end(), uint64_t{0},
      [](uint64_t sum, const BufferSpec& buffer) { return sum + BytesOf(buffer); });
}

// What to look at in one suite, for one kind of case.
class Choice {
 public:
  Choice(const std::string& path, const CheckedSuite& suite) : path_(path), suite_(suite) {}

  // `chosen`: these alone.
  void Add(DeviceKind cases, bool chosen, bool has_gpu, std::vector<Look>& looks) const {
    size_t none = 0, large = 0;
    for (size_t i = 0; i < suite_.suite.tasks.size(); ++i) {
      Look look{path_, suite_.lines[i], suite_.suite.tasks[i], cases, {}};
      const bool host = cases == DeviceKind::kHost;
      look.case_lines = host ? look.lines.host_cases : look.lines.cuda_cases;
      if (CasesOf(look.task, cases).empty()) {
        ++none;
        continue;
      }
      if (!host && !has_gpu) {
        if (look.task.cuda_cases == look.task.host_cases) continue;  // looked at already
        large += KeepSmall(look);
        if (look.task.host_cases.empty()) continue;
      }
      looks.push_back(std::move(look));
    }
    if (none > 0 && chosen)
      Note(std::string("tasks without a case for device ") + ToString(cases) + ": " +
           std::to_string(none));
    if (large > 0) Note("gpu cases too large to run here without a GPU: " + std::to_string(large));
  }

 private:
  void Note(const std::string& text) const { std::cerr << path_ << ": note: " << text << "\n"; }

  // GPU cases that a CPU can do, as host cases. How many it cannot.
  static size_t KeepSmall(Look& look) {
    const std::vector<int> lines = std::move(look.case_lines);
    look.device = DeviceKind::kHost;
    look.case_lines.clear();
    look.task.host_cases.clear();
    for (size_t i = 0; i < look.task.cuda_cases.size(); ++i) {
      if (BytesOfCase(look.task, look.task.cuda_cases[i]) > kMostOnCpu) continue;
      look.task.host_cases.push_back(look.task.cuda_cases[i]);
      look.case_lines.push_back(i < lines.size() ? lines[i] : look.lines.task);
    }
    return look.task.cuda_cases.size() - look.task.host_cases.size();
  }

  const std::string& path_;
  const CheckedSuite& suite_;
};

// ---- in the process that runs references

// What it tells its parent: where it is, and how that look ended.
struct Place {
  uint32_t look = 0;
  int32_t number = -1;  // of the case that begins; -1: none yet
  int32_t status = -1;  // of a look that has ended
};

int LookAt(const Look& look, OracleDevice& device, const std::function<void(size_t)>& begins) {
  const DeviceFacts& facts = device.facts();
  int status = 0;
  const auto say = [&](int line, ErrorCode code, const std::string& text) {
    look.Say(line, text);
    status = ExitStatus(code);
  };
  const auto reference = Reference::Compile(look.task, facts.kind, facts.index);
  if (!reference) {
    std::string text = reference.error().message;
    const std::string name = "task " + look.task.id.value() + ", ";
    if (text.starts_with(name)) text.erase(0, name.size());
    say(look.lines.task, reference.error().code, text);
    return status;
  }
  for (const TaskProblem& problem : FindTaskProblems(look.task, *reference, device, begins))
    say(look.LineOf(problem), problem.code, problem.text);
  return status;
}

[[noreturn]] void RunLooks(const std::vector<Look>& looks, size_t first, int pipe,
                           const LintSettings& settings) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const auto tell = [&](const Place& place) {
    if (::write(pipe, &place, sizeof place) != sizeof place) ::_exit(1);
  };
  std::unique_ptr<OracleDevice> device;
  for (size_t i = first; i < looks.size(); ++i) {
    const auto number = static_cast<uint32_t>(i);
    tell({.look = number});
    if (!device || device->facts().kind != looks[i].device) {
      device.reset();
      auto opened = settings.open(looks[i].device);
      if (!opened) {
        std::cerr << opened.error().message << "\n";
        ::_exit(ExitStatus(opened.error().code));
      }
      device = std::move(*opened);
      // A driver maps more than any reference takes.
      const rlimit memory{settings.memory, settings.memory};
      if (looks[i].device == DeviceKind::kHost) ::setrlimit(RLIMIT_DATA, &memory);
    }
    const int status = LookAt(looks[i], *device, [&](size_t of) {
      tell({.look = number, .number = static_cast<int32_t>(of)});
    });
    tell({.look = number, .status = status});
  }
  ::_exit(0);
}

// ---- in the process that waits for it

class Watch {
 public:
  Watch(const std::vector<Look>& looks, const LintSettings& settings)
      : looks_(looks), settings_(settings) {}

  int Run() {
    for (size_t next = 0; next < looks_.size();) next = RunFrom(next);
    return status_;
  }

 private:
  // The first look that is still to be made.
  size_t RunFrom(size_t first) {
    int ends[2];
    if (::pipe(ends) != 0) return Fail("no pipe");
    UniqueFd read_end(ends[0]), write_end(ends[1]);
    std::cerr.flush();
    const pid_t child = ::fork();
    if (child < 0) return Fail("no process");
    if (child == 0) {
      read_end.Reset();
      RunLooks(looks_, first, write_end.get(), settings_);
    }
    write_end.Reset();
    Place place{.look = static_cast<uint32_t>(first)};
    bool late = false;
    for (Place news; !late;) {
      pollfd ready{read_end.get(), POLLIN, 0};
      const auto limit = std::chrono::duration_cast<std::chrono::milliseconds>(settings_.limit);
      const int polled = ::poll(&ready, 1, static_cast<int>(limit.count()));
      if (polled < 0 && errno == EINTR) continue;
      late = polled == 0;
      if (late || ::read(read_end.get(), &news, sizeof news) != sizeof news) break;
      place = news;
      if (news.status > 0) status_ = news.status;
    }
    if (late) ::kill(child, SIGKILL);
    int ended = 0;
    while (::waitpid(child, &ended, 0) < 0 && errno == EINTR) {
    }
    if (!late && WIFEXITED(ended) && WEXITSTATUS(ended) == 0) return looks_.size();
    if (!late && WIFEXITED(ended)) {  // said why
      status_ = WEXITSTATUS(ended);
      return looks_.size();
    }
    Blame(place, late, ended);
    return place.look + 1;
  }

  void Blame(const Place& place, bool late, int ended) {
    const Look& look = looks_[place.look];
    const auto& cases = CasesOf(look.task, look.device);
    const auto number = static_cast<size_t>(place.number);
    const bool known = place.number >= 0 && number < cases.size();
    const std::string where = known ? CaseLabel(cases[number]) + ": " : "";
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(settings_.limit).count();
    const std::string signal = std::to_string(WIFSIGNALED(ended) ? WTERMSIG(ended) : 0);
    const std::string what = late ? "its reference took more than " + std::to_string(seconds) +
                                        " s; make it finish, or the case smaller"
                                  : "its reference crashed the process that ran it (signal " +
                                        signal + "): check for unbounded recursion or memory use";
    const bool has_line = known && number < look.case_lines.size();
    look.Say(has_line ? look.case_lines[number] : look.lines.task, where + what);
    status_ = ExitStatus(ErrorCode::kInvalidInput);
  }

  size_t Fail(const char* what) {
    std::cerr << "the references cannot be run: " << what << "\n";
    status_ = ExitStatus(ErrorCode::kExhausted);
    return looks_.size();
  }

  const std::vector<Look>& looks_;
  const LintSettings& settings_;
  int status_ = 0;
};

uint64_t HalfOfMemory() {
  return static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
         static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)) / 2;
}

// Asked in a process of its own: who forks must not have touched a driver.
bool HasGpu(const LintSettings& settings) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(settings.has_gpu() ? 0 : 1);
  int ended = 0;
  return child > 0 && ::waitpid(child, &ended, 0) == child && WIFEXITED(ended) &&
         WEXITSTATUS(ended) == 0;
}

}  // namespace

int LintSuites(std::span<const std::string> paths, const LintSettings& given) {
  LintSettings settings = given;
  if (settings.memory == 0) settings.memory = HalfOfMemory();
  const bool host = settings.device != "cuda", gpu = settings.device != "host";
  const bool has_gpu = gpu && HasGpu(settings);
  std::vector<Look> looks;
  int status = 0;
  for (const std::string& path : paths) {
    const auto suite = CheckSuiteFile(path);
    if (!suite) {
      std::cerr << suite.error().message << "\n";
      status = ExitStatus(suite.error().code);
      continue;
    }
    const Choice choice(path, *suite);
    if (host) choice.Add(DeviceKind::kHost, !gpu, has_gpu, looks);
    if (gpu) choice.Add(DeviceKind::kCuda, !host, has_gpu, looks);
  }
  const int found = Watch(looks, settings).Run();
  return found != 0 ? found : status;
}

}  // namespace warpsmith
