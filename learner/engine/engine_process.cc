#include "learner/engine/engine_process.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <memory>

#include "common/runtime/install.h"
#include "common/runtime/log.h"
#include "policy/llm/python_command.h"

namespace warpsmith {
namespace {

constexpr const char* kSocketFile = "engine.sock";
constexpr const char* kLogFile = "engine.log";
constexpr size_t kLogTailBytes = 600;

size_t Append(char* bytes, size_t size, size_t count, void* text) {
  static_cast<std::string*>(text)->append(bytes, size * count);
  return size * count;
}

}  // namespace

Result<EngineProcess> EngineProcess::Start(const ModelTraining& training) {
  EngineProcess engine;
  engine.timeout_ = training.step_timeout;
  ASSIGN_OR_RETURN(engine.folder_, TempDirectory::Make("warpsmith-engine"));
  const std::filesystem::path socket = engine.folder_.path() / kSocketFile;
  SubprocessOptions options = EngineCommand(
      "train", {"--socket", socket, "--loss-library", ProgramDirectory() / "warpsmith-loss.so",
                "--ranks", std::to_string(training.ranks), "--device", training.device});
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
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy(curl_easy_init(),
                                                                 curl_easy_cleanup);
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(curl_slist_append(nullptr, "Content-Type: application/json"), "Expect:"),
      curl_slist_free_all);
  if (!easy || !headers) return Fail(ErrorCode::kUnavailable, "libcurl is out of memory");
  std::string reply;
  curl_easy_setopt(easy.get(), CURLOPT_UNIX_SOCKET_PATH, (folder_.path() / kSocketFile).c_str());
  curl_easy_setopt(easy.get(), CURLOPT_URL, ("http://localhost" + route).c_str());
  curl_easy_setopt(easy.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(easy.get(), CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(easy.get(), CURLOPT_POSTFIELDS, body.data());
  curl_easy_setopt(easy.get(), CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
  curl_easy_setopt(easy.get(), CURLOPT_WRITEFUNCTION, Append);
  curl_easy_setopt(easy.get(), CURLOPT_WRITEDATA, &reply);
  curl_easy_setopt(easy.get(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy.get(), CURLOPT_TIMEOUT_MS,
                   static_cast<long>(timeout_ / std::chrono::milliseconds(1)));
  if (const CURLcode code = curl_easy_perform(easy.get()); code != CURLE_OK)
    return Fail(ErrorCode::kUnavailable, fmt::format("the training engine was lost during {}: {}{}",
                                                     route, curl_easy_strerror(code), EndOfLog()));
  long status = 0;
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 200) return reply;
  const ErrorCode code = status == 400   ? ErrorCode::kInvalidInput
                         : status == 507 ? ErrorCode::kExhausted
                                         : ErrorCode::kUnavailable;
  return Fail(code, "the training engine: " + RefusalText(reply));
}

std::string EngineProcess::EndOfLog() const {
  std::string log = ReadFile(folder_.path() / kLogFile).value_or("");
  log.erase(log.find_last_not_of('\n') + 1);
  if (log.size() > kLogTailBytes) log = "..." + log.substr(log.size() - kLogTailBytes);
  return log.empty() ? "" : "; its log ends with: " + log;
}

}  // namespace warpsmith
