#include "tools/warpsmith/cluster/server_check.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <optional>
#include <utility>

#include "common/serving/core/reply_json.h"
#include "common/serving/core/weight_routes.h"
#include "common/serving/core/weights_name.h"
#include "common/serving/http_call.h"
#include "policy/agent/agent_command.h"
#include "policy/llm/free_sampling_check.h"
#include "policy/llm/response_reader.h"
#include "puller/update_check.h"
#include "tools/warpsmith/cluster/embedded_server.h"
#include "tools/warpsmith/cluster/reference_engine.h"

namespace warpsmith {
namespace {

constexpr uint64_t kGapSamples = 4;
constexpr int64_t kProbeTokens = 32;
constexpr int kAdvisedAdapterSlots = 8;  // A long reply keeps its adapter for several steps.
constexpr Duration kConnectProbe = std::chrono::seconds(4);

// Starts a model's engine only when a server has answered, because that can take minutes.
class LazyEngine {
 public:
  LazyEngine(ModelTraining training, int lora_rank, std::filesystem::path scratch)
      : training_(std::move(training)), lora_rank_(lora_rank), scratch_(std::move(scratch)) {}

  Result<ReferenceEngine>& Get() {
    if (!engine_) engine_.emplace(ReferenceEngine::Start(training_, lora_rank_, scratch_));
    return *engine_;
  }

 private:
  ModelTraining training_;
  int lora_rank_;
  std::filesystem::path scratch_;
  std::optional<Result<ReferenceEngine>> engine_;
};

class ReplicaCheck {
 public:
  ReplicaCheck(const ModelServer& model, size_t index, std::filesystem::path scratch,
               Findings& findings)
      : model_(model),
        replica_(model.replicas[index]),
        name_(model.replicas.size() > 1 ? fmt::format("{}.{}", model.name, index) : model.name),
        scratch_(std::move(scratch)),
        findings_(findings) {}

  void Run(LazyEngine& lazy_engine) {
    Result<Subprocess> embedded;
    if (model_.embedded) embedded = StartEmbeddedServer(model_, replica_, scratch_ / "server.log");
    if (!embedded) return Lacks("server", embedded.error().message);
    const std::optional<ModelReply> reply = CheckKey();
    if (!reply) return;
    if (!model_.checkpoints.empty()) CheckCheckpointRoutes();
    if (!model_.embedded && !model_.dialect->adapter_field.empty()) CheckToolParser();
    if (model_.training.base.empty()) {
      if (!model_.dialect->adapter_field.empty()) CheckTokenIds(*reply);
      return;
    }
    if (const Status trainable = CheckTrainable(model_); !trainable)
      return Lacks("training", trainable.error().message);
    if (!CheckTokenIds(*reply)) return;
    if (model_.training.server != "embedded") CheckDecodingWithTools();
    Result<ReferenceEngine>& engine = lazy_engine.Get();
    if (!engine) return Lacks("engine", engine.error().message);
    CheckChatTemplate(*engine, *reply);
    // The check of full weights would replace the other weights, and so hide a wrong flag.
    if (CheckGap(*engine, *reply)) CheckUpdates(engine->adapter());
  }

 private:
  void Good(const char* part, const std::string& detail) {
    findings_.Good(name_ + " " + part, detail);
  }
  void Lacks(const char* part, const std::string& advice, bool needed = true) {
    findings_.Lacks(name_ + " " + part, advice, needed);
  }
  void Note(const char* part, const std::string& advice) { Lacks(part, advice, false); }

  [[nodiscard]] ServerCall WeightRoutes() const {
    return [this](const std::string& path, const std::string& body) {
      return CallWeightRoute(model_, replica_, path, body);
    };
  }

  // Returns a request with the fields that a run would send.
  [[nodiscard]] ModelRequest Probe(uint64_t seed) const {
    ModelRequest request{.model = model_.model,
                         .system = "You write CUDA kernels.",
                         .user = "Write a kernel that adds two vectors.",
                         .max_tokens = kProbeTokens,
                         .field_names = model_.field_names,
                         .extra = model_.extra};
    if (CheckTrainable(model_)) {
      request.seed = seed;
      request.exact_sampling = request.names_weights = true;
    }
    return request;
  }

