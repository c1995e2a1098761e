// The coding agents in the operator's model list. A run names an entry and never a command, so a
// submitter cannot make a worker start a program.
//
//   [codex]
//   agent = "codex"                      # an entry of share/warpsmith/agents.toml
//   model = "gpt"                        # for runs that name no model
//   [mine]
//   command = ["my-agent", "{prompt}"]
//
// docs/reference/settings.md lists all keys.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"

namespace warpsmith {

struct AgentEntry {
  std::string name;
  std::string model;
  std::vector<std::string> command;  // The first word is an absolute path, or a name on PATH.
  std::optional<ModelApi> api = ModelApi::kChat;  // An agent without one calls no model.
  std::map<std::string, std::string> env;
  std::map<std::string, std::string> files;  // The keys are relative to the agent's home folder.
  std::vector<std::string> readable;
  int64_t memory_mb = 4096;
  int64_t disk_mb = 256;
  int64_t processes = 512;
};

using AgentList = std::map<std::string, AgentEntry>;

// Returns the agents of a model list. kInvalidInput lists every problem.
[[nodiscard]] Result<AgentList> LoadAgents(const std::filesystem::path& path);
[[nodiscard]] Result<AgentList> ShippedAgents();

// kInvalidInput says how to add the agent to the list.
[[nodiscard]] Result<const AgentEntry*> FindAgent(const AgentList& agents, const std::string& name);

}  // namespace warpsmith
