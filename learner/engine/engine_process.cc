#include "learner/engine/engine_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "common/runtime/python_command.h"
#include "common/runtime/suspension.h"

namespace warpsmith {
namespace {

constexpr const char* kSocketFile = "engine.sock";
constexpr const char* kLogFile = "engine.log";
constexpr const char* kProgressFile = "engine.progress";
constexpr size_t kLogTailBytes = 600;
constexpr Duration kProgressPoll = std::chrono::seconds(1);

std::pair<int64_t, int64_t> ModificationTime(const UniqueFd& file) {
  struct stat status {};
  ::fstat(file.get(), &status);
  return {status.st_mtim.tv_sec, status.st_mtim.tv_nsec};
}

// Returns true once the file has not changed for `limit`, and false after `stop`.
bool AwaitStall(const UniqueFd& progress, Duration limit, const std::stop_token& stop) {
  const RunningClock clock;
  auto seen = ModificationTime(progress);
  TimePoint changed = clock.Now();
  while (Pause(stop, std::min(kProgressPoll, limit / 4))) {
    const auto modified = ModificationTime(progress);
    if (std::exchange(seen, modified) != modified) changed = clock.Now();
    if (clock.Now() - changed > limit) return true;
  }
  return false;
}

}  // namespace

Result<EngineProcess> EngineProcess::Start(const ModelTraining& training) {
  EngineProcess engine;
  engine.timeout_ = training.step_timeout;
  ASSIGN_OR_RETURN(engine.folder_, TempDirectory::MakeForSockets("warpsmith-engine"));
  const std::filesystem::path socket = engine.folder_.path() / kSocketFile;
  const std::filesystem::path progress = engine.folder_.path() / kProgressFile;
  engine.progress_ = UniqueFd(::open(progress.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!engine.progress_.valid())
    return Fail(ErrorCode::kExhausted, "cannot create " + progress.string());
  SubprocessOptions options = EngineCommand(
      "train", {"--socket", socket, "--progress-file", progress, "--loss-library",
                ProgramDirectory() / "warpsmith-loss.so", "--ranks", std::to_string(training.ranks),
                "--device", training.device, "--threads", std::to_string(training.threads)});
  if (!training.hosts.empty())
    options.argv.insert(options.argv.end(),
                        {"--hosts", fmt::format("{}", fmt::join(training.hosts, ",")),
                         "--remote-shell", training.remote_shell, "--address", training.address});
  options.stdout_path = options.stderr_path = engine.folder_.path() / kLogFile;
  ASSIGN_OR_RETURN(engine.child_, Subprocess::Start(options));
  LogInfo("engine_started", {{"pid", engine.child_.pid()}, {"log", options.stderr_path}});

  const RunningClock clock;
  const TimePoint deadline = clock.Now() + engine.timeout_;
  std::error_code ignored;
  while (!std::filesystem::exists(socket, ignored)) {
    if (engine.child_.Wait(std::chrono::milliseconds(50)))
      return Fail(training.hosts.empty() ? ErrorCode::kUnavailable : ErrorCode::kMissing,
                  "the training engine did not start" + engine.EndOfLog());
    if (clock.Now() > deadline)
      return Fail(ErrorCode::kUnavailable,
                  "the training engine did not start within step_timeout_s" + engine.EndOfLog());
  }
  return engine;
}

Result<std::string> EngineProcess::Call(const std::string& route, const std::string& body) {
  return WhileItProgresses(route, [&](std::stop_token stop) {
    return CallHttp(Endpoint(), route, body, Duration::zero(), std::move(stop));
  });
}

Result<std::string> EngineProcess::Upload(const std::string& route, HttpUpload body) {
  return WhileItProgresses(route, [&](std::stop_token stop) {
    return UploadHttp(Endpoint(), route, std::move(body), Duration::zero(), std::move(stop));
  });
}

HttpEndpoint EngineProcess::Endpoint() const {
  return {.url = "http://localhost", .socket = folder_.path() / kSocketFile};
}

Result<std::string> EngineProcess::WhileItProgresses(
    const std::string& route,
    const std::function<Result<HttpResponse>(std::stop_token)>& request) const {
  std::stop_source stalled;
  const std::jthread watchdog([&](const std::stop_token& stop) {
    if (AwaitStall(progress_, timeout_, stop)) stalled.request_stop();
  });
  Result<HttpResponse> reply = request(stalled.get_token());
  if (!reply && stalled.stop_requested())
    return Fail(
        ErrorCode::kUnavailable,
        fmt::format("the training engine made no progress on {} for step_timeout_s ({:g} s){}",
                    route, std::chrono::duration<double>(timeout_).count(), EndOfLog()));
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
