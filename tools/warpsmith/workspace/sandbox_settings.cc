#include "tools/warpsmith/workspace/sandbox_settings.h"

#include <fmt/format.h>

#include <cstdlib>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

// access() does not see every sandbox's rules.
bool CanWriteInto(const std::filesystem::path& folder) {
  std::string probe = folder / ".probe-XXXXXX";
  std::error_code error;
  return MakeDirectories(folder) && mkdtemp(probe.data()) != nullptr &&
         std::filesystem::remove(probe, error);
}

}  // namespace

WorkspaceFiles SandboxSettings(const std::filesystem::path& record_folder, bool uses_cluster) {
  const Json folders = Json::array({record_folder.string()});
  Json claude;
  claude["sandbox"]["filesystem"]["allowWrite"] = folders;
  // A JSON list of strings is also a TOML list.
  return {
      {".claude/settings.json", claude.dump(2, ' ', false, Json::error_handler_t::replace) + "\n"},
      {".codex/config.toml",
       fmt::format("[sandbox_workspace_write]\nwritable_roots = {}\n{}", JsonLine(folders),
                   uses_cluster ? "network_access = true\n" : "")}};
}

Status AdaptToSandbox(const std::filesystem::path& record_folder) {
  if (!CanWriteInto(record_folder))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the workspace's record in {0} is read-only here, so nothing was "
                            "evaluated. In an agent's sandbox, trust this workspace so that its "
                            ".codex/config.toml or .claude/settings.json applies, or start the "
                            "agent with --add-dir {0}",
                            record_folder.string()));
  const std::filesystem::path cache = CacheDirectory();
  if (!cache.empty() && CanWriteInto(cache)) return {};
  // The workspace's creation has built the baselines there.
  if (std::error_code error; std::filesystem::is_directory(cache / "baselines", error))
    setenv("WARPSMITH_BASELINES", (cache / "baselines").c_str(), 0);
  setenv("XDG_CACHE_HOME", (record_folder / "cache").c_str(), 1);
  return {};
}

}  // namespace warpsmith
