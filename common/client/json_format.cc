#include "common/client/json_format.h"

#include <atomic>
#include <cstdlib>
#include <string>

namespace warpsmith {
namespace {

constexpr const char* kJsonFormatVariable = "WARPSMITH_JSON";

std::atomic<JsonFormat> selected_json_format = JsonFormat::k2;

}  // namespace

Result<int> RunWithJsonFormat(const std::function<Result<int>()>& command) {
  const char* variable = std::getenv(kJsonFormatVariable);
  const std::string value = variable == nullptr ? "" : variable;
  if (!value.empty() && value != "1" && value != "2")
    return Fail(ErrorCode::kInvalidInput,
                std::string(kJsonFormatVariable) + " must be 1 or 2, not '" + value +
                    "'. Set it to 1 for the JSON format of release 0.1, or unset it for the "
                    "current format.");
  ::unsetenv(kJsonFormatVariable);
  selected_json_format = value == "1" ? JsonFormat::k1 : JsonFormat::k2;
  Result<int> result = command();
  selected_json_format = JsonFormat::k2;
  return result;
}

JsonFormat SelectedJsonFormat() { return selected_json_format; }

}  // namespace warpsmith
