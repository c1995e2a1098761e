#include "evaluator/recorder/core/recording_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/wire/from_json.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxRecordingDepth = 10;
constexpr size_t kMaxRecordingValues = 6'000'000;
constexpr size_t kMaxRecordingObjects = 600'000;
constexpr size_t kMaxObjectMembers = 32;

// Checks the syntax and the limits before any tree is built.
class JsonLimits : public Json::json_sax_t {
 public:
  const std::string& problem() const { return problem_; }

  bool null() override { return CountValue(); }
  bool boolean(bool /*value*/) override { return CountValue(); }
  bool number_integer(number_integer_t /*value*/) override { return CountValue(); }
  bool number_unsigned(number_unsigned_t /*value*/) override { return CountValue(); }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override {
    return CountValue();
  }
  bool string(string_t& /*value*/) override { return CountValue(); }
  bool binary(binary_t& /*value*/) override { return CountValue(); }
  bool start_array(size_t /*size*/) override { return Open(); }
  bool end_array() override { return Close(); }
  bool end_object() override { return Close(); }

  bool start_object(size_t /*size*/) override {
    return ++objects_ <= kMaxRecordingObjects ? Open() : Stop("it has too many objects");
  }
  bool key(string_t& name) override {
    std::vector<std::string>& names = members_.back();
    if (names.size() == kMaxObjectMembers) return Stop("an object has too many members");
    if (std::ranges::find(names, name) != names.end()) return Stop("a member is repeated");
    names.push_back(name);
    return true;
  }
  bool parse_error(size_t position, const std::string& /*token*/,
                   const Json::exception& /*error*/) override {
    return Stop(fmt::format("it is invalid JSON at byte {}", position));
  }

 private:
  bool Stop(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  bool CountValue() { return ++values_ <= kMaxRecordingValues || Stop("it has too many values"); }
  bool Open() {
    members_.emplace_back();
    return members_.size() <= kMaxRecordingDepth ? CountValue() : Stop("it is nested too deeply");
  }
  bool Close() {
    members_.pop_back();
    return true;
  }

  std::vector<std::vector<std::string>> members_;  // There is one list per open object or array.
  size_t values_ = 0;
  size_t objects_ = 0;
  std::string problem_;
};

// FromJson skips unknown members. These overloads find them in `json`, which was read into `value`.
template <typename T>
Status CheckMembers(const Json& json, const std::vector<T>& values);

template <typename T>
Status CheckMembers(const Json& json, const T& value) {
  Status checked;
  if constexpr (requires { RecordOf<T>::kName; }) {
    size_t known = 0;
    RecordOf<T>::ForEach(value, [&](const char* name, const auto& member) {
      const auto found = json.find(name);
      if (found == json.end()) return;
      ++known;
      if (checked) checked = CheckMembers(*found, member);
    });
    if (known != json.size())
      return Misread(fmt::format("a {} has an unknown member", RecordOf<T>::kName));
  }
  return checked;
}

template <typename T>
Status CheckMembers(const Json& json, const std::vector<T>& values) {
  for (size_t i = 0; i < values.size(); ++i) RETURN_IF_ERROR(CheckMembers(json[i], values[i]));
  return {};
}

}  // namespace

std::string RequestLine(const RecordRequest& request) { return JsonLine(ToJson(request)) + '\n'; }

Result<Recording> ParseRecording(std::string_view line) {
  if (line.size() > kMaxRecordingBytes) return Fail(ErrorCode::kInvalidInput, "it is too long");
  // The JSON parser would treat a NUL byte as the end of its input.
  if (line.find('\0') != std::string_view::npos)
    return Fail(ErrorCode::kInvalidInput, "it contains a NUL byte");
  JsonLimits limits;
  if (!Json::sax_parse(line, &limits)) return Fail(ErrorCode::kInvalidInput, limits.problem());
  const Json json = ParseJson(line);
  Recording recording;
  RETURN_IF_ERROR(FromJson(json, recording));
  RETURN_IF_ERROR(CheckMembers(json, recording));
  return recording;
}

}  // namespace warpsmith
