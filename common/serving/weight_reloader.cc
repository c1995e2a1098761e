#include "common/serving/weight_reloader.h"

#include "common/serving/core/reply_json.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

std::string TextAt(const std::string& body, const char* pointer) {
  const Json json = ParseJson(body);
  const Json::json_pointer at(pointer);
  return json.contains(at) && json.at(at).is_string() ? json.at(at).get<std::string>() : "";
}

}  // namespace

Result<std::vector<std::string>> ListedModels(const ServerCall& call) {
  ASSIGN_OR_RETURN(const std::string body, call("/v1/models", ""));
  const Json list = ParseServerJson(body);
  std::vector<std::string> names;
  if (const Json* cards = Member(list, "data", Json::value_t::array))
    for (const Json& card : *cards) names.push_back(TextIn(card, "id"));
  return names;
}

Result<std::string> WeightReloader::Served() {
  ASSIGN_OR_RETURN(const std::string info, call_(std::string(dialect_.weights), ""));
  return TextAt(info, "/weight_version");
}

void WeightReloader::ResumeIfLeftPaused(const std::string& served) {
  if (Pauses() && served != kLoading && running_ != served && call_("/resume", "{}"))
    running_ = served;
}

Status WeightReloader::Reload(const std::string& next, const std::string& served,
                              const std::function<void(bool died)>& on_failure) {
  running_.reset();
  if (Pauses()) {
    if (const auto paused = call_("/pause?mode=wait", "{}"); !paused) {
      (void)call_("/resume", "{}");  // It may have paused all the same.
      return tl::unexpected(paused.error());
    }
  }
  Status loaded = Load(next, next);
  if (!loaded) {
    const bool died = loaded.error().code != ErrorCode::kInvalidInput;
    if (on_failure) on_failure(died);
    if (died) return loaded;
  }
  if (!Pauses()) return loaded;  // SGLang restores its old weights by itself.
  // A failed load may have replaced some tensors. The old weights are read again from their
  // folder or, if that is gone, from where the server started.
  if (!loaded && (!served.starts_with('/') || !Load(served, served))) {
    ASSIGN_OR_RETURN(const std::string models, call_("/v1/models", ""));
    if (const Status back = Load(TextAt(models, "/data/0/root"), "start"); !back)
      return Fail(ErrorCode::kUnavailable,
                  loaded.error().message + "; restoring its old weights failed too: " +
                      back.error().message + "; it stays paused until a load succeeds");
  }
  RETURN_IF_ERROR(call_("/resume", "{}"));
  running_ = loaded ? next : served;
  return loaded;
}

Status WeightReloader::Load(const std::string& path, const std::string& name) {
  if (!Pauses()) {
    const Json body = {{"model_path", path}, {"weight_version", name}};
    RETURN_IF_ERROR(call_("/update_weights_from_disk", JsonLine(body)));
    return {};
  }
  const auto set_name = [&](const std::string& version) {
    const Json body = {{"new_version", version}};
    return call_("/update_weight_version", JsonLine(body));
  };
  const Json load = {{"method", "reload_weights"}, {"kwargs", {{"weights_path", path}}}};
  RETURN_IF_ERROR(set_name(kLoading));
  RETURN_IF_ERROR(call_("/collective_rpc", JsonLine(load)));
  RETURN_IF_ERROR(set_name(name));
  return {};
}

}  // namespace warpsmith
