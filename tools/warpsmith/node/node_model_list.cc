#include "tools/warpsmith/node/node_model_list.h"

#include <fmt/format.h>
#include <unistd.h>

#include <sstream>
#include <utility>

#include "common/runtime/files.h"
#include "common/serving/list_file.h"

namespace warpsmith {
namespace {

// Returns the name by which a run without `policy.model` finds its model.
std::string NameOfOnlyModel(const toml::table& list) {
  for (const auto& [name, value] : list)
    if (const toml::table* table = value.as_table();
        table != nullptr && !IsAgentTable(*table) && !IsRewardTable(*table))
      return std::string(name.str());
  return "policy";
}

Status SetBaseOfEntry(const std::string& base, toml::table& table) {
  std::error_code ignored;
  if (std::filesystem::is_directory(base, ignored))
    table.insert_or_assign("base", std::filesystem::canonical(base, ignored).string());
  else if (base.starts_with('.') || base.starts_with('/'))
    return Fail(ErrorCode::kInvalidInput, fmt::format("--base: {} is not a folder", base));
  else if (!base.empty())
    table.insert_or_assign("base", base);
  if (table.contains("base")) return {};
  return Fail(ErrorCode::kInvalidInput, "name the model to train with --base");
}

Status CompleteEntry(const NodeModelEntry& entry, const std::string& name, toml::table& table) {
  for (const char* key : {"url", "puller", "dialect", "model", "ranks", "train_device",
                          "server_device", "key_env", "key_file", "admin_key_env", "admin_key_file",
                          "train_hosts", "train_address", "remote_shell", "discover"})
    if (table.contains(key))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{}: [{}] has `{}`, but `warpsmith train` places the servers and the "
                              "ranks itself; remove it, or use `warpsmith up --models`",
                              entry.given_list, name, key));
  RETURN_IF_ERROR(SetBaseOfEntry(entry.base, table));
  toml::array urls;
  for (const std::string& url : entry.urls) urls.push_back(url);
  table.insert("url", std::move(urls));
  table.insert("model", name);
  table.insert("dialect", entry.dialect);
  table.insert("train_device", entry.train_device);
  // Without a list of GPUs, the model gets as many ranks as share a sequence.
  if (entry.train_device == "cpu") table.insert("ranks", table["context_parallel"].value_or(1));
  if (!entry.key_file.empty()) table.insert("key_file", entry.key_file);
  if (!entry.admin_key_file.empty()) table.insert("admin_key_file", entry.admin_key_file);
  return {};
}

}  // namespace

Result<NodeModelList> NodeModelList::Write(const NodeModelEntry& entry,
                                           const std::filesystem::path& folder) {
  toml::table list;
  NodeModelList written;
  std::filesystem::path path = folder / "models.toml";
  if (!entry.given_list.empty()) {
    ASSIGN_OR_RETURN(list, ParseListFile(entry.given_list));
    path = std::filesystem::absolute(entry.given_list)
               .replace_filename(fmt::format(".warpsmith-train-{}.toml", ::getpid()));
  }
  const std::string name = entry.name.empty() ? NameOfOnlyModel(list) : entry.name;
  list.insert(name, toml::table());
  if (toml::table* table = list[name].as_table())
    RETURN_IF_ERROR(CompleteEntry(entry, name, *table));
  std::ostringstream text;
  text << list << '\n';
  if (const Status saved = WriteFileAtomically(path, text.str(), Sync::kNo, Readers::kOwner);
      !saved)
    return Wrap(saved.error(), "the model list needs a folder that you can write to");
  written.path_ = path;
  const Result<ModelList> models = LoadModels(path, {.samples = false});
  if (!models && !entry.given_list.empty())
    return Wrap(models.error(), "in the copy of " + entry.given_list);
  if (!models) return tl::unexpected(models.error());
  ASSIGN_OR_RETURN(const ModelServer* model, FindModel(*models, name));
  written.model_ = *model;
  return written;
}

NodeModelList::NodeModelList(NodeModelList&& other) noexcept
    : path_(std::exchange(other.path_, {})), model_(std::move(other.model_)) {}

NodeModelList::~NodeModelList() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove(path_, ignored);
}

}  // namespace warpsmith
