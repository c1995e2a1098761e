#include "common/client/token_source.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "common/runtime/files.h"
#include "common/runtime/run_to_end.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxTokenBytes = 64 << 10;
constexpr Duration kTokenCommandTimeout = std::chrono::seconds(60);

// The command keeps this process's error output, where it may explain a failure.
Result<std::string> RunTokenCommand(const std::string& command) {
  ASSIGN_OR_RETURN(
      const EndedChild child,
      RunToEnd({.argv = {"/bin/sh", "-c", command}},
               {.capture = {1}, .limit = kTokenCommandTimeout, .max_bytes = kMaxTokenBytes}));
  if (child.status != 0)
    return Fail(ErrorCode::kInvalidInput,
                "the command failed with status " + std::to_string(child.status));
  return child.captured.at(1);
}

Result<std::string> CheckedToken(const std::string& variable, Result<std::string> token) {
  if (!token) return Fail(ErrorCode::kInvalidInput, variable + ": " + token.error().message);
  token->erase(token->find_last_not_of(" \t\r\n") + 1);
  if (std::ranges::all_of(*token, [](char c) { return c > ' ' && c <= '~'; })) return token;
  return Fail(ErrorCode::kInvalidInput,
              variable + " must give only the secret, the last word of a token's line");
}

std::string VariableOrEmpty(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

}  // namespace

Result<std::string> ReadGatewayToken() {
  if (const std::string token = VariableOrEmpty("WARPSMITH_TOKEN"); !token.empty())
    return CheckedToken("WARPSMITH_TOKEN", token);
  if (const std::string file = VariableOrEmpty("WARPSMITH_TOKEN_FILE"); !file.empty())
    return CheckedToken("WARPSMITH_TOKEN_FILE", ReadFile(file, kMaxTokenBytes));
  if (const std::string command = VariableOrEmpty("WARPSMITH_TOKEN_COMMAND"); !command.empty())
    return CheckedToken("WARPSMITH_TOKEN_COMMAND", RunTokenCommand(command));
  return std::string();
}

}  // namespace warpsmith
