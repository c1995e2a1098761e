#include "common/runtime/integer_variable.h"

#include <charconv>
#include <cstdlib>
#include <string>
#include <string_view>

namespace warpsmith {

Result<int32_t> IntegerVariable(const char* name, int32_t least, int32_t most,
                                const char* expected) {
  const char* variable = std::getenv(name);
  const std::string_view text = variable == nullptr ? "" : variable;
  if (text.empty()) return 0;
  int32_t value = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  if (error != std::errc() || end != text.end() || value < least || value > most)
    return Fail(ErrorCode::kInvalidInput,
                std::string(name) + " must be " + expected + ", not `" + variable + "`");
  return value;
}

}  // namespace warpsmith
