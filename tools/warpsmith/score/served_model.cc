#include "tools/warpsmith/score/served_model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "common/runtime/http_proxy.h"
#include "common/serving/agent_list.h"
#include "common/serving/core/model_cards.h"
#include "common/serving/http_call.h"
#include "common/serving/model_list.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

constexpr Duration kModelCardsLimit = std::chrono::seconds(15);
constexpr size_t kMaxNamedModels = 10;

// Returns the body of any response, because some hosted APIs lack the route.
Result<std::string> FetchModelCards(const HttpEndpoint& server, const std::string& key_advice) {
  const auto reply = CallHttp(server, server.url.ends_with("/v1") ? "/v1/models" : "/models", "",
                              kModelCardsLimit);
  if (!reply) return Wrap(reply.error(), "the model's server at " + server.url + " is unreachable");
  if (reply->status == 401 && !key_advice.empty())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} rejects the request ({}); {}", server.url,
                            DescribeRefusal(*reply, server.key), key_advice));
  return reply->body;
}

// Accepts a server's root, and the full address of its chat route.
Result<std::string> ApiRoot(std::string url) {
  if (!url.starts_with("http://") && !url.starts_with("https://"))
    return Fail(ErrorCode::kInvalidInput, "--url: write an address such as http://HOST:8000/v1");
  for (const std::string_view ending : {"/", "/chat/completions"})
    if (url.ends_with(ending)) url.erase(url.size() - ending.size());
  return std::ranges::count(url, '/') == 2 ? url + "/v1" : url;
}

// Returns the variable whose key the server gets, or "". OpenAI's clients send OPENAI_API_KEY to
// the address in OPENAI_BASE_URL, or else to OpenAI, and no other machine must learn it unasked.
std::string KeyVariable(const ScoreOptions& options, const std::string& url) {
  if (!options.key_env.empty()) return options.key_env;
  const char* base = std::getenv("OPENAI_BASE_URL");
  const bool has_base = base != nullptr && *base != '\0';
  const bool owns_key = ApiRoot(has_base ? base : "https://api.openai.com").value_or("") == url;
  return owns_key || IsLoopbackUrl(url) ? "OPENAI_API_KEY" : "";
}

const char* DialectOf(const std::string& url, const ModelCard& card) {
  if (card.owner == "warpsmith") return "embedded";
  if (card.owner == "vllm") return "vllm";
  if (card.owner == "sglang") return "sglang";
  if (card.owner == "llamacpp") return "llama.cpp";
  return url.starts_with("https://api.openai.com/") ? "responses" : "openai";
}

}  // namespace

Result<ScoredModel> DiscoverModel(const ScoreOptions& options) {
  ASSIGN_OR_RETURN(const std::string url, ApiRoot(options.url));
  const std::string key_env = KeyVariable(options, url);
  const char* key = std::getenv(key_env.c_str());
  const HttpEndpoint server{.url = url, .key = key == nullptr ? "" : key};
  ASSIGN_OR_RETURN(
      const auto cards,
      FetchModelCards(server, key_env.empty()
                                  ? "name the variable that holds its API key with --key-env"
                                  : "put its API key into " + key_env)
          .map(ReadModelCards));
  ModelCard card{.id = options.model};
  if (const auto named = std::ranges::find(cards, options.model, &ModelCard::id);
      named != cards.end()) {
    card = *named;
  } else if (options.model.empty() && cards.size() == 1) {
    card = cards[0];
  } else if (options.model.empty() && !cards.empty()) {
    std::vector<std::string> names;
    for (size_t i = 0; i < std::min(cards.size(), kMaxNamedModels); ++i)
      names.push_back(cards[i].id);
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} serves {} models; choose one with --model, such as {}", url,
                            cards.size(), fmt::join(names, ", ")));
  }
  // A JSON string is also a TOML string.
  std::string list = fmt::format("[served]\nurl = {}\ndialect = \"{}\"\npatience_s = 120\n",
                                 JsonLine(url), DialectOf(url, card));
  if (!card.id.empty()) list += fmt::format("model = {}\n", JsonLine(card.id));
  if (!server.key.empty()) list += fmt::format("key_env = {}\n", JsonLine(key_env));
  // A score needs no token ids, and the proxy that provides TLS ends requests that stay silent.
  if (const Dialect* dialect = FindDialect(DialectOf(url, card));
      url.starts_with("https://") && dialect != nullptr && !dialect->wants.empty())
    list += "request = {stream = true}\n";
  if (!options.agent.empty()) {
    ASSIGN_OR_RETURN(const AgentList shipped, ShippedAgents());
    if (!shipped.contains(options.agent))
      return Fail(ErrorCode::kInvalidInput,
                  "with --url, --agent is mini-swe-agent, codex or claude-code; any other agent "
                  "needs a model list and --models");
    list += fmt::format("[{0}]\nagent = \"{0}\"\n", options.agent);
  }
  ModelIdentity identity{.address = url};
  const ModelServer probed{.model = card.id, .dialect = FindDialect(DialectOf(url, card))};
  if (probed.dialect != nullptr) {
    ASSIGN_OR_RETURN(identity, IdentifyModel(probed, {.server = server}));
  }
  return ScoredModel{.name = card.id.empty() ? url.substr(url.find("//") + 2) : card.id,
                     .entry = "served",
                     .list_text = list,
                     .context_tokens = card.context_tokens,
                     .identity = std::move(identity)};
}

Result<ScoredModel> ListedModel(const ScoreOptions& options) {
  ScoredModel model{.name = options.model, .entry = options.model, .list_file = options.models};
  if (const char* named = std::getenv("WARPSMITH_MODELS"); named && model.list_file.empty())
    model.list_file = named;
  if (model.list_file.empty())
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("{} needs a model list: name one with --models or WARPSMITH_MODELS, or give "
                    "the server's --url",
                    options.agent.empty() ? "--model" : "--agent"));
  if (!options.agent.empty()) {
    ASSIGN_OR_RETURN(const AgentList agents, LoadAgents(model.list_file));
    ASSIGN_OR_RETURN(const AgentEntry* agent, FindAgent(agents, options.agent));
    if (!agent->api) return model;
    if (model.entry.empty()) model.entry = agent->model;
  }
  ASSIGN_OR_RETURN(const ModelList list,
                   LoadModels(model.list_file, {.samples = false, .samples_from = model.entry}));
  ASSIGN_OR_RETURN(const ModelServer* server, FindModel(list, model.entry));
  if (server->embedded) {
    ASSIGN_OR_RETURN(model.identity, IdentifyModel(*server, server->replicas.front()));
    return model;
  }
  // One reachable replica is enough. A hosted API may take its key differently on this route.
  Result<std::string> cards;
  for (const Replica& replica : server->replicas) {
    if (cards = FetchModelCards(replica.server, ""); !cards) continue;
    ASSIGN_OR_RETURN(model.identity, IdentifyModel(*server, replica));
    break;
  }
  if (!cards) return tl::unexpected(cards.error());
  model.context_tokens = ContextInModelCards(*cards, server->model);
  return model;
}

}  // namespace warpsmith
