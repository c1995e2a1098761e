// What a policy and warpsmith-agent send each other over their frame socket.
//
// The policy sends one AgentLaunch. The program answers with a frame that carries the listening
// socket, once the workspace exists, and with a last frame that says how the agent ended.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

constexpr uint16_t kAgentPort = 7413;
constexpr std::string_view kAgentUrl = "http://127.0.0.1:7413";
constexpr std::string_view kAttemptRoute = "/attempts/";  // The command's name follows.
constexpr std::string_view kAgentHome = "/home/agent";
constexpr std::string_view kAgentWorkspace = "/workspace";
// The last frame starts with this if the agent could not start.
constexpr std::string_view kNotStarted = "!";

struct AgentLaunch {
  std::vector<std::string> command;
  std::map<std::string, std::string> environment;
  std::vector<std::string> readable;
  std::map<std::string, std::string> home_files, workspace_files;
  int64_t memory_mb = 0;
  int64_t disk_mb = 0;
  int64_t processes = 0;
};

[[nodiscard]] std::string EncodeLaunch(const AgentLaunch& launch);
[[nodiscard]] Result<AgentLaunch> DecodeLaunch(const std::string& text);

}  // namespace warpsmith
