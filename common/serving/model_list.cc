#include "common/serving/model_list.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "common/base/parse.h"
#include "common/model/runs/policy_kind.h"
#include "common/net/this_host.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/serving/http_call.h"
#include "common/serving/list_file.h"

namespace warpsmith {
namespace {

// The engine resolves an adapter by the same rules (warpsmith_engine/peft_folder.py).
std::string ModelBelowAdapter(const std::string& base) {
  std::error_code ignored;
  const std::filesystem::path folder = base;
  if (!folder.is_absolute() || std::filesystem::exists(folder / "config.json", ignored))
    return base;
  auto config =
      nlohmann::json::parse(ReadFile(folder / "adapter_config.json").value_or(""), nullptr, false);
  if (!config.is_object() || !config["base_model_name_or_path"].is_string()) return base;
  const auto name = config["base_model_name_or_path"].get<std::string>();
  const std::filesystem::path beside = (folder / ".." / name).lexically_normal();
  return std::filesystem::is_directory(beside, ignored) ? beside.string() : name;
}

class Reader {
 public:
  Reader(std::string file, std::filesystem::path folder, ModelListUse use)
      : file_(std::move(file)), folder_(std::move(folder)), use_(std::move(use)) {}

  ModelServer Read(const std::string& name, const toml::table& table) {
    constexpr std::array kKnown = {"url",
                                   "discover",
                                   "dialect",
                                   "model",
                                   "key_env",
                                   "key_file",
                                   "concurrency",
                                   "timeout_s",
                                   "patience_s",
                                   "backoff_s",
                                   "prompts",
                                   "request",
                                   "omit",
                                   "rename",
                                   "prompt_price",
                                   "reply_price",
                                   "cached_price",
                                   "cache_write_price",
                                   "context_tokens",
                                   "checkpoints",
                                   "base",
                                   "dtype",
                                   "train_device",
                                   "server_device",
                                   "ranks",
                                   "micro_batch_tokens",
                                   "context_parallel",
                                   "adapt_experts",
                                   "step_timeout_s",
                                   "admin_key_env",
                                   "admin_key_file",
                                   "puller",
                                   "train_hosts",
                                   "remote_shell",
                                   "train_address",
                                   "chat_template",
                                   "stop_tokens",
                                   "train_tokens",
                                   "train_threads",
                                   "server_threads"};
    what_ = name;
    if (!IsPolicyWord(name)) Problem("write a name: letters, digits and ._:/-, 128 at most");
    for (const auto& [key, value] : table)
      if (std::ranges::find(kKnown, key.str()) == kKnown.end())
        Problem(fmt::format("unknown setting `{}`", std::string(key.str())));
    ModelServer server{.name = name};
    server.training = ReadTraining(table);
    server.embedded = !server.training.base.empty() && !table.contains("url");
    server.replicas = ReadReplicas(table, server.embedded);
    server.discovers = Flag(table, "discover", false);
    if (server.discovers) Discover(table, server.replicas);
    // Helm and Slurm run the embedded server at a `url`. It has the routes and fields of vLLM.
    const std::string kind = Text(table, "dialect", server.embedded ? "embedded" : "openai");
    const std::string dialect = kind == "embedded" ? "vllm" : kind;
    if (server.embedded && (dialect != "vllm" || table.contains("checkpoints")))
      Problem("the embedded server has the dialect vllm and takes no `checkpoints`: add a `url`");
    server.training.server = server.embedded ? "embedded" : kind;
    const std::string& base = server.training.base;
    server.training.served_base =
        server.training.server == "embedded" ? base : ModelBelowAdapter(base);
    server.dialect = FindDialect(dialect);
    if (server.dialect == nullptr)
      Problem(fmt::format("dialect: '{}' is not one of {}, embedded", dialect, DialectNames()));
    if (server.dialect != nullptr) server.field_names = ReadFieldNames(table, *server.dialect);
    server.model = Text(table, "model");
    const bool follows_load =
        !base.empty() && server.dialect != nullptr && !server.dialect->adapter_field.empty();
    if (table.contains("concurrency") || !follows_load)
      server.concurrency =
          static_cast<int>(Number(table, "concurrency", 16 * use_.devices, 1, 4096));
    constexpr auto kSecond = std::chrono::duration<double>(1);
    server.timeout = Seconds(Number(table, "timeout_s", kBaseReplyTimeout / kSecond, 0.01,
                                    kLongestReplyTimeout / kSecond));
    server.timeout_follows_tokens = !table.contains("timeout_s");
    server.rules.patience = Seconds(Number(table, "patience_s", 1200, 0, 1500));
    server.rules.backoff = Seconds(Number(table, "backoff_s", 1, 0.001, 60));
    TokenPrices& prices = server.prices;
    prices.prompt = Number(table, "prompt_price", 0, 0, 1e6);
    prices.reply = Number(table, "reply_price", 0, 0, 1e6);
    prices.cache_read = Number(table, "cached_price", prices.prompt, 0, 1e6);
    prices.cache_write = Number(table, "cache_write_price",
                                TokenPrices::kUsualCacheWriteFactor * prices.prompt, 0, 1e6);
    server.context_tokens = static_cast<int64_t>(Number(table, "context_tokens", 0, 1024, 1e7));
    if (const std::string prompts = Text(table, "prompts"); !prompts.empty())
      server.prompts = (folder_ / prompts).string();
    toml::table request;
    if (const toml::table* given = table["request"].as_table()) request = *given;
    if (const std::string checkpoints = Text(table, "checkpoints"); !checkpoints.empty()) {
      server.checkpoints = (folder_ / checkpoints).string();
      if (dialect == "vllm") request.insert("return_weight_versions", true);  // else it names none
      if (server.dialect && server.dialect->weights.empty())
        Problem(fmt::format("checkpoints: a server of the dialect {} cannot load them", dialect));
    }
    // vLLM and SGLang take a template only when they start.
    if (use_.samples && kind == "embedded" && !server.training.chat_template.empty()) {
      const Result<std::string> text = ChatTemplateOf(server.training);
      if (!text) Problem(text.error().message);
      request.insert("chat_template", text.value_or(""));
    }
    if (!request.empty()) {
      std::ostringstream json;
      json << toml::json_formatter(request);
      server.extra = json.str();
    }
    // `warpsmith up` starts pullers only for a model that can be trained.
    if (server.dialect == nullptr || !CheckTrainable(server))
      for (Replica& replica : server.replicas)
        if (!replica.puller.socket.empty()) replica.puller = {};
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
    Problem(fmt::format("{}: write a string", name));
    return otherwise;
  }
  bool Flag(const toml::table& table, const char* name, bool otherwise) {
    if (table.contains(name) && !table[name].is_boolean())
      Problem(fmt::format("{}: write true or false", name));
    return table[name].value_or(otherwise);
  }
  // Reads one text or a list of them, and returns at least one.
  std::vector<std::string> Texts(const toml::table& table, const char* name,
                                 const char* otherwise) {
    const toml::array* list = table[name].as_array();
    if (list == nullptr) return {Text(table, name, otherwise)};
    std::vector<std::string> texts;
    for (const toml::node& item : *list) texts.push_back(item.value_or(std::string()));
    if (texts.empty()) texts.emplace_back();
    return texts;
  }
  double Number(const toml::table& table, const char* name, double otherwise, double least,
                double most) {
    if (!table.contains(name)) return otherwise;
    const auto number = table[name].is_number() ? table[name].value<double>() : std::nullopt;
    if (number && *number >= least && *number <= most) return *number;
    Problem(fmt::format("{}: write a number from {} to {}", name, least, most));
    return otherwise;
  }
  std::map<std::string, std::string> ReadFieldNames(const toml::table& table,
                                                    const Dialect& dialect) {
    const std::vector<std::string_view> optional = OptionalFields(dialect);
    std::map<std::string, std::string> names;
    const auto add = [&](const char* setting, const std::string& field, const std::string& name) {
      if (std::ranges::find(optional, field) == optional.end())
        Problem(
            fmt::format("{}: '{}' is not one of {}", setting, field, fmt::join(optional, ", ")));
      else if (!names.emplace(field, name).second)
        Problem(fmt::format("{}: '{}' is already omitted", setting, field));
    };
    if (const toml::array* omit = table["omit"].as_array())
      for (const toml::node& field : *omit) add("omit", field.value_or(std::string()), "");
    else if (table.contains("omit"))
      Problem("omit: write a list of request fields, as [\"top_p\"]");
    const toml::table* rename = table["rename"].as_table();
    if (rename == nullptr) {
      if (table.contains("rename")) Problem("rename: write a table, as {seed = \"random_seed\"}");
      return names;
    }
    std::set<std::string> taken = {"",      "model",        "messages", "prompt",
                                   "input", "instructions", "tools"};
    for (const std::string_view field : optional) taken.emplace(field);
    for (const auto& [key, value] : *rename) {
      const std::string field(key.str()), name = value.value_or(std::string());
      if (taken.insert(name).second)
        add("rename", field, name);
      else
        Problem(fmt::format("rename: give {} a name that no other request field has", field));
    }
    return names;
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
    if (table.contains("train_hosts")) training.hosts = Texts(table, "train_hosts", "");
    for (const std::string& host : training.hosts)
      if (host.empty() || host.starts_with('-') || host.find_first_of(", ") != std::string::npos)
        Problem("train_hosts: write a list of host names, as [\"gpu-2\", \"gpu-3\"]");
    training.remote_shell = Text(table, "remote_shell", "ssh -T");
    training.address = Text(table, "train_address");
    if (!training.hosts.empty() && training.address.empty())
      Problem("train_address: write the address at which the train_hosts reach the learner's host");
    const bool listed = training.device.starts_with("cuda:");
    const auto gpus = static_cast<int>(std::ranges::count(training.device, ',') + 1);
    training.ranks = static_cast<int>(Number(table, "ranks", gpus, 1, 64));
    if (listed && training.ranks != gpus)
      Problem(fmt::format("ranks is {}, but train_device lists {} GPUs", training.ranks, gpus));
    training.micro_batch_tokens =
        static_cast<int64_t>(Number(table, "micro_batch_tokens", 8192, 1, 1e7));
    const int all_ranks = training.ranks * static_cast<int>(training.hosts.size() + 1);
    const double context_parallel = Number(table, "context_parallel", 1, 1, 4096);
    training.context_parallel = static_cast<int>(context_parallel);
    if (training.context_parallel != context_parallel || all_ranks % training.context_parallel != 0)
      Problem(fmt::format(
          "context_parallel: write a divisor of the number of ranks on all hosts, {}", all_ranks));
    training.adapt_experts = Flag(table, "adapt_experts", true);
    if (const std::string file = Text(table, "chat_template"); !file.empty())
      training.chat_template = std::filesystem::absolute(folder_ / file, ignored);
    if (table.contains("stop_tokens")) training.stop_tokens = Texts(table, "stop_tokens", "");
    if (std::ranges::count(training.stop_tokens, "") > 0)
      Problem(R"(stop_tokens: write a list of tokens, as ["<|im_end|>"])");
    if (training.base.empty() && (table.contains("chat_template") || table.contains("stop_tokens")))
      Problem(
          "chat_template and stop_tokens need a `base`; give them to the model's server instead");
    if (table.contains("train_tokens")) {
      const auto* list = table["train_tokens"].as_array();
      training.train_tokens = list != nullptr && list->empty() ? std::vector<std::string>()
                                                               : Texts(table, "train_tokens", "");
      if (std::ranges::count(*training.train_tokens, "") > 0)
        Problem(R"(train_tokens: write a list of tokens, as ["<think>"])");
    }
    training.threads = static_cast<int>(Number(table, "train_threads", 1, 1, 1024));
    training.server_threads = static_cast<int>(Number(table, "server_threads", 0, 1, 1024));
    training.step_timeout = Seconds(Number(table, "step_timeout_s", 3600, 1, 86400));
    return training;
  }
  std::vector<std::string> Urls(const toml::table& table, const char* name, const char* example) {
    std::vector<std::string> urls = Texts(table, name, "");
    for (std::string& url : urls) {
      while (url.ends_with('/')) url.pop_back();
      if (!url.starts_with("http://") && !url.starts_with("https://"))
        Problem(fmt::format("{}: write the server's address, as \"{}\"", name, example));
    }
    return urls;
  }
  // Returns where `warpsmith up` runs this part of a replica, or nothing outside of it. The socket
  // follows the replica's `url`, so it stays when the operator removes another.
  HttpEndpoint LocalEndpoint(const char* part, const std::string& url, size_t repetition) const {
    const char* sockets = std::getenv(kModelSocketsVariable);
    if (sockets == nullptr) return {};
    return {.url = "http://localhost/v1",
            .socket = fmt::format("{}/{}-{}.{}", sockets, Sha256Hex(what_ + url).substr(0, 12),
                                  repetition, part)};
  }
  void Discover(const toml::table& table, std::vector<Replica>& replicas) {
    Replica service = replicas.front();
    const std::string host = HostOfUrl(service.server.url);
    if (!table.contains("url") || replicas.size() > 1 || table.contains("checkpoints") ||
        (table.contains("puller") && HostOfUrl(service.puller.url) != host))
      return Problem(
          "discover: write one `url`, a `puller` on the same host, and no `checkpoints`");
    if (!table.contains("puller")) service.puller = {};
    replicas = {service};
    const std::vector<std::string> addresses = AddressesInOneFamily(host);
    if (!addresses.empty()) replicas.clear();
    for (const std::string& address : addresses) {
      service.server.address = service.admin.address = service.puller.address = address;
      replicas.push_back(service);
    }
  }
  std::vector<Replica> ReadReplicas(const toml::table& table, bool embedded) {
    const std::vector<std::string> devices = Texts(table, "server_device", "auto");
    for (const std::string& device : devices)
      if (::fnmatch("@(auto|cpu|cuda|cuda:+([0-9]))", device.c_str(), FNM_EXTMATCH) != 0)
        Problem("server_device: write auto, cpu, cuda or cuda:N, or a list with one per replica");
    std::vector<Replica> replicas;
    if (embedded)
      for (const std::string& device : devices)
        replicas.push_back(
            {.server = LocalEndpoint("sock", "", replicas.size()), .device = device});
    else
      for (const std::string& url : Urls(table, "url", "http://127.0.0.1:8000/v1"))
        replicas.push_back({.server = {.url = url}});
    std::vector<std::string> pullers;
    if (table.contains("puller")) pullers = Urls(table, "puller", "http://gpu-1:7412");
    if (!pullers.empty() && (embedded || pullers.size() != replicas.size()))
      Problem("puller: write one address for each `url`");

    const bool pulls = use_.pulls_for == what_;
    const std::string key =
        use_.samples || use_.samples_from == what_ || pulls ? ReadKey(table, "key") : "";
    const bool updates = pulls || (use_.samples && table.contains("checkpoints"));
    const std::string admin_key = updates ? ReadKey(table, "admin_key") : "";
    std::map<std::string, size_t> repetitions;
    for (size_t i = 0; i < replicas.size(); ++i) {
      Replica& replica = replicas[i];
      const std::string url = embedded ? "" : replica.server.url;
      replica.puller = i < pullers.size() ? HttpEndpoint{.url = pullers[i]}
                                          : LocalEndpoint("pull", url, repetitions[url]++);
      replica.admin = replica.server;
      replica.server.key = replica.puller.key = key;
      replica.admin.key = admin_key.empty() ? key : admin_key;
    }
    return replicas;
  }
  // `name` is "key" or "admin_key".
  std::string ReadKey(const toml::table& table, const std::string& name) {
    const std::string variable = Text(table, (name + "_env").c_str());
    const std::string file = Text(table, (name + "_file").c_str());
    std::string key;
    if (!variable.empty()) {
      const char* value = std::getenv(variable.c_str());
      if (value == nullptr || *value == 0)
        Problem(fmt::format("{}_env: the environment has no {}", name, variable));
      else
        key = value;
    } else if (!file.empty()) {
      const auto text = ReadFile(folder_ / file, 64 << 10);
      if (text) key = *text;
      if (!text) Problem(name + "_file: " + text.error().message);
    }
    while (!key.empty() && std::isspace(static_cast<unsigned char>(key.back()))) key.pop_back();
    // It becomes a header's line.
    if (std::ranges::none_of(key, [](unsigned char c) { return c < 32 || c == 127; })) return key;
    Problem("the key has more than one line");
    return "";
  }

