#include "policy/agent/agent_launch.h"

#include "common/wire/json.h"

namespace warpsmith {
namespace {

template <typename Launch, typename Visit>
void VisitLaunch(Launch& launch, const Visit& visit) {
  visit("command", launch.command);
  visit("environment", launch.environment);
  visit("readable", launch.readable);
  visit("home_files", launch.home_files);
  visit("workspace_files", launch.workspace_files);
  visit("memory_mb", launch.memory_mb);
  visit("disk_mb", launch.disk_mb);
  visit("processes", launch.processes);
}

}  // namespace

std::string EncodeLaunch(const AgentLaunch& launch) {
  Json json;
  VisitLaunch(launch, [&](const char* name, const auto& member) { json[name] = member; });
  return JsonLine(json);
}

Result<AgentLaunch> DecodeLaunch(const std::string& text) try {
  const Json json = ParseJsonOrThrow(text);
  AgentLaunch launch;
  VisitLaunch(launch, [&](const char* name, auto& member) { json.at(name).get_to(member); });
  return launch;
} catch (const Json::exception& error) {
  return Fail(ErrorCode::kCorrupt, error.what());
}

}  // namespace warpsmith
