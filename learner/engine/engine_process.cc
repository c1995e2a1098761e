#include "learner/engine/engine_process.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/python_command.h"

namespace warpsmith {
namespace {

constexpr const char* kSocketFile = "engine.sock";
constexpr const char* kLogFile = "engine.log";
constexpr size_t kLogTailBytes = 600;

}  // namespace

Result<EngineProcess> EngineProcess::Start(const ModelTraining& training) {
  EngineProcess engine;
  engine.timeout_ = training.step_timeout;
  ASSIGN_OR_RETURN(engine.folder_, TempDirectory::MakeForSockets("warpsmith-engine"));
  const std::filesystem::path socket = engine.folder_.path() / kSocketFile;
  SubprocessOptions options = EngineCommand(
      "train", {"--socket", socket, "--loss-library", ProgramDirectory() / "warpsmith-loss.so",
                "--ranks", std::to_string(training.ranks), "--device", training.device, "--threads",
                std::to_string(training.threads)});
  if (!training.hosts.empty())
    options.argv.insert(options.argv.end(),
                        {"--hosts", fmt::format("{}", fmt::join(training.hosts, ",")),
                         "--remote-shell", training.remote_shell, "--address", training.address});
  options.stdout_path = options.stderr_path = engine.folder_.path() / kLogFile;
  ASSIGN_OR_RETURN(engine.child_, Subprocess::Start(options));
  LogInfo("engine_started", {{"pid", engine.child_.pid()}, {"log", options.stderr_path}});

  const SystemClock clock;
  const TimePoint deadline = clock.Now() + engine.timeout_;
  std::error_code ignored;
  while (!std::filesystem::exists(socket, ignored)) {
    if (engine.child_.Wait(std::chrono::milliseconds(50)))
      return Fail(ErrorCode::kMissing, "the training engine did not start" + engine.EndOfLog());
    if (clock.Now() > deadline)
      return Fail(ErrorCode::kUnavailable,
                  "the training engine did not start within step_timeout_s" + engine.EndOfLog());
  }
  return engine;
}

Result<std::string> EngineProcess::Call(const std::string& route, const std::string& body) {
  return BodyOf(CallHttp(Endpoint(), route, body, timeout_));
}

Result<std::string> EngineProcess::Upload(const std::string& route, HttpUpload body) {
  return BodyOf(UploadHttp(Endpoint(), route, std::move(body), timeout_));
}

HttpEndpoint EngineProcess::Endpoint() const {
  return {.url = "http://localhost", .socket = folder_.path() / kSocketFile};
}

Result<std::string> EngineProcess::BodyOf(Result<HttpResponse> reply) const {
  if (!reply)
    return Fail(ErrorCode::kUnavailable, fmt::format("the training engine was lost during {}{}",
                                                     reply.error().message, EndOfLog()));
  if (reply->status == 200) return std::move(reply->body);
  const ErrorCode code = reply->status == 400   ? ErrorCode::kInvalidInput
                         : reply->status == 507 ? ErrorCode::kExhausted
                                                : ErrorCode::kUnavailable;
  return Fail(code, "the training engine: " + RefusalText(reply->body));
}

std::string EngineProcess::EndOfLog() const {
  std::string log = ReadFile(folder_.path() / kLogFile).value_or("");
  log.erase(log.find_last_not_of('\n') + 1);
  if (log.size() > kLogTailBytes) log = "..." + log.substr(log.size() - kLogTailBytes);
  return log.empty() ? "" : "; its log ends with: " + log;
}

}  // namespace warpsmith