  // kMissing: the server rejects the key.
  [[nodiscard]] Result<ModelReply> Sample(const ModelRequest& request) const {
    const HttpEndpoint& server = replica_.server;
    const std::string path =
        (server.url.ends_with("/v1") ? "/v1" : "") + std::string(model_.dialect->path);
    ASSIGN_OR_RETURN(
        const HttpResponse reply,
        CallHttp(server, path, WriteRequest(*model_.dialect, request), model_.timeout));
    if (KindOfStatus(reply.status) == TryEnd::Kind::kReplied && AsksForStream(request)) {
      ResponseReader reader({.dialect = model_.dialect, .key = server.key});
      (void)reader.Append(reply.body, true);
      TryResult result = reader.End(ResponseReader::TransferEnd::kWhole, reply.status, "", {});
      if (result.reply) return *std::move(result.reply);
      return Fail(ErrorCode::kCorrupt, result.why);
    }
    if (KindOfStatus(reply.status) == TryEnd::Kind::kReplied)
      return ReadReply(reply.body, model_.dialect->api);
    std::string why = DescribeRefusal(reply, server.key);
    if (reply.status == 401 || reply.status == 403) return Fail(ErrorCode::kMissing, why);
    if (const std::string advice = RejectedFieldAdvice(*model_.dialect, why); !advice.empty())
      why = advice + " " + why;
    return Fail(ErrorCode::kInvalidInput, why);
  }

  std::optional<ModelReply> CheckKey() {
    Result<ModelReply> reply = Sample(Probe(0));
    if (reply) {
      Good("key", fmt::format("{} replies {}",
                              model_.embedded ? "the embedded server" : replica_.server.url,
                              replica_.server.key.empty() ? "without a key" : "with the key"));
      return *std::move(reply);
    }
    if (reply.error().code == ErrorCode::kMissing)
      Lacks("key", "give the server's --api-key in key_env or key_file: " + reply.error().message);
    else
      Lacks("server", replica_.server.url + ": " + reply.error().message);
    return std::nullopt;
  }

  // vLLM rejects tools without a parser. SGLang accepts them, and returns each call as text.
  void CheckToolParser() {
    if (model_.dialect->name == "sglang") {
      const auto info = WeightRoutes()(std::string(model_.dialect->weights), "");
      if (info && TextIn(ParseServerJson(*info), "tool_call_parser").empty())
        Note("tools", "start SGLang with a --tool-call-parser for runs with policy.tools");
      return;
    }
    ModelRequest request = Probe(0);
    request.tools = {&kTools.front()};
    if (const auto reply = Sample(request); !reply) Note("tools", reply.error().message);
  }

  void CheckDecodingWithTools() {
    const auto free = CheckFreeSampling(model_, [&](const auto& path, const auto& body) {
      return CallServer(replica_.server, path, body);
    });
    if (!free || !free->empty()) Note("tools", free ? *free : free.error().message);
  }

  // An external trainer's checkpoints are not loaded here, because workers may be sampling.
  void CheckCheckpointRoutes() {
    const auto served = WeightReloader(*model_.dialect, WeightRoutes()).Served();
    if (served)
      Good("checkpoints", "the server holds the weights '" + *served + "'");
    else
      Lacks("checkpoints", served.error().message);
    if (model_.dialect->name != "sglang") return;
    // SGLang checks the key first, and then rejects this request for its missing fields.
    const std::string path = "/update_weights_from_disk";
    const auto reply = CallHttp(replica_.admin, path, "{}", model_.timeout);
    const std::string advice =
        reply ? WeightRouteAdvice(*model_.dialect, path, reply->status, reply->body)
              : reply.error().message;
    if (advice.empty())
      Good("admin key", "the server accepts it");
    else
      Lacks("admin key", advice);
  }

  bool CheckTokenIds(const ModelReply& reply) {
    const bool exact = !reply.prompt_ids.empty() && !reply.ids.empty();
    if (exact)
      Good("token ids", fmt::format("{} of the prompt and {} of the reply, with log-probabilities",
                                    reply.prompt_ids.size(), reply.ids.size()));
    else
      Lacks("token ids",
            "the server must support return_token_ids and logprobs for training: it returned " +
                (reply.disbelieved.empty() ? "no ids" : reply.disbelieved),
            !model_.training.base.empty());
    return exact;
  }

