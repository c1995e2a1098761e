#include "policy/llm/prompt_fit.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "common/model/episodes/tool.h"
#include "common/model/messages/weight.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/tasks/task.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/prompt_renderer.h"

namespace warpsmith {
namespace {

constexpr int64_t kTokensOfToolDescription = 120;
// A task's size only estimates that of its prompt, so one that fits does not end the search.
constexpr int kFittingTasksToStop = 128;

}  // namespace

int64_t PromptRoom::tokens() const {
  return context_tokens - reply_tokens - (kTokensOfToolDescription * static_cast<int64_t>(tools));
}

std::string PromptRoom::Overflow(int64_t needed) const {
  return fmt::format(
      "the prompt may take {} tokens, and policy.context_tokens {} less policy.max_tokens {} "
      "leaves {}: give it more of the model's context",
      needed, context_tokens, reply_tokens, tokens());
}

std::map<TaskId, std::string> FindOverlongPrompts(const PolicySpec& policy,
                                                  std::span<const Task* const> tasks,
                                                  std::span<const DeviceKind> kinds,
                                                  int64_t context_tokens,
                                                  const std::filesystem::path& prompts) {
  PromptRoom room{context_tokens, NumberOf(policy, "max_tokens"), ToolsOf(policy).size()};
  if (!policy.settings.contains("context_tokens") && !policy.settings.contains("max_tokens"))
    room.reply_tokens = std::min(room.reply_tokens, context_tokens / 2);
  const TurnLimits limits{room.tools == 0 ? 0 : NumberOf(policy, "tool_calls"), 1,
                          room.reply_tokens};
  const std::string prelude = PromptRenderer::PreludePage().value_or("");
  PromptRenderer renderer(prompts);
  const auto tokens_of = [&](const Task& task, DeviceKind kind) -> int64_t {
    const std::string data =
        PromptData(task, {.kind = kind}, {}, prelude, limits, Detail::kNoTexts,
                   WordOf(policy, "starter") == "shown", WordOf(policy, "form"));
    const Result<std::string> system = renderer.Render("system.jinja", data);
    const Result<std::string> user = system ? renderer.Render("user.jinja", data) : system;
    return user ? MostTokens(*system) + MostTokens(*user) : 0;
  };

  std::vector<std::pair<size_t, const Task*>> by_size;
  for (const Task* task : tasks) by_size.emplace_back(WeightOf(*task), task);
  std::ranges::stable_sort(by_size, std::greater(), &std::pair<size_t, const Task*>::first);
  std::map<TaskId, std::string> overlong;
  int fitting = 0;
  for (const auto& [size, task] : by_size) {
    std::optional<int64_t> least;
    for (const DeviceKind kind : kinds) {
      if (CasesOf(*task, kind).empty() || (least && *least <= room.tokens())) continue;
      least = std::min(least.value_or(INT64_MAX), tokens_of(*task, kind));
    }
    if (least.value_or(0) > std::max<int64_t>(room.tokens(), 0)) {
      overlong[task->id] = room.Overflow(*least);
      fitting = 0;
    } else if (++fitting == kFittingTasksToStop) {
      break;
    }
  }
  return overlong;
}

}  // namespace warpsmith
