#include "policy/llm/model_list.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <sstream>
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "common/model/policy_kind.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

constexpr size_t kMostListBytes = 1 << 20;

class Reader {
 public:
  Reader(std::string file, std::filesystem::path folder, ModelKeys keys)
      : file_(std::move(file)), folder_(std::move(folder)), keys_(keys) {}

  ModelServer Read(const std::string& name, const toml::table& table) {
    constexpr std::array kKnown = {
        "url",           "dialect",      "model",         "key_env",     "key_file",
        "concurrency",   "timeout_s",    "patience_s",    "backoff_s",   "prompts",
        "request",       "prompt_price", "reply_price",   "checkpoints", "base",
        "dtype",         "train_device", "server_device", "ranks",       "micro_batch_tokens",
        "step_timeout_s"};
    what_ = name;
    if (!IsPolicyWord(name)) Problem("write a name: letters, digits and ._:/-, 128 at most");
    for (const auto& [key, value] : table)
      if (std::ranges::find(kKnown, key.str()) == kKnown.end())
        Problem(fmt::format("there is no `{}`", std::string(key.str())));
    ModelServer server{.name = name};
    server.training = ReadTraining(table);
    server.embedded = !server.training.base.empty() && !table.contains("url");
    server.url = Text(table, "url", server.embedded ? "http://localhost/v1" : "");
    if (const char* sockets = std::getenv(kModelSocketsVariable); server.embedded && sockets)
      server.socket = fmt::format("{}/{}.sock", sockets, Sha256Hex(name).substr(0, 12));
    while (server.url.ends_with('/')) server.url.pop_back();
    if (!server.url.starts_with("http://") && !server.url.starts_with("https://"))
      Problem("url: write the server's address, as \"http://127.0.0.1:8000/v1\"");
    const std::string dialect = Text(table, "dialect", server.embedded ? "vllm" : "openai");
    if (server.embedded && (dialect != "vllm" || table.contains("checkpoints")))
      Problem("the embedded server has the dialect vllm and takes no `checkpoints`: add a `url`");
    server.dialect = FindDialect(dialect);
    if (server.dialect == nullptr)
      Problem(fmt::format("dialect: '{}' is not one of {}", dialect, DialectNames()));
    server.model = Text(table, "model");
    server.concurrency =
        static_cast<int>(Number(table, "concurrency", server.embedded ? 64 : 16, 1, 4096));
    server.timeout = Seconds(Number(table, "timeout_s", 600, 0.01, 1500));
    server.rules.patience = Seconds(Number(table, "patience_s", 1200, 0, 1500));
    server.rules.backoff = Seconds(Number(table, "backoff_s", 1, 0.001, 60));
    server.prompt_price = Number(table, "prompt_price", 0, 0, 1e6);
    server.reply_price = Number(table, "reply_price", 0, 0, 1e6);
    if (const std::string prompts = Text(table, "prompts"); !prompts.empty())
      server.prompts = (folder_ / prompts).string();
    toml::table request;
    if (const toml::table* given = table["request"].as_table()) request = *given;
    if (const std::string checkpoints = Text(table, "checkpoints"); !checkpoints.empty()) {
      server.checkpoints = (folder_ / checkpoints).string();
      if (dialect == "vllm") request.insert("return_weight_versions", true);  // else it names none
      if (server.dialect && server.dialect->weights.empty())
        Problem(fmt::format("checkpoints: a server of the dialect {} takes none", dialect));
    }
    if (!request.empty()) {
      std::ostringstream json;
      json << toml::json_formatter(request);
      server.extra = json.str();
    }
    if (keys_ == ModelKeys::kRead) ReadKey(table, server);
    return server;
  }

  void Problem(const std::string& why) {
    problems_ += fmt::format("{}{}: [{}] {}", problems_.empty() ? "" : "\n", file_, what_, why);
  }
  const std::string& problems() const { return problems_; }