  void CheckChatTemplate(ReferenceEngine& engine, const ModelReply& reply) {
    const auto ids = engine.PromptIds(Probe(0));
    if (!ids)
      Note("chat template", ids.error().message);
    else if (*ids != reply.prompt_ids)
      Note("chat template",
           "the server and the tokenizer of `base` give a prompt different ids, so supervised "
           "stages would train on other prompts; check the server's --chat-template");
  }

  // Returns false if the server may hold weights that neither `base` nor a run explains.
  bool CheckGap(ReferenceEngine& engine, const ModelReply& first) {
    if (const auto weights = ParseWeightsName(first.weights)) {
      Note("sampler gap",
           fmt::format("not checked: the server holds weights of run {}", weights->run.value()));
      return true;
    }
    const auto measure = [&]() -> Result<double> {
      std::vector<ModelReply> replies = {first};
      for (uint64_t seed = 1; seed < kGapSamples; ++seed) {
        ASSIGN_OR_RETURN(replies.emplace_back(), Sample(Probe(seed)));
      }
      return engine.GapOf(replies);
    };
    const Result<double> gap = measure();
    const bool small = gap && *gap <= engine.max_gap();
    if (small)
      Good("sampler gap", fmt::format("{:.2g} nats per token", *gap));
    else if (gap)
      Lacks("sampler gap",
            fmt::format("{:.2g} nats per token is above the default max_sampler_gap of {:g}: start "
                        "the server with the model {}, in the engine's precision",
                        *gap, engine.max_gap(), model_.training.served_base));
    else
      Lacks("sampler gap", gap.error().message);
    return small;
  }

  [[nodiscard]] Result<Json> AskPuller(const std::string& path, const Json& body) const {
    const auto reply = CallServer(replica_.puller, path, JsonLine(body));
    if (reply) return ParseServerJson(*reply);
    return Wrap(reply.error(), "the puller");
  }

  // A server needs only one of the two kinds of update.
  void CheckUpdates(const Result<Json>& adapter) {
    const bool local = !replica_.puller.socket.empty();
    if (!local) {
      if (const auto health = CallServer(replica_.puller, "/healthz", ""); !health)
        return Lacks("puller", replica_.puller.url + ": " + health.error().message);
    }
    const CheckedServer server{model_.dialect, model_.training.served_base, scratch_,
                               WeightRoutes()};
    const Status lora = adapter.and_then([&](const Json& description) -> Status {
      if (local) return CheckAdapterUpdate(server, description);
      RETURN_IF_ERROR(AskPuller("/v1/check/adapter", description));
      return {};
    });
    const Result<std::string> full = [&]() -> Result<std::string> {
      if (local) return CheckFullUpdate(server);
      ASSIGN_OR_RETURN(const Json reply, AskPuller("/v1/check/full", Json::object()));
      return TextIn(reply, "why_cache_was_cleared");
    }();
    if (const auto alive = ListedModels(server.call); !alive)
      return Lacks("server", "it failed during a weight update: " + alive.error().message);
    const bool full_unchecked = !full && full.error().code == ErrorCode::kUnavailable;
    if (lora) {
      Good("tuning: lora", "the server loads an adapter");
      CheckAdapterSlots();
    } else {
      Lacks("tuning: lora", lora.error().message,
            lora.error().code == ErrorCode::kUnavailable || (!full && !full_unchecked));
    }
    if (full)
      Good("tuning: full", "the server reloads its weights");
    else
      Lacks("tuning: full", (full_unchecked ? "not checked: " : "") + full.error().message,
            !lora && !full_unchecked);
    if (full && !full->empty())
      Note("KV cache",
           "each full update prefills the replies in flight again, because vLLM rejects a reload "
           "that keeps its cache; lower its --gpu-memory-utilization: " +
               *full);
  }

