// One sandboxed agent, as its policy sees it.
#pragma once

#include <poll.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/net/frame_socket.h"
#include "common/runtime/subprocess.h"
#include "policy/agent/agent_launch.h"

namespace warpsmith {

// It belongs to the thread that starts it, and the agent dies with that thread.
class AgentProcess {
 public:
  [[nodiscard]] Status Start(const AgentLaunch& launch);
  ~AgentProcess() { Stop(""); }

  void AddDescriptors(std::vector<pollfd>& descriptors) const;
  // Takes what has arrived, without waiting.
  void Read();
  // Returns when no process of the agent is left. `why` is the ending unless there is one already.
  void Stop(const std::string& why);

  // Returns the socket on which the agent connects, once, after the sandbox has been set up.
  [[nodiscard]] UniqueFd TakeListener() { return std::move(listener_); }
  // Returns a phrase such as "exited with status 0", or why the agent could not start. It returns
  // nothing while the agent runs.
  [[nodiscard]] const std::optional<Result<std::string>>& ending() const { return ending_; }
  // Returns the end of the agent's standard output and error.
  [[nodiscard]] std::string output() const;

 private:
  void ReadOutput();

  Subprocess launcher_;
  FrameSocket channel_;
  UniqueFd pipe_, listener_;
  std::string tail_;
  uint64_t output_bytes_ = 0;
  std::optional<Result<std::string>> ending_;
};

}  // namespace warpsmith
