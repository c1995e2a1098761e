#include "evaluator/sandbox/process_usage.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <set>
#include <sstream>
#include <string_view>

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
    }
    if (usage.memory_bytes > 0) return usage;
  }
  return {};
}

}  // namespace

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
  }
  return total;
}

}  // namespace warpsmith
