// Measures the memory, threads and CPU time of a sandbox, from its first process or from its
// supervisor.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

struct ProcessUsage {
  uint64_t memory_bytes = 0;
  uint64_t threads = 0;
  uint64_t shared_bytes = 0;  // This part of `memory_bytes` is in shared mappings.
};

// Returns the usage of one process, which is zero once it has ended.
[[nodiscard]] ProcessUsage ResidentUsage(pid_t process);
// This variant divides each page among the processes that map it, and takes milliseconds per GiB.
// It returns the resident usage if the kernel does not show the division.
[[nodiscard]] ProcessUsage ProportionalUsage(pid_t process);

struct ProcessActivity {
  Duration cpu_time{};  // It includes the children that the process has reaped.
  // A thread is running, or waits for a core, for the disk or for the end of a stop. Otherwise all
  // threads sleep by their own choice.
  bool has_work = false;
};

[[nodiscard]] ProcessActivity ActivityOf(pid_t process);

// A snapshot of the process groups in /proc. Thread-compatible.
class ProcessGroupIndex {
 public:
  void Refresh();
  // Returns the members of the group that `leader` leads, and of the groups that its children lead.
  [[nodiscard]] std::vector<pid_t> ProcessesUnder(pid_t leader) const;

 private:
  struct Group {
    pid_t parent = 0;  // This is the parent of the group's leader.
    std::vector<pid_t> members;
  };

  std::map<pid_t, Group> groups_;
};

// The calling process does not count.
class ProcessUsageReader {
 public:
  // Counts the processes in /proc, which belongs to the caller's process namespace.
  [[nodiscard]] static Result<ProcessUsageReader> OfNamespace();
  // Counts the caller's descendants in `proc`, the /proc of an outer namespace. These are all
  // processes of the caller's namespace, because its first process inherits the orphans. Fails with
  // kMissing if the kernel does not list children.
  [[nodiscard]] static Result<ProcessUsageReader> OfDescendants(UniqueFd proc);

  [[nodiscard]] ProcessUsage Read() const;

 private:
  ProcessUsageReader(UniqueFd proc, bool is_outer) : proc_(std::move(proc)), is_outer_(is_outer) {}

  // Each returns process ids.
  [[nodiscard]] std::vector<std::string> Descendants() const;
  [[nodiscard]] std::vector<std::string> OthersInNamespace() const;

  UniqueFd proc_;
  bool is_outer_;
};

}  // namespace warpsmith
