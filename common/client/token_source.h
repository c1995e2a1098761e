// Finds the token that the `warpsmith` command sends to a gateway.
#pragma once

#include <string>

#include "common/base/result.h"

namespace warpsmith {

// Returns the first of these, or an empty string: WARPSMITH_TOKEN, the contents of the file
// WARPSMITH_TOKEN_FILE, and the output of the shell command WARPSMITH_TOKEN_COMMAND. Each call
// reads the file or runs the command again. No error quotes the token.
[[nodiscard]] Result<std::string> ReadGatewayToken();

}  // namespace warpsmith