 private:
  static Duration Seconds(double seconds) {
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
  }
  std::string Text(const toml::table& table, const char* name, const char* otherwise = "") {
    if (!table.contains(name)) return otherwise;
    if (const auto text = table[name].value_exact<std::string>()) return *text;
    Problem(fmt::format("{}: write a text", name));
    return otherwise;
  }
  double Number(const toml::table& table, const char* name, double otherwise, double least,
                double most) {
    if (!table.contains(name)) return otherwise;
    const auto number = table[name].is_number() ? table[name].value<double>() : std::nullopt;
    if (number && *number >= least && *number <= most) return *number;
    Problem(fmt::format("{}: write a number from {} to {}", name, least, most));
    return otherwise;
  }
  ModelTraining ReadTraining(const toml::table& table) {
    ModelTraining training{.base = Text(table, "base")};
    std::error_code ignored;
    const std::filesystem::path beside =
        std::filesystem::absolute(folder_ / training.base, ignored);
    if (training.base.starts_with('.') ||
        (!training.base.empty() && std::filesystem::is_directory(beside, ignored)))
      training.base = beside.lexically_normal().string();
    const auto word = [&](const char* name, const char* pattern, const char* advice) {
      std::string text = Text(table, name, "auto");
      if (::fnmatch(pattern, text.c_str(), FNM_EXTMATCH) != 0)
        Problem(fmt::format("{}: write {}", name, advice));
      return text;
    };
    training.dtype = word("dtype", "@(auto|float32|bfloat16)", "auto, float32 or bfloat16");
    training.device = word("train_device", "@(auto|cpu|cuda|cuda:+([0-9])*(,+([0-9])))",
                           "auto, cpu, cuda, or one GPU for each rank, as cuda:0,1");
    training.server_device =
        word("server_device", "@(auto|cpu|cuda|cuda:+([0-9]))", "auto, cpu, cuda, or cuda:N");
    training.ranks = static_cast<int>(Number(table, "ranks", 1, 1, 64));
    training.micro_batch_tokens =
        static_cast<int64_t>(Number(table, "micro_batch_tokens", 8192, 1, 1e7));
    training.step_timeout = Seconds(Number(table, "step_timeout_s", 3600, 1, 86400));
    return training;
  }
  void ReadKey(const toml::table& table, ModelServer& server) {
    const std::string variable = Text(table, "key_env"), file = Text(table, "key_file");
    if (!variable.empty()) {
      const char* key = std::getenv(variable.c_str());
      if (key == nullptr || *key == 0)
        Problem(fmt::format("key_env: the worker's environment has no {}", variable));
      else
        server.key = key;
    } else if (!file.empty()) {
      const auto key = ReadFile(folder_ / file, 64 << 10);
      if (key) server.key = *key;
      if (!key) Problem("key_file: " + key.error().message);
    }
    while (!server.key.empty() && std::isspace(static_cast<unsigned char>(server.key.back())))
      server.key.pop_back();
    // It becomes a header's line.
    if (std::ranges::any_of(server.key, [](unsigned char c) { return c < 32 || c == 127; })) {
      Problem("the key has more than one line");
      server.key.clear();
    }
  }

  const std::string file_;
  const std::filesystem::path folder_;
  const ModelKeys keys_;
  std::string what_, problems_;
};

}  // namespace

Result<ModelList> LoadModels(const std::filesystem::path& path, ModelKeys keys) {
  ASSIGN_OR_RETURN(const std::string text, ReadFile(path, kMostListBytes));
  const toml::parse_result parsed = toml::parse(text, path.string());
  if (!parsed) {
    const auto& at = parsed.error().source().begin;
    return Fail(ErrorCode::kInvalidInput, fmt::format("{}:{}:{}: {}", path.string(), at.line,
                                                      at.column, parsed.error().description()));
  }
  Reader reader(path.string(), path.parent_path(), keys);
  ModelList models;
  for (const auto& [key, value] : parsed.table()) {
    const std::string name(key.str());
    if (const toml::table* table = value.as_table())
      models[name] = reader.Read(name, *table);
    else
      reader.Problem(fmt::format("`{}` stands outside of a table [name]", name));
  }
  if (!reader.problems().empty()) return Fail(ErrorCode::kInvalidInput, reader.problems());
  return models;
}

Status CheckTrainable(const ModelServer& server) {
  const auto refuse = [&](const std::string& why) {
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("model {} cannot be trained: {}", server.name, why));
  };
  if (server.training.base.empty())
    return refuse("its entry in the list of models has no `base` (docs/llm-training.md)");
  if (!server.dialect->serves_adapters)
    return refuse(fmt::format(
        "training needs exact token ids and LoRA adapters that are loaded at run time, which the "
        "dialect {} does not give; use vllm, or remove `url` to use the embedded server",
        server.dialect->name));
  if (!server.checkpoints.empty())
    return refuse("`checkpoints` would replace the base weights under its adapter");
  return {};
}

Result<const ModelServer*> FindModel(const ModelList& models, const std::string& name) {
  if (name.empty() && models.size() == 1) return &models.begin()->second;
  if (const auto found = models.find(name); found != models.end()) return &found->second;
  std::string names;
  for (const auto& [known, server] : models) names += (names.empty() ? "" : ", ") + known;
  if (models.empty())
    return Fail(ErrorCode::kInvalidInput,
                "this worker knows no language model: name them in a file, and the file in the "
                "worker's setting `models` (docs/language-models.md)");
  return Fail(
      ErrorCode::kInvalidInput,
      fmt::format("policy: the list of models has no model '{}': write one of {}", name, names));
}

}  // namespace warpsmith
