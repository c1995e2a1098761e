#include "worker/recorder/runtime/json_lines.h"

#include "common/wire/from_json.h"
#include "common/wire/json.h"

namespace warpsmith::recorder {

std::optional<RecordRequest> ParseRequest(std::string_view text) {
  RecordRequest request;
  if (!FromJson(Json::parse(text, nullptr, false), request)) return std::nullopt;
  return request;
}

bool ParseInto(std::string_view text, TritonKernel& kernel) {
  return FromJson(Json::parse(text, nullptr, false), kernel).has_value();
}

bool ParseInto(std::string_view text, std::vector<Tuning>& tunings) {
  return FromJson(Json::parse(text, nullptr, false), tunings).has_value();
}

std::string StepJson(const RecordedStep& step) {
  const RecordedStep defaults;
  std::vector<const void*> default_members;
  RecordOf<RecordedStep>::ForEach(
      defaults, [&](const char*, const auto& member) { default_members.push_back(&member); });
  Json json = Json::object();
  size_t index = 0;
  RecordOf<RecordedStep>::ForEach(step, [&](const char* name, const auto& member) {
    if (member != *static_cast<decltype(&member)>(default_members[index++]))
      json[name] = ToJson(member);
  });
  return JsonLine(json);
}

std::string RecordingLine(const Recording& recording, const std::vector<std::string>& steps,
                          std::string_view results) {
  Json json = ToJson(recording);
  json.erase("steps");
  json.erase("results");
  std::string line = JsonLine(json);
  line.back() = ',';
  line += "\"steps\":[";
  for (const std::string& step : steps) line.append(&step == steps.data() ? "" : ",").append(step);
  return line.append("],\"results\":").append(results).append("}\n");
}

}  // namespace warpsmith::recorder
