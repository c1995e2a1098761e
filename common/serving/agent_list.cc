#include "common/serving/agent_list.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "common/model/runs/policy_kind.h"
#include "common/runtime/install.h"
#include "common/serving/list_file.h"

namespace warpsmith {
namespace {

constexpr std::array kAgentKeys = {"agent",    "command",   "program", "arguments",
                                   "model",    "api",       "env",     "files",
                                   "readable", "memory_mb", "disk_mb", "processes"};

std::string AgentNames(const AgentList& agents) {
  std::vector<std::string> names;
  for (const auto& [name, agent] : agents) names.push_back(name);
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", "));
}

class AgentReader {
 public:
  AgentReader(const std::filesystem::path& file, const std::string& name, const toml::table& table,
              std::vector<std::string>& problems)
      : file_(file), name_(name), table_(table), problems_(problems) {}

  AgentEntry Read(const AgentList& shipped) {
    if (!IsPolicyWord(name_)) Problem("write a name: letters, digits and ._:/-, 128 at most");
    for (const auto& [key, value] : table_)
      if (std::ranges::find(kAgentKeys, key.str()) == kAgentKeys.end())
        Problem(fmt::format("unknown setting `{}` of an agent", std::string(key.str())));
    AgentEntry agent = Base(shipped);
    agent.name = name_;
    agent.model = Text("model");
    if (table_.contains("api")) agent.api = Api();
    ReadTexts("env", agent.env);
    ReadTexts("files", agent.files);
    for (const auto& [path, text] : agent.files)
      if (path.empty() || path.starts_with('/') || path.find("..") != std::string::npos)
        Problem(fmt::format("files: '{}' is not a path inside the home folder", path));
    for (const std::string& path : Words("readable")) agent.readable.push_back(Absolute(path));
    ReadLimit("memory_mb", 16, agent.memory_mb);
    ReadLimit("disk_mb", 4, agent.disk_mb);
    ReadLimit("processes", 4, agent.processes);
    if (agent.command.empty()) return agent;
    std::string& program = agent.command.front();
    if (table_.contains("program")) program = Text("program");
    if (program.empty()) Problem("the program's name is empty");
    if (program.find('/') != std::string::npos) program = Absolute(program);
    for (const std::string& word : Words("arguments")) agent.command.push_back(word);
    return agent;
  }

 private:
  AgentEntry Base(const AgentList& shipped) {
    if (table_.contains("command")) {
      AgentEntry own{.command = Words("command")};
      if (table_.contains("agent")) Problem("write either `agent` or `command`");
      if (own.command.empty()) Problem(R"(command: write its words, as ["my-agent", "{prompt}"])");
      return own;
    }
    const auto found = shipped.find(Text("agent"));
    if (found != shipped.end()) return found->second;
    Problem("agent: write one of " + AgentNames(shipped));
    return {};
  }

  std::optional<ModelApi> Api() {
    const std::string api = Text("api");
    if (api == "chat") return ModelApi::kChat;
    if (api == "responses") return ModelApi::kResponses;
    if (api == "messages") return ModelApi::kMessages;
    if (api != "none") Problem("api: write chat, responses, messages or none");
    return std::nullopt;
  }

  std::string Text(const char* key) {
    if (table_.contains(key) && !table_[key].is_string())
      Problem(fmt::format("{}: write a string", key));
    return table_[key].value_or(std::string());
  }

  std::vector<std::string> Words(const char* key) {
    std::vector<std::string> words;
    const toml::array* list = table_[key].as_array();
    if (list != nullptr && std::ranges::all_of(*list, &toml::node::is_string))
      for (const toml::node& word : *list) words.push_back(word.value_or(std::string()));
    else if (table_.contains(key))
      Problem(fmt::format("{}: write a list of strings", key));
    return words;
  }

  void ReadTexts(const char* key, std::map<std::string, std::string>& texts) {
    if (!table_.contains(key)) return;
    const toml::table* given = table_[key].as_table();
    if (given == nullptr || (!given->empty() && !given->is_homogeneous<std::string>()))
      return Problem(fmt::format(R"({}: write a table of strings, as {{"name" = "value"}})", key));
    for (const auto& [name, text] : *given)
      texts[std::string(name.str())] = text.value_or(std::string());
  }

  void ReadLimit(const char* key, int64_t least, int64_t& limit) {
    constexpr int64_t kLargest = 1 << 20;
    if (!table_.contains(key)) return;
    limit = table_[key].value_exact<int64_t>().value_or(0);
    if (limit < least || limit > kLargest)
      Problem(fmt::format("{}: write an integer from {} to {}", key, least, kLargest));
  }

  [[nodiscard]] std::string Absolute(const std::string& path) const {
    std::error_code error;
    return std::filesystem::absolute(file_.parent_path() / path, error).lexically_normal();
  }

  void Problem(const std::string& why) {
    problems_.push_back(fmt::format("{}: [{}] {}", file_.string(), name_, why));
  }

  const std::filesystem::path& file_;
  const std::string& name_;
  const toml::table& table_;
  std::vector<std::string>& problems_;
};

Result<AgentList> AgentsIn(const std::filesystem::path& path, const AgentList& shipped) {
  ASSIGN_OR_RETURN(const toml::table list, ParseListFile(path));
  AgentList agents;
  std::vector<std::string> problems;
  for (const auto& [key, value] : list)
    if (const std::string name(key.str()); value.is_table() && IsAgentTable(*value.as_table()))
      agents[name] = AgentReader(path, name, *value.as_table(), problems).Read(shipped);
  if (problems.empty()) return agents;
  return Fail(ErrorCode::kInvalidInput, fmt::format("{}", fmt::join(problems, "\n")));
}

}  // namespace

Result<AgentList> ShippedAgents() { return AgentsIn(ShareDirectory() / "agents.toml", {}); }

Result<AgentList> LoadAgents(const std::filesystem::path& path) {
  ASSIGN_OR_RETURN(const AgentList shipped, ShippedAgents());
  return AgentsIn(path, shipped);
}

Result<const AgentEntry*> FindAgent(const AgentList& agents, const std::string& name) {
  if (const auto found = agents.find(name); found != agents.end()) return &found->second;
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("the model list has no agent '{0}' (its agents: {1}); add a table [{0}] "
                          "with the key `agent` or `command` (docs/agents.md)",
                          name, AgentNames(agents)));
}

}  // namespace warpsmith
