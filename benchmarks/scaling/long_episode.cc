#include "benchmarks/scaling/long_episode.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <span>

#include "benchmarks/fixtures.h"
#include "common/base/random.h"
#include "common/model/episodes/token_context.h"

namespace warpsmith {
namespace {

constexpr int kFirstPromptTokens = 4000;
constexpr int kToolResultTokens = 200;
constexpr double kVocabulary = 150'000;

// Ids follow Zipf's law without context, so they compress less than real text does.
std::vector<int32_t> DrawIds(int count, Random& random) {
  std::vector<int32_t> ids(static_cast<size_t>(count));
  for (int32_t& id : ids) id = static_cast<int32_t>(std::pow(kVocabulary, random.Uniform())) - 1;
  return ids;
}

// Each token is four characters long.
std::string TextOfIds(std::span<const int32_t> ids) {
  constexpr int32_t kLetters = 26;
  std::string text;
  for (int32_t id : ids) {
    for (int i = 0; i < 3; ++i, id /= kLetters) text += static_cast<char>('a' + id % kLetters);
    text += ' ';
  }
  return text;
}

// Two thirds of a reply are reasoning, and the rest is a kernel.
Generation DrawReply(int tokens, bool calls_tool, Random& random) {
  Generation reply{.ids = DrawIds(tokens, random), .versions = {{0, {}}}};
  reply.mask.assign(reply.ids.size(), 1);
  for (int i = 0; i < tokens; ++i)
    reply.log_probs.push_back(static_cast<float>(std::log1p(-random.Uniform()) / 2));
  const std::span<const int32_t> ids = reply.ids;
  reply.text = TextOfIds(ids.first(2 * ids.size() / 3));
  const std::string kernel = TextOfIds(ids.subspan(2 * ids.size() / 3));
  if (!calls_tool) {
    reply.text += kernel;
    reply.next = Candidate{kernel};
    return reply;
  }
  const std::string arguments = nlohmann::json{{"candidate", kernel}}.dump();
  reply.message = nlohmann::json{{"reasoning", reply.text}, {"arguments", arguments}}.dump();
  reply.next = ToolRequest{"measure", arguments};
  return reply;
}

}  // namespace

int EpisodeShape::ReplyTokens() const {
  return (context_tokens - kFirstPromptTokens - tool_calls * kToolResultTokens) / (tool_calls + 1);
}

Steps LongEpisode(const EpisodeShape& shape, uint64_t seed) {
  Random random(seed);
  Steps steps;
  TokenContext context;
  std::vector<int32_t> prompt = DrawIds(kFirstPromptTokens, random);
  for (int call = 0; call <= shape.tool_calls; ++call) {
    Generation reply = DrawReply(shape.ReplyTokens(), call < shape.tool_calls, random);
    if (call == 0) reply.user = TextOfIds(prompt);
    reply.prompt = prompt;
    reply.spent.tokens = static_cast<int64_t>(prompt.size() + reply.ids.size());
    context.Compress(reply);
    steps.emplace_back(reply);
    const auto* request = std::get_if<ToolRequest>(&reply.next);
    if (request == nullptr) break;
    const std::vector<int32_t> result = DrawIds(kToolResultTokens, random);
    steps.emplace_back(ToolCall{request->name, request->arguments, TextOfIds(result)});
    prompt.insert(prompt.end(), reply.ids.begin(), reply.ids.end());
    prompt.insert(prompt.end(), result.begin(), result.end());
    if (!shape.shared_prefix)
      std::rotate(prompt.begin() + kFirstPromptTokens, prompt.end() - 1, prompt.end());
  }
  steps.emplace_back(Judged{GpuEvaluation(StarterTask(), seed), 1 + random.Uniform()});
  return steps;
}

}  // namespace warpsmith
