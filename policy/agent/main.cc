// warpsmith-agent has three uses, none of which is for people.
//
//   warpsmith-agent                              runs one agent in its sandbox (agent_launch.h)
//   warpsmith-agent attempt COMMAND FOLDER ...   is a workspace's command inside that sandbox
//   warpsmith-agent probe                        fails unless this machine allows the sandbox
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <array>
#include <string>
#include <vector>

#include "common/net/frame_socket.h"
#include "common/serving/http_call.h"
#include "evaluator/sandbox/agent_sandbox.h"
#include "policy/agent/agent_launch.h"
#include "policy/agent/workspace_flags.h"
#include "policy/agent/workspace_folder.h"

namespace warpsmith {
namespace {

constexpr int kPolicyFd = 3;
constexpr Duration kFrameLimit = std::chrono::seconds(30);

Result<int> Launch() {
  FrameSocket policy{UniqueFd(kPolicyFd)};
  ASSIGN_OR_RETURN(const Frame frame, policy.Receive(kFrameLimit));
  ASSIGN_OR_RETURN(const AgentLaunch launch, DecodeLaunch(frame.bytes));
  AgentSandboxOptions options{.command = launch.command,
                              .readable = {launch.readable.begin(), launch.readable.end()},
                              .home = kAgentHome,
                              .directory = kAgentWorkspace,
                              .memory_bytes = static_cast<uint64_t>(launch.memory_mb) << 20,
                              .disk_bytes = static_cast<uint64_t>(launch.disk_mb) << 20,
                              .processes = static_cast<uint64_t>(launch.processes),
                              .port = kAgentPort};
  for (const auto& [name, value] : launch.environment)
    options.environment.push_back(fmt::format("{}={}", name, value));
  const auto ready = [&](int listener) -> Status {
    RETURN_IF_ERROR(WriteWorkspaceFiles(kAgentHome, launch.home_files));
    RETURN_IF_ERROR(WriteWorkspaceFiles(kAgentWorkspace, launch.workspace_files));
    return policy.Send(std::string_view("ready"), std::array{listener}, kFrameLimit);
  };
  const auto ended = [&](const Result<std::string>& ending) {
    (void)policy.Send(ending ? *ending : std::string(kNotStarted) + ending.error().message, {},
                      kFrameLimit);
  };
  if (const Status ran = RunAgentSandbox(options, {ready, ended, kPolicyFd}); !ran)
    ended(tl::unexpected(ran.error()));
  return 0;
}

Result<int> Probe() {
  ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
  const AgentSandboxOptions options{.command = {"/bin/true"},
                                    .home = kAgentHome,
                                    .directory = kAgentWorkspace,
                                    .memory_bytes = uint64_t{1} << 30,
                                    .disk_bytes = uint64_t{1} << 20,
                                    .processes = 16,
                                    .port = kAgentPort};
  const auto ended = [&](const Result<std::string>& ending) {
    (void)ends.second.Send(ending ? *ending : ending.error().message, {}, kFrameLimit);
  };
  RETURN_IF_ERROR(RunAgentSandbox(options, {[](int) { return Status(); }, ended}));
  ASSIGN_OR_RETURN(const Frame ending, ends.first.Receive(Duration::zero()));
  if (ending.bytes != "exited with status 0") return Fail(ErrorCode::kMissing, ending.bytes);
  return 0;
}

// The episode's endpoint keeps the attempts.
class EpisodeAttempts : public AttemptService {
 public:
  Result<WorkspaceState> State() override { return Call("", "").and_then(DecodeWorkspaceState); }

  Status Run(const std::vector<ToolRequest>& calls, const Show& show) override {
    for (const ToolRequest& call : calls)
      RETURN_IF_ERROR(Call(call.name, call.arguments).and_then(DecodeAttemptResult).and_then(show));
    return {};
  }

 private:
  static Result<std::string> Call(const std::string& command, const std::string& body) {
    ASSIGN_OR_RETURN(HttpResponse response,
                     CallHttp({.url = std::string(kAgentUrl)}, std::string(kAttemptRoute) + command,
                              body, std::chrono::hours(24)));
    if (response.status != 200) return Fail(ErrorCode::kInvalidInput, RefusalText(response.body));
    return std::move(response.body);
  }
};

// `words` starts with `attempt`.
Result<int> Attempt(const std::vector<std::string>& words) {
  WorkspaceCommand command;
  CLI::App app("Runs a command of the workspace. AGENTS.md describes them.", "attempt");
  try {
    AddWorkspaceCommandFlags(app, command);
    app.parse(std::vector<std::string>(words.rbegin(), words.rend() - 1));
  } catch (const CLI::Error& error) {
    return app.exit(error) == 0 ? 0 : ExitStatus(ErrorCode::kInvalidInput);
  }
  EpisodeAttempts service;
  return RunWorkspaceCommand(command, service);
}

Result<int> RunAgentProgram(const std::vector<std::string>& words) {
  if (words.empty()) return Launch();
  if (words.size() == 1 && words[0] == "probe") return Probe();
  if (words[0] == "attempt") return Attempt(words);
  return Fail(ErrorCode::kInvalidInput, "only a worker starts this program (docs/agents.md)");
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  const auto status = warpsmith::RunAgentProgram({argv + 1, argv + argc});
  if (status) return *status;
  fmt::print(stderr, "warpsmith-agent: {}\n", status.error().message);
  return warpsmith::ExitStatus(status.error().code);
}
