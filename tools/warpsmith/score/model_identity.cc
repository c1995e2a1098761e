#include "tools/warpsmith/score/model_identity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <set>
#include <utility>

#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/serving/core/reply_json.h"
#include "common/serving/core/weights_name.h"
#include "common/serving/http_call.h"

namespace warpsmith {
namespace {

constexpr Duration kProbeLimit = std::chrono::seconds(20);
// The first probe can differ from the later ones, which hit the prefix cache.
constexpr int kMaxProbes = 4;
constexpr int kProbeTokens = 8;

// Returns one line for each file under `folder`, in order.
std::string DescribeFiles(const std::string& folder,
                          std::string (*describe)(const std::filesystem::path&)) {
  std::set<std::string> lines;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(folder, ignored))
    if (entry.is_regular_file(ignored))
      lines.insert(entry.path().lexically_relative(folder).string() + " " + describe(entry.path()));
  return fmt::format("{}", fmt::join(lines, "\n"));
}

std::string FileText(const std::filesystem::path& file) { return ReadFile(file).value_or(""); }

std::string SizeAndTime(const std::filesystem::path& file) {
  std::error_code ignored;
  return fmt::format("{} {}", std::filesystem::file_size(file, ignored),
                     std::filesystem::last_write_time(file, ignored).time_since_epoch().count());
}

// Returns the name that vLLM or SGLang gives its weights, or an empty string.
std::string ServedWeights(const ModelServer& model, const Replica& replica) {
  if (model.dialect->weights.empty()) return "";
  const auto reply = CallHttp(replica.server, std::string(model.dialect->weights), "", kProbeLimit);
  return reply ? TextIn(ParseServerJson(reply->body), "weight_version") : "";
}

// Returns the first choice that the server gives twice in a row, or null.
Json StableCompletion(const ModelServer& model, const HttpEndpoint& server) {
  Json request{{"prompt", "__global__ void"},
               {"max_tokens", kProbeTokens},
               {"temperature", 0},
               {"logprobs", 1}};
  if (!model.model.empty()) request["model"] = model.model;
  const char* route = server.url.ends_with("/v1") ? "/v1/completions" : "/completions";
  Json last;
  for (int probe = 0; probe < kMaxProbes; ++probe) {
    const auto reply = CallHttp(server, route, JsonLine(request), kProbeLimit);
    const Json body = reply ? ParseServerJson(reply->body) : Json();
    const Json* choices = Member(body, "choices", Json::value_t::array);
    if (choices == nullptr || choices->empty()) break;
    if (std::exchange(last, choices->front()) == choices->front()) return last;
  }
  return nullptr;
}

}  // namespace

ModelIdentity ModelIdentity::Read(const Json& json) {
  const Json* is_proof = Member(json, "is_proof", Json::value_t::boolean);
  return {.address = TextIn(json, "address"),
          .settings = TextIn(json, "settings"),
          .fingerprint = TextIn(json, "fingerprint"),
          .is_proof = is_proof != nullptr && is_proof->get<bool>()};
}

Json ModelIdentity::Write() const {
  return {{"address", address},
          {"settings", settings},
          {"fingerprint", fingerprint},
          {"is_proof", is_proof}};
}

ModelMatch MatchModels(const ModelIdentity& stored, const ModelIdentity& served) {
  const auto differs = [&](std::string ModelIdentity::*member) {
    return !(stored.*member).empty() && !(served.*member).empty() &&
           stored.*member != served.*member;
  };
  if (differs(&ModelIdentity::settings) || differs(&ModelIdentity::fingerprint))
    return ModelMatch::kOther;
  if (stored.is_proof && served.is_proof) return ModelMatch::kSame;
  return differs(&ModelIdentity::address) ? ModelMatch::kOther : ModelMatch::kUnknown;
}

Result<ModelIdentity> IdentifyModel(const ModelServer& model, const Replica& replica) {
  ModelIdentity identity{
      .address = model.embedded ? model.training.base : replica.server.url,
      .settings = Sha256Hex(JsonLine({model.model, model.extra, model.field_names,
                                      DescribeFiles(model.prompts, FileText),
                                      FileText(model.training.chat_template)}))};
  if (model.embedded) {
    const std::string files = DescribeFiles(model.training.base, SizeAndTime);
    identity.is_proof = !files.empty();
    if (identity.is_proof) identity.fingerprint = Sha256Hex(files);
    return identity;
  }
  if (const auto trained = ParseWeightsName(ServedWeights(model, replica))) {
    if (!replica.puller.url.empty()) return identity;
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the server at {0} holds the weights of run {1} in place of its own "
                            "model; to score that model, use an entry of the model list that has "
                            "a `puller`; to score the run, serve the output of `warpsmith export "
                            "{1}`",
                            replica.server.url, trained->run.value()));
  }
  const Json choice = StableCompletion(model, replica.server);
  if (choice.is_null()) return identity;
  identity.fingerprint = Sha256Hex(JsonLine(choice));
  const Json* logprobs = Member(choice, "logprobs", Json::value_t::object);
  identity.is_proof = logprobs != nullptr && !logprobs->empty();
  return identity;
}

}  // namespace warpsmith
