#include "policy/llm/prompt_renderer.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr int kLimitMs = 20'000;  // a template that takes longer does not end
constexpr size_t kMostBytes = 64 << 20;
constexpr int kChildFd = 3;

std::filesystem::path Shipped() { return ShareDirectory() / "prompts"; }

}  // namespace

Result<std::string> PromptRenderer::PreludePage() { return ReadFile(Shipped() / "prelude.md"); }

Status PromptRenderer::Start() {
  if (child_.running()) return {};
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return Fail(ErrorCode::kExhausted, "no socket is left for the prompts' renderer");
  socket_ = UniqueFd(ends[0]);
  const UniqueFd theirs(ends[1]);
  read_.clear();
  SubprocessOptions options{.argv = {"/usr/bin/env", Python(), (Shipped() / "render.py").string()},
                            .fds = {{kChildFd, theirs.get()}},
                            .stdout_path = "/dev/null"};
  if (!folder_.empty()) options.argv.push_back(folder_.string());
  options.argv.push_back(Shipped().string());
  ASSIGN_OR_RETURN(child_, Subprocess::Start(options));
  return {};
}

Result<std::string> PromptRenderer::Exchange(const std::string& line) {
  for (size_t sent = 0; sent < line.size();) {
    const ssize_t n = ::send(socket_.get(), line.data() + sent, line.size() - sent, MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return Fail(ErrorCode::kUnavailable, "it has ended");
    sent += static_cast<size_t>(n);
  }
  for (;;) {
    if (const size_t end = read_.find('\n'); end != std::string::npos) {
      std::string answer = read_.substr(0, end);
      read_.erase(0, end + 1);
      return answer;
    }
    pollfd readable{socket_.get(), POLLIN, 0};
    const int ready = ::poll(&readable, 1, kLimitMs);
    if (ready < 0 && errno == EINTR) continue;
    if (ready == 0) return Fail(ErrorCode::kTimeout, "rendering the template timed out");
    char buffer[1 << 16];
    const ssize_t n = ::recv(socket_.get(), buffer, sizeof buffer, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return Fail(ErrorCode::kUnavailable, "it has ended");
    read_.append(buffer, static_cast<size_t>(n));
    if (read_.size() > kMostBytes) return Fail(ErrorCode::kInvalidInput, "a prompt over 64 MiB");
  }
}

Result<std::string> PromptRenderer::Render(std::string_view name, std::string_view data) {
  const std::string line =
      "{\"template\": " + JsonLine(Json(name)) + ", \"data\": " + std::string(data) + "}\n";
  RETURN_IF_ERROR(Start());
  Result<std::string> answer = Exchange(line);
  if (!answer) {  // it may have been killed, or have had no time: once more, with a fresh one
    child_ = Subprocess();
    RETURN_IF_ERROR(Start());
    answer = Exchange(line);
  }
  if (!answer) {
    child_ = Subprocess();  // whatever it still says belongs to this prompt
    if (answer.error().code == ErrorCode::kUnavailable)
      return Fail(ErrorCode::kMissing,
                  "prompts cannot be rendered: " + Python() +
                      " has no jinja2 (its message is in this program's log). Run tools/setup, or "
                      "name another Python with WARPSMITH_PYTHON");
    return Wrap(answer.error(), std::string(name));
  }
  const Json json = ParseJson(*answer);
  if (json.is_object() && json.contains("text") && json["text"].is_string())
    return json["text"].get<std::string>();
  if (json.is_object() && json.contains("error") && json["error"].is_string())
    return Fail(ErrorCode::kInvalidInput, json["error"].get<std::string>());
  return Fail(ErrorCode::kInternal, "the prompt renderer returned invalid JSON");
}

}  // namespace warpsmith