  // vLLM reports --max-loras only as a label of this metric.
  void CheckAdapterSlots() {
    const auto metrics = CallServer(replica_.server, "/metrics", "");
    for (int slots = 1; metrics && slots < kAdvisedAdapterSlots; ++slots)
      if (metrics->find(fmt::format(R"(max_lora="{}")", slots)) != std::string::npos)
        Note("adapter slots",
             fmt::format("start vLLM with --max-loras {}, or replies of different versions may "
                         "wait for each other",
                         kAdvisedAdapterSlots));
  }

  const ModelServer& model_;
  const Replica& replica_;
  const std::string name_;
  const std::filesystem::path scratch_;
  Findings& findings_;
};

// A server with a `puller` keeps its admin key on its own host.
ModelListUse KeysToCheck(const ModelServer& model) {
  const bool pulls_here = CheckTrainable(model) && !model.replicas.front().puller.socket.empty();
  return {.samples = false,
          .pulls_for = pulls_here || !model.checkpoints.empty() ? model.name : "",
          .samples_from = model.name};
}

}  // namespace

void AddServerCheckFlags(CLI::App& doctor, DoctorOptions& options) {
  CLI::Option* models = doctor.add_option("--models", options.models,
                                          "check each server of this model list instead: keys, "
                                          "token ids, weight updates and the sampler gap");
  doctor
      .add_option("--lora-rank", options.lora_rank, "rank of the adapter that servers must accept")
      ->check(CLI::Range(1, 512))
      ->capture_default_str()
      ->needs(models);
  doctor
      .add_option("--connect", options.connect,
                  "only check that the server of this model accepts connections")
      ->type_name("NAME")
      ->needs(models);
}

Status CheckModelConnection(const std::filesystem::path& list, const std::string& name,
                            Findings& findings) {
  ASSIGN_OR_RETURN(const ModelList models,
                   LoadModels(list, {.samples = false, .samples_from = name}));
  ASSIGN_OR_RETURN(const ModelServer* model, FindModel(models, name));
  std::string failures;
  for (const Replica& replica : model->replicas) {
    const Status connected = model->embedded ? Status() : ConnectTo(replica.server, kConnectProbe);
    if (connected) {
      findings.Good(name + " server", model->embedded
                                          ? "`warpsmith up` starts it"
                                          : replica.server.url + " accepts connections");
      return {};
    }
    failures += connected.error().message + "; ";
  }
  return Fail(ErrorCode::kUnavailable,
              fmt::format("the server of model {} is down: {}start it, or correct its url in {}",
                          name, failures, list.string()));
}

Status CheckModelServers(const std::filesystem::path& list, int lora_rank, Findings& findings) {
  // With this variable, the list gives sockets to embedded servers and to pullers of this machine.
  ASSIGN_OR_RETURN(const TempDirectory sockets, TempDirectory::MakeForSockets("warpsmith-doctor"));
  ::setenv(kModelSocketsVariable, sockets.path().c_str(), 1);
  ASSIGN_OR_RETURN(const ModelList models, LoadModels(list, {.samples = false}));
  ASSIGN_OR_RETURN(const AgentList agents, LoadAgents(list));
  if (models.empty() && agents.empty())
    return Fail(ErrorCode::kInvalidInput, list.string() + " lists no model");
  for (const auto& [name, agent] : agents) {
    if (const Result<AgentLaunch> launch = LaunchOf(agent))
      findings.Good(name + " agent", launch->command.front());
    else
      findings.Lacks(name + " agent", launch.error().message, true);
  }
  for (const auto& [name, without_keys] : models) {
    const auto with_keys = LoadModels(list, KeysToCheck(without_keys));
    if (!with_keys) {
      findings.Lacks(name + " key", with_keys.error().message, true);
      continue;
    }
    ASSIGN_OR_RETURN(const ModelServer* model, FindModel(*with_keys, name));
    ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("warpsmith-doctor"));
    // The server may run under another user. A failure shows as an adapter that it cannot read.
    std::error_code ignored;
    std::filesystem::permissions(
        scratch.path(), std::filesystem::perms::group_exec | std::filesystem::perms::others_exec,
        std::filesystem::perm_options::add, ignored);
    LazyEngine engine(model->training, lora_rank, scratch.path());
    for (size_t index = 0; index < model->replicas.size(); ++index)
      ReplicaCheck(*model, index, scratch.path(), findings).Run(engine);
  }
  return {};
}

}  // namespace warpsmith
