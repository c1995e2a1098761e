#include "policy/agent/agent_launch.h"

#include "common/wire/json.h"

namespace warpsmith {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(AgentLaunch, command, environment, readable, home_files,
                                   workspace_files, memory_mb, disk_mb, processes)

std::string EncodeLaunch(const AgentLaunch& launch) { return JsonLine(nlohmann::json(launch)); }

Result<AgentLaunch> DecodeLaunch(const std::string& text) try {
  return nlohmann::json(ParseJsonOrThrow(text)).get<AgentLaunch>();
} catch (const Json::exception& error) {
  return Fail(ErrorCode::kCorrupt, error.what());
}

}  // namespace warpsmith
