#include "common/runtime/integer_variable.h"

#include <cstdlib>
#include <string>
#include <string_view>

#include "common/base/parse.h"

namespace warpsmith {

Result<int32_t> IntegerVariable(const char* name, int32_t least, int32_t most,
                                const char* expected) {
  const char* variable = std::getenv(name);
  const std::string_view text = variable == nullptr ? "" : variable;
  if (text.empty()) return 0;
  const auto value = ParseWhole<int32_t>(text);
  if (!value || *value < least || *value > most)
    return Fail(ErrorCode::kInvalidInput,
                std::string(name) + " must be " + expected + ", not `" + variable + "`");
  return *value;
}

}  // namespace warpsmith
