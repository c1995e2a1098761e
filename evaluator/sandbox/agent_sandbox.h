// The sandbox of a coding agent and of the commands that its model writes.
//
// The agent gets its own user, process, mount, network, IPC and host-name namespaces. Its root is a
// size-limited tmpfs with read-only mounts of the system's programs, and its network is a loopback
// device. The first process of the namespace watches the limits, and the kernel kills all others
// when that process ends. Unlike the other sandboxes, this one has no optional layer. It needs
// no capability, and a container's masked /proc only leaves the agent without one.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct AgentSandboxOptions {
  std::vector<std::string> command;             // The first word is an absolute path.
  std::vector<std::string> environment;         // Each is NAME=VALUE, and the agent gets no others.
  std::vector<std::filesystem::path> readable;  // in addition to the system's folders
  std::filesystem::path home, directory;        // They are the agent's own, as /tmp is.
  uint64_t memory_bytes = 0;                    // of all processes together
  uint64_t disk_bytes = 0;
  uint64_t processes = 0;  // Threads count too.
  uint16_t port = 0;       // of the loopback socket on which the supervisor serves the agent
};

// These run inside the sandbox, in its first process.
struct AgentSandboxHooks {
  // It runs before the agent starts, with the agent's rights. `listener` listens on the port.
  std::function<Status(int listener)> ready;
  // It gets a phrase such as "exited with status 0", or why the agent could not start.
  std::function<void(const Result<std::string>& ending)> ended;
  int lifeline = -1;  // The sandbox ends when this descriptor becomes readable or is closed.
};

// Returns when no process of the sandbox is left. kMissing: the machine allows no such sandbox.
// The caller must have one thread.
[[nodiscard]] Status RunAgentSandbox(const AgentSandboxOptions& options,
                                     const AgentSandboxHooks& hooks);

// Applies the agent's system-call filter, and returns its problem or "".
[[nodiscard]] std::string ApplyAgentFilter();

}  // namespace warpsmith
