#include "policy/llm/served_adapters.h"

#include <fmt/format.h>

#include "common/base/random.h"
#include "common/model/trajectory.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

// The worker writes later versions over a file only while that file has no second name.
Status LinkOrCopy(const std::filesystem::path& from, const std::filesystem::path& to) {
  namespace fs = std::filesystem;
  RETURN_IF_ERROR(MakeDirectories(to));
  for (const char* file : {"adapter_config.json", "adapter_model.safetensors"}) {
    std::error_code error;
    fs::create_hard_link(from / file, to / file, error);
    if (error) fs::copy_file(from / file, to / file, error);
    if (error)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{}: {}", (from / file).string(), error.message()));
  }
  return {};
}

}  // namespace

ServedAdapters::ServedAdapters(Call call)
    : call_(std::move(call)), prefix_(fmt::format("warpsmith-{:016x}", SecretSeed())) {}

ServedAdapters::~ServedAdapters() {
  for (const auto& adapter : adapters_) Unload(*adapter);
}

Status ServedAdapters::Add(const std::filesystem::path& folder, PolicyVersion version) {
  const std::string name = fmt::format("{}-{}-v{}", prefix_, ++added_, ToString(version));
  std::error_code ignored;
  const ServedAdapter adapter{name, std::filesystem::absolute(folder, ignored).parent_path() / name,
                              version};
  Status loaded = LinkOrCopy(folder, adapter.folder);
  if (loaded) loaded = Load(adapter);
  if (!loaded && loaded.error().code != ErrorCode::kUnavailable) {
    std::filesystem::remove_all(adapter.folder, ignored);
    return loaded;
  }
  std::erase_if(adapters_, [&](const auto& older) {
    if (older.use_count() > 1) return false;
    Unload(*older);
    return true;
  });
  adapters_.push_back(std::make_shared<const ServedAdapter>(adapter));
  return {};
}

Status ServedAdapters::Reload() { return adapters_.empty() ? Status() : Load(*adapters_.back()); }

std::shared_ptr<const ServedAdapter> ServedAdapters::newest() const {
  return adapters_.empty() ? nullptr : adapters_.back();
}

Status ServedAdapters::Load(const ServedAdapter& adapter) {
  const Json body = {{"lora_name", adapter.name}, {"lora_path", adapter.folder.string()}};
  const auto reply = call_("/v1/load_lora_adapter", JsonLine(body));
  if (reply || reply.error().message.find("already been loaded") != std::string::npos) return {};
  return Wrap(reply.error(),
              "the model's server did not load weights " + ToString(adapter.version));
}

void ServedAdapters::Unload(const ServedAdapter& adapter) {
  const Json body = {{"lora_name", adapter.name}};
  // A server that has restarted does not know the name, which is as good.
  if (const auto reply = call_("/v1/unload_lora_adapter", JsonLine(body)); !reply)
    LogDebug("adapter_not_unloaded", {{"name", adapter.name}, {"why", reply.error().message}});
  std::error_code ignored;
  std::filesystem::remove_all(adapter.folder, ignored);
}

}  // namespace warpsmith
