// The models that a worker's policies may ask: the operator's file, which is the only place that
// knows addresses and keys. A run file names a model of it, so that nobody who may submit a run can
// make workers call whatever address he likes.
//
//   [qwen]                                  # the name that run files use
//   url = "http://127.0.0.1:8000/v1"        # or a list, one for each replica
//   discover = true                         # each address of the url's host is a replica
//   dialect = "vllm"                        # core/dialect.h; default: openai
//   model = "Qwen/Qwen3-Coder-30B-A3B"      # as the server calls it; default: the only one it has
//   key_env = "QWEN_KEY"                    # the variable that holds the key, or key_file = "..."
//   admin_key_env = "QWEN_ADMIN_KEY"        # for weight updates, or admin_key_file; default: key
//   concurrency = 16                        # most requests per worker and replica
//   timeout_s = 600                         # without any output; default: by the token limit
//   patience_s = 1200                       # with a server that is away
//   backoff_s = 1                           # before the second try; doubles up to a minute
//   prompt_price = 0.5                      # of a million tokens; counted against a run's budget
//   reply_price = 1.5
//   cached_price = 0.05                     # for prompt tokens that are read from the cache
//   cache_write_price = 0.625               # for prompt tokens that are written to it
//   context_tokens = 200000                 # for runs that set none
//   prompts = "my-prompts"                  # folder of templates that replace those that ship
//   checkpoints = "/runs/grpo"              # of its trainer: the server moves on to the newest
//   omit = ["top_p"]                        # request fields that the server rejects
//   rename = {seed = "random_seed"}         # request fields that it knows by another name
//   [qwen.request]                          # fields that go with each request as they are
//   chat_template_kwargs = {enable_thinking = false}
//
// A model with a `base` can be trained, and needs no `url` under `warpsmith up`, which then starts
// the embedded server for it. docs/reference/settings.md lists the settings of training.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/reply_time.h"
#include "common/serving/core/dialect.h"
#include "common/serving/core/tries.h"

namespace warpsmith {

// The variable in which `warpsmith up` names the folder of its servers' and pullers' sockets.
constexpr const char* kModelSocketsVariable = "WARPSMITH_MODEL_SOCKETS";

struct ModelTraining {
  std::string base;  // a folder, or a name on Hugging Face's hub; empty: it cannot be trained
  // The server runs this model. If `base` is an adapter's folder, vLLM and SGLang run its base.
  std::string served_base;
  std::string dtype = "auto";
  std::string device = "auto";     // of the training engine
  int ranks = 1;                   // per host
  std::vector<std::string> hosts;  // beside the learner's
  std::string remote_shell = "ssh -T";
  std::string address;  // of the learner's host, as the others reach it
  int64_t micro_batch_tokens = 8192;
  int context_parallel = 1;  // This many ranks share each sequence.
  bool adapt_experts = true;
  std::string server;  // This is "embedded" or the dialect. It decides the layout of adapters.
  Duration step_timeout = std::chrono::hours(1);
  std::string chat_template;  // This file replaces the base's template, unless it is empty.
  std::vector<std::string> stop_tokens;
  // LoRA also trains these tokens' rows. Without a list, the engine looks for untrained ones.
  std::optional<std::vector<std::string>> train_tokens;
  int threads = 1;         // of each rank on a CPU
  int server_threads = 0;  // of the embedded server; 0 leaves it its default
};

struct HttpEndpoint {
  std::string url;           // empty: there is no such endpoint
  std::string socket;        // a Unix socket to use instead of the URL's host; or empty
  std::string key;           // never logged, printed or recorded
  std::string address = {};  // If it is set, connections go to this IP address of the URL's host.
  bool operator==(const HttpEndpoint&) const = default;
};

struct Replica {
  HttpEndpoint server;
  HttpEndpoint admin;   // the same server with the key for weight updates
  HttpEndpoint puller;  // With a socket, `warpsmith up` starts it.
  std::string device;   // of an embedded server
  bool operator==(const Replica&) const = default;
};

struct ModelServer {
  std::string name, model;
  bool embedded = false;  // It has no `url`, so `warpsmith up` starts its replicas on sockets.
  // The replicas are the addresses of one host. Without an address, there is one for the host.
  bool discovers = false;
  std::vector<Replica> replicas;
  ModelTraining training;
  const Dialect* dialect = nullptr;
  // A worker has at most this many requests at a replica. A model that can be trained has no such
  // limit by default, because its requests follow the servers' load.
  std::optional<int> concurrency;
  TokenPrices prices;
  int64_t context_tokens = 0;  // The value 0 means unknown.
  Duration timeout = kBaseReplyTimeout;
  bool timeout_follows_tokens = false;  // The entry has no `timeout_s`.
  TryRules rules;
  std::string prompts;
  std::string checkpoints;                         // folder; empty: the server keeps its weights
  std::string extra;                               // of a request: a JSON object
  std::map<std::string, std::string> field_names;  // `rename`, and `omit` with empty names

  [[nodiscard]] Duration ReplyTimeout(int64_t max_tokens) const {
    return timeout_follows_tokens ? ReplyTimeoutFor(max_tokens) : timeout;
  }
};

using ModelList = std::map<std::string, ModelServer>;

// A program reads only the keys that it needs, because its machine need not have the others.
struct ModelListUse {
  bool samples = true;       // It needs every key, and the admin keys of models with `checkpoints`.
  std::string pulls_for;     // It needs both keys of this model.
  int devices = 1;           // of the worker, which scale the default `concurrency`
  std::string samples_from;  // It needs the API key of this model.
};

// kInvalidInput lists every problem; kNotFound: no such file. Relative paths are the file's.
Result<ModelList> LoadModels(const std::filesystem::path& path, const ModelListUse& use = {});

// Returns the indices of the GPUs that the list assigns to training or to embedded servers.
std::vector<int> AssignedGpus(const ModelList& models);

// Returns the text of `training.chat_template`, or "" if the model has none of its own.
[[nodiscard]] Result<std::string> ChatTemplateOf(const ModelTraining& training);

// kInvalidInput says why the learner cannot train this model.
[[nodiscard]] Status CheckTrainable(const ModelServer& server);

// kInvalidInput: it is not there; the message names those that are. Empty: the only one.
Result<const ModelServer*> FindModel(const ModelList& models, const std::string& name);

}  // namespace warpsmith
