// Measures the memory and the threads of a sandbox, from its first process.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

struct ProcessUsage {
  uint64_t memory_bytes = 0;
  uint64_t threads = 0;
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
