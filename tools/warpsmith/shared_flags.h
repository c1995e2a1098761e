// The flags and validators that several subcommands share.
#pragma once

#include <string>
#include <vector>

#include "common/model/tasks/protocol.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

// These are the exit statuses of a command that asks a coordinator.
inline constexpr const char* kAsking =
    "0 success; 2 bad input, or no such run; 4 coordinator unavailable;\n5 disk full, here or on "
    "the coordinator; 6 corrupt data; 70 internal error.";

// Accepts a decimal number for `what`. CLI11 itself reads "-1" as 2^64 - 1, and "010" as 8.
[[nodiscard]] CLI::Validator WholeNumber(const std::string& what);
[[nodiscard]] CLI::Validator RunNumber();

// Converts a duration such as "90", "10m" or "2h" to seconds.
[[nodiscard]] CLI::Validator Seconds();

// Adds the flags for the tenant, priority and devices of work on a cluster, and returns them.
std::vector<CLI::Option*> AddClaim(CLI::App* app, ClaimOptions* claim);

// Adds --protocol and --dtype.
void AddProtocol(CLI::App* app, ProtocolOptions* rules);
[[nodiscard]] ProblemSettings SettingsOf(const ProtocolOptions& rules, bool exact_sizes);
// Returns kInvalidInput if the flags ask for other rules than a task of a suite was imported with.
[[nodiscard]] Status CheckFixedRules(const ProtocolOptions& rules, const Task& task);

// Adds --ops. An empty `use` stands for the task's own.
void AddOps(CLI::App* app, std::string* use);

// Adds --host-code. An empty `mode` stands for the task's own.
void AddHostCode(CLI::App* app, std::string* mode);

}  // namespace warpsmith
