#include "policy/agent/agent_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "common/runtime/install.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr int kMaxInterpreterDepth = 4;

Result<fs::path> FindProgram(const std::string& name) {
  const char* variable = std::getenv("PATH");
  std::istringstream folders(name.starts_with('/') ? "/" : variable != nullptr ? variable : "");
  std::error_code error;
  for (std::string folder; std::getline(folders, folder, ':');)
    if (const fs::path path = fs::path(folder) / name;
        path.is_absolute() && fs::is_regular_file(path, error) && access(path.c_str(), X_OK) == 0)
      return path;
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{} is not an executable file{}: install it on the worker, or set the "
                          "entry's `program`",
                          name, name.starts_with('/') ? "" : " on PATH"));
}

// Only these parts of a prefix are added, because the rest of ~/.local may hold secrets.
void AddPackages(const fs::path& program, std::vector<std::string>& readable) {
  std::error_code error;
  const fs::path prefix = program.parent_path().parent_path();
  const fs::directory_iterator libraries(prefix / "lib", error);
  const bool has_python = std::any_of(libraries, fs::directory_iterator(), [](const auto& one) {
    return one.path().filename().string().starts_with("python3");
  });
  if (has_python && prefix != "/usr" && prefix != "/")
    for (const char* part : {"bin", "lib", "lib64", "pyvenv.cfg"})
      readable.push_back(prefix / part);
  fs::path packages;
  for (const fs::path& name : program) {
    packages /= name;
    if (name == "node_modules") return readable.push_back(packages);
  }
}

Status AddProgram(const fs::path& program, int depth, AgentLaunch& launch) {
  std::error_code error;
  launch.readable.push_back(program);
  AddPackages(program, launch.readable);
  AddPackages(fs::canonical(program, error), launch.readable);
  std::string start(256, '\0');
  std::ifstream(program).read(start.data(), std::ssize(start));
  if (!start.starts_with("#!") || depth == kMaxInterpreterDepth) return {};
  std::istringstream words(start.substr(2, start.find('\n') - 2));
  std::string interpreter;
  words >> interpreter;
  const bool searches = interpreter.ends_with("/env");
  while (searches && words >> interpreter && interpreter.starts_with('-')) {
  }
  ASSIGN_OR_RETURN(const fs::path found, FindProgram(interpreter));
  if (searches) launch.environment["PATH"].insert(0, found.parent_path().string() + ":");
  return AddProgram(found, depth + 1, launch);
}

std::string Filled(const std::string& text, const std::map<std::string, std::string>& values) {
  std::string filled;
  for (size_t at = 0; at < text.size(); ++at) {
    const size_t end = text[at] == '{' ? text.find('}', at) : std::string::npos;
    const auto value =
        end == std::string::npos ? values.end() : values.find(text.substr(at + 1, end - at - 1));
    filled += value == values.end() ? text.substr(at, 1) : value->second;
    if (value != values.end()) at = end;
  }
  return filled;
}

}  // namespace

std::string AgentProgramPath() { return ProgramDirectory() / "warpsmith-agent"; }

Result<AgentLaunch> LaunchOf(const AgentEntry& agent) {
  AgentLaunch launch{.command = agent.command,
                     .environment = {{"HOME", std::string(kAgentHome)},
                                     {"USER", "agent"},
                                     {"SHELL", "/bin/bash"},
                                     {"LANG", "C.UTF-8"},
                                     {"TERM", "dumb"},
                                     {"PATH", "/usr/local/bin:/usr/bin:/bin"}},
                     .readable = agent.readable,
                     .home_files = agent.files,
                     .memory_mb = agent.memory_mb,
                     .disk_mb = agent.disk_mb,
                     .processes = agent.processes};
  const Status found = FindProgram(agent.command.front()).and_then([&](const fs::path& program) {
    launch.command.front() = program;
    return AddProgram(program, 0, launch);
  });
  if (!found) return Wrap(found.error(), "agent " + agent.name);
  for (const auto& [name, value] : agent.env) launch.environment[name] = value;
  launch.readable.push_back(AgentProgramPath());
  launch.readable.push_back(ProgramDirectory().parent_path() / "lib/warpsmith");
  return launch;
}

void FillPlaceholders(const std::map<std::string, std::string>& values, AgentLaunch& launch) {
  const auto lacks_value = [&](const std::string& text) {
    return std::ranges::any_of(values, [&](const auto& value) {
      return value.second.empty() && text.find("{" + value.first + "}") != std::string::npos;
    });
  };
  std::erase_if(launch.command, lacks_value);
  for (size_t i = 1; i < launch.command.size(); ++i)
    launch.command[i] = Filled(launch.command[i], values);
  std::erase_if(launch.environment, [&](const auto& entry) { return lacks_value(entry.second); });
  for (auto& [name, text] : launch.environment) text = Filled(text, values);
  for (auto& [name, text] : launch.home_files) {
    std::istringstream lines(std::exchange(text, {}));
    for (std::string line; std::getline(lines, line);)
      if (!lacks_value(line)) text += Filled(line, values) + (lines.eof() ? "" : "\n");
  }
}

}  // namespace warpsmith
