#include "evaluator/sandbox/process_usage.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string_view>

#include "common/base/parse.h"
#include "evaluator/sandbox/because.h"

namespace warpsmith {
namespace {

// A process may end at any time, so these two return nothing for a path that is gone.
std::string ReadProcFile(int proc, const std::string& path) {
  const UniqueFd file(openat(proc, path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string text;
  std::array<char, 4096> buffer{};
  for (ssize_t count = 0; (count = read(file.get(), buffer.data(), buffer.size())) > 0;)
    text.append(buffer.data(), static_cast<size_t>(count));
  return text;
}

std::vector<std::string> NumberedEntries(int proc, const std::string& path) {
  std::vector<std::string> names;
  const int fd = openat(proc, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return names;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(fdopendir(fd), closedir);
  if (!folder) close(fd);
  for (const dirent* entry = nullptr; folder && (entry = readdir(folder.get())) != nullptr;)
    if (entry->d_name[0] >= '0' && entry->d_name[0] <= '9') names.emplace_back(entry->d_name);
  return names;
}

// A process whose first thread has exited reports its memory only in its other threads.
ProcessUsage UsageOfProcess(int proc, const std::string& process) {
  for (const std::string& thread : NumberedEntries(proc, process + "/task")) {
    ProcessUsage usage;
    std::istringstream status(
        ReadProcFile(proc, fmt::format("{}/task/{}/status", process, thread)));
    for (std::string line; std::getline(status, line);) {
      const std::string_view name = std::string_view(line).substr(0, line.find(':'));
      const auto number = [&] { return std::strtoull(&line[name.size() + 1], nullptr, 10); };
      if (name == "Threads") usage.threads = number();
      if (name == "RssAnon" || name == "RssShmem" || name == "VmPTE" || name == "VmSwap")
        usage.memory_bytes += number() << 10;
      if (name == "RssShmem") usage.shared_bytes = number() << 10;
    }
    if (usage.memory_bytes > 0) return usage;
  }
  return {};
}

// Returns the number that follows "NAME:" at the start of any line but the first.
std::optional<uint64_t> ProcField(const std::string& text, const std::string& name) {
  const size_t at = text.find("\n" + name + ":");
  if (at == std::string::npos) return std::nullopt;
  return std::strtoull(&text[at + name.size() + 2], nullptr, 10);
}

// Returns the fields of a `stat` file that follow the program's name, which may contain spaces.
std::istringstream StatFields(const std::string& folder) {
  const std::string text = ReadProcFile(AT_FDCWD, folder + "/stat");
  return std::istringstream(text.substr(text.rfind(')') + 1));
}

}  // namespace

ProcessActivity ActivityOf(pid_t process) {
  constexpr int kFieldsBeforeTimes = 11, kTimes = 4;
  const std::string folder = fmt::format("/proc/{}", process);
  std::istringstream fields = StatFields(folder);
  std::string word;
  for (int i = 0; i < kFieldsBeforeTimes; ++i) fields >> word;
  int64_t all_ticks = 0;
  for (int64_t i = 0, ticks = 0; i < kTimes && fields >> ticks; ++i) all_ticks += ticks;
  ProcessActivity activity{std::chrono::milliseconds(all_ticks * 1000 / sysconf(_SC_CLK_TCK))};
  for (const std::string& thread : NumberedEntries(AT_FDCWD, folder + "/task"))
    if (StatFields(fmt::format("{}/task/{}", folder, thread)) >> word)
      activity.has_work |= word != "S" && word != "Z";
  return activity;
}

ProcessUsage ResidentUsage(pid_t process) {
  return UsageOfProcess(AT_FDCWD, fmt::format("/proc/{}", process));
}

ProcessUsage ProportionalUsage(pid_t process) {
  const std::string folder = fmt::format("/proc/{}/", process);
  const std::string rollup = ReadProcFile(AT_FDCWD, folder + "smaps_rollup");
  const std::optional<uint64_t> anonymous_kib = ProcField(rollup, "Pss_Anon");
  if (!anonymous_kib) return ResidentUsage(process);
  const std::string status = ReadProcFile(AT_FDCWD, folder + "status");
  const uint64_t shared_kib = ProcField(rollup, "Pss_Shmem").value_or(0);
  const uint64_t other_kib =
      ProcField(rollup, "SwapPss").value_or(0) + ProcField(status, "VmPTE").value_or(0);
  return {.memory_bytes = (*anonymous_kib + shared_kib + other_kib) << 10,
          .threads = ProcField(status, "Threads").value_or(0),
          .shared_bytes = shared_kib << 10};
}

// A large node has thousands of processes, so this reads a file only for a group that is new.
void ProcessGroupIndex::Refresh() {
  std::map<pid_t, Group> groups;
  for (const std::string& name : NumberedEntries(AT_FDCWD, "/proc")) {
    const pid_t process = ParseWhole<pid_t>(name).value_or(-1);
    if (const pid_t id = getpgid(process); id > 0) groups[id].members.push_back(process);
  }
  for (auto& [id, group] : groups) {
    const auto known = groups_.find(id);
    if (known != groups_.end()) {
      group.parent = known->second.parent;
      continue;
    }
    const std::string status = ReadProcFile(AT_FDCWD, fmt::format("/proc/{}/status", id));
    group.parent = static_cast<pid_t>(ProcField(status, "PPid").value_or(0));
  }
  groups_ = std::move(groups);
}

std::vector<pid_t> ProcessGroupIndex::ProcessesUnder(pid_t leader) const {
  std::vector<pid_t> processes;
  for (const auto& [id, group] : groups_)
    if (id == leader || group.parent == leader)
      processes.insert(processes.end(), group.members.begin(), group.members.end());
  return processes;
}

Result<ProcessUsageReader> ProcessUsageReader::OfNamespace() {
  UniqueFd proc(open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!proc.valid()) return Fail(ErrorCode::kMissing, Because("/proc"));
  return ProcessUsageReader(std::move(proc), false);
}

Result<ProcessUsageReader> ProcessUsageReader::OfDescendants(UniqueFd proc) {
  if (faccessat(proc.get(), "thread-self/children", F_OK, 0) != 0)
    return Fail(ErrorCode::kMissing,
                "/proc is masked, and the kernel lacks CONFIG_PROC_CHILDREN to do without it");
  return ProcessUsageReader(std::move(proc), true);
}

std::vector<std::string> ProcessUsageReader::Descendants() const {
  std::set<std::string> found;
  for (std::vector<std::string> pending = {"self"}; !pending.empty();) {
    const std::string parent = std::move(pending.back());
    pending.pop_back();
    for (const std::string& thread : NumberedEntries(proc_.get(), parent + "/task")) {
      std::istringstream children(
          ReadProcFile(proc_.get(), fmt::format("{}/task/{}/children", parent, thread)));
      for (std::string child; children >> child;)
        if (found.insert(child).second) pending.push_back(child);
    }
  }
  return {found.begin(), found.end()};
}

std::vector<std::string> ProcessUsageReader::OthersInNamespace() const {
  std::vector<std::string> processes = NumberedEntries(proc_.get(), ".");
  std::erase(processes, "1");
  return processes;
}

ProcessUsage ProcessUsageReader::Read() const {
  ProcessUsage total;
  for (const std::string& process : is_outer_ ? Descendants() : OthersInNamespace()) {
    const ProcessUsage usage = UsageOfProcess(proc_.get(), process);
    total.memory_bytes += usage.memory_bytes;
    total.threads += usage.threads;
    total.shared_bytes += usage.shared_bytes;
  }
  return total;
}

}  // namespace warpsmith
