// The log of the changes that clients make. Pure.
#pragma once

#include <optional>
#include <string>

#include "coordinator/core/event.h"

namespace warpsmith {

// Returns the name of the token or key that sent the request, or an empty string without either.
[[nodiscard]] std::string AuthorOf(const ClientAsked& asked);

// Returns the line `audit` for a request that changes something, whether it succeeded or not. It
// reads the request before its handler moves from it, and AddAuditResult completes the line.
[[nodiscard]] std::optional<LogLine> BeginAuditLine(const ClientAsked& asked);
void AddAuditResult(const std::optional<ClientReply>& reply, LogLine& line);

}  // namespace warpsmith
