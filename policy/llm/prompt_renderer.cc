#include "policy/llm/prompt_renderer.h"

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/python_command.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr Duration kRenderLimit =
    std::chrono::seconds(20);  // a template that takes longer does not end

std::filesystem::path Shipped() { return ShareDirectory() / "prompts"; }

SubprocessOptions RendererCommand(const std::filesystem::path& folder) {
  SubprocessOptions options{.argv = {"/usr/bin/env", Python(), Shipped() / "render.py"},
                            .stdout_path = "/dev/null"};
  if (!folder.empty()) options.argv.push_back(folder);
  options.argv.push_back(Shipped());
  return options;
}

}  // namespace

Result<std::string> PromptRenderer::PreludePage() { return ReadFile(Shipped() / "prelude.md"); }

PromptRenderer::PromptRenderer(const std::filesystem::path& folder)
    : child_(RendererCommand(folder), {3}) {}

Result<std::string> PromptRenderer::Render(std::string_view name, std::string_view data) {
  const std::string line =
      "{\"template\": " + JsonLine(Json(name)) + ", \"data\": " + std::string(data) + "}";
  RETURN_IF_ERROR(child_.Start());
  Result<std::string> answer = child_.Ask(line, kRenderLimit);
  if (!answer) {  // it may have been killed, or have had no time: once more, with a fresh one
    RETURN_IF_ERROR(child_.Start());
    answer = child_.Ask(line, kRenderLimit);
  }
  if (!answer) {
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
