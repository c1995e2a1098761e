#include "common/serving/core/usage_report.h"

#include <algorithm>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// Anthropic's `input_tokens` excludes the cache's reads and writes.
TokenUsage MessagesUsage(const Json& usage) {
  TokenUsage tokens{
      .cache_reads = CountIn(usage, "cache_read_input_tokens"),
      .cache_writes = CountIn(usage, "cache_creation_input_tokens"),
      .cache_writes_1h = CountIn(ObjectIn(usage, "cache_creation"), "ephemeral_1h_input_tokens"),
      .reply = CountIn(usage, "output_tokens")};
  tokens.prompt = CountIn(usage, "input_tokens") + tokens.cache_reads + tokens.cache_writes;
  return tokens;
}

// Proxies that serve Claude through OpenAI's APIs keep Anthropic's name for cache writes.
TokenUsage OpenAiUsage(const Json& usage, bool is_responses) {
  const Json& details =
      ObjectIn(usage, is_responses ? "input_tokens_details" : "prompt_tokens_details");
  TokenUsage tokens{.prompt = CountIn(usage, is_responses ? "input_tokens" : "prompt_tokens"),
                    .cache_reads = CountIn(details, "cached_tokens"),
                    .cache_writes = std::max({CountIn(details, "cache_write_tokens"),
                                              CountIn(details, "cache_creation_input_tokens"),
                                              CountIn(usage, "cache_creation_input_tokens")}),
                    .cache_writes_12h =
                        CountIn(ObjectIn(details, "cache_write_tokens_details"), "ttl_12h_tokens"),
                    .reply = CountIn(usage, is_responses ? "output_tokens" : "completion_tokens")};
  // Gemini bills its reasoning as output, but counts it only in the total.
  if (tokens.prompt > 0)
    tokens.reply = std::max(tokens.reply, CountIn(usage, "total_tokens") - tokens.prompt);
  return tokens;
}

}  // namespace

void ReadUsage(const Json& response, ModelApi api, ModelReply& reply) {
  const Json& usage = ObjectIn(response, "usage");
  reply.billed = api == ModelApi::kMessages ? MessagesUsage(usage)
                                            : OpenAiUsage(usage, api == ModelApi::kResponses);
  reply.prompt_tokens = reply.billed.prompt;
  reply.tokens = reply.billed.reply;
  // Anthropic bills a compaction of the context, but leaves it out of the totals.
  if (const Json* iterations = Member(usage, "iterations", Json::value_t::array))
    for (const Json& iteration : *iterations)
      if (TextIn(iteration, "type") == "compaction") reply.billed += MessagesUsage(iteration);
}

}  // namespace warpsmith
