// warpsmith-gateway: verdicts and rewards over HTTP, from a coordinator's workers.
#include <algorithm>

#include "common/client/client.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/service_main.h"
#include "common/runtime/signals.h"
#include "common/suite/suite_file.h"
#include "gateway/shell/config.h"
#include "gateway/shell/problem_imports.h"

namespace warpsmith {
namespace {

// One that cannot be used is left out, and the log says why.
std::vector<Suite> LoadSuites(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error))
    if (entry.path().extension() == ".yaml") files.push_back(entry.path());
  std::ranges::sort(files);
  std::vector<Suite> suites;
  for (const auto& file : files) {
    if (auto suite = LoadSuite(file))
      suites.push_back(std::move(*suite));
    else
      LogWarn("suite_left_out", {{"path", file.string()}, {"why", suite.error().message}});
  }
  if (suites.empty()) LogWarn("no_suites", {{"path", folder.string()}});
  return suites;
}

// The web page as it was built; nothing where it was not.
PageFiles LoadPage(const std::filesystem::path& folder) {
  PageFiles files;
  std::error_code error;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder, error)) {
    if (!entry.is_regular_file()) continue;
    const std::string path = "/" + entry.path().lexically_relative(folder).string();
    if (auto text = ReadFile(entry.path()))
      files[path == "/index.html" ? "/" : path] = PageFile(path, std::move(*text));
  }
  if (files.empty())
    LogWarn("no_web_page", {{"path", folder.string()},
                            {"why", "it was not built: run tools/setup, then build again"}});
  return files;
}

PollImport ImportsWith(int processes) {
  if (processes == 0) return {};
  return [imports = std::make_shared<ProblemImports>(processes)](const ProblemToImport& problem) {
    return imports->Poll(problem);
  };
}

Status RunGateway(const GatewayConfig& config) {
  std::unique_ptr<Server> server;  // It must outlive the callback of `signals`.
  StopSignals signals;
  const auto suites =
      config.suites.empty() ? ShareDirectory() / "suites" : std::filesystem::path(config.suites);
  ASSIGN_OR_RETURN(auto transport, DialCoordinator(config.coordinator, config.keys));
  ASSIGN_OR_RETURN(
      server,
      Server::Open(config.server,
                   Api(LoadSuites(suites), LoadPage(ShareDirectory() / "dashboard"),
                       ImportsWith(config.import_processes)),
                   std::make_unique<GatewayLink>(std::move(transport), config.coordinator)));
  if (!config.directory.empty()) {
    RETURN_IF_ERROR(MakeDirectories(config.directory));
    RETURN_IF_ERROR(WriteFileAtomically(std::filesystem::path(config.directory) / "address",
                                        server->address() + "\n"));
  }
  LogInfo("listening", {{"address", server->address()}, {"coordinator", config.coordinator}});
  signals.Watch([&] { server->Stop(); });
  server->Run();
  return {};
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  using namespace warpsmith;
  return ServiceMain("gateway", argc, argv, LoadGatewayConfig, RunGateway);
}