  const std::string file_;
  const std::filesystem::path folder_;
  const ModelListUse use_;
  std::string what_, problems_;
};

}  // namespace

Result<ModelList> LoadModels(const std::filesystem::path& path, const ModelListUse& use) {
  ASSIGN_OR_RETURN(const toml::table list, ParseListFile(path));
  Reader reader(path.string(), path.parent_path(), use);
  ModelList models;
  for (const auto& [key, value] : list) {
    const std::string name(key.str());
    if (!value.is_table())
      reader.Problem(fmt::format("`{}` is outside of a table [name]", name));
    else if (!IsAgentTable(*value.as_table()) && !IsRewardTable(*value.as_table()))
      models[name] = reader.Read(name, *value.as_table());
  }
  if (!reader.problems().empty()) return Fail(ErrorCode::kInvalidInput, reader.problems());
  return models;
}

std::vector<int> AssignedGpus(const ModelList& models) {
  std::set<int> gpus;
  const auto add = [&](const std::string& device) {
    std::istringstream list(device.starts_with("cuda:") ? device.substr(5) : "");
    for (std::string index; std::getline(list, index, ',');)
      if (const auto number = ParseWhole<int>(index)) gpus.insert(*number);
  };
  for (const auto& [name, model] : models) {
    add(model.training.device);
    for (const Replica& replica : model.replicas) add(replica.device);
  }
  return {gpus.begin(), gpus.end()};
}

Result<std::string> ChatTemplateOf(const ModelTraining& training) {
  if (training.chat_template.empty()) return "";
  Result<std::string> text = ReadFile(training.chat_template, 1 << 20);
  if (text && !text->empty()) return text;
  return Fail(
      ErrorCode::kInvalidInput,
      "chat_template: " + (text ? training.chat_template + " is empty" : text.error().message));
}

Status CheckTrainable(const ModelServer& server) {
  const auto refuse = [&](const std::string& why) {
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("model {} cannot be trained: {}", server.name, why));
  };
  if (server.training.base.empty())
    return refuse("its entry in the list of models has no `base` (docs/training.md)");
  if (server.dialect->adapter_field.empty())
    return refuse(fmt::format(
        "training needs exact token ids and LoRA adapters that are loaded at run time, which the "
        "dialect {} does not give; use vllm or sglang, or remove `url` to use the embedded server",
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
                "this worker has no language models: list them in a file, and name it in the "
                "worker's setting `models` (docs/models.md)");
  return Fail(
      ErrorCode::kInvalidInput,
      fmt::format("policy: the list of models has no model '{}': write one of {}", name, names));
}

}  // namespace warpsmith
