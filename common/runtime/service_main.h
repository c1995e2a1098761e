// The start and the end that all services share.
#pragma once

#include <iostream>

#include "common/runtime/config.h"
#include "common/runtime/log.h"

namespace warpsmith {

// Loads the configuration, calls `run` with it, and returns the exit status. It logs the error of a
// Status that `run` returns.
template <typename Config, typename Run>
int ServiceMain(std::string_view name, int argc, const char* const* argv,
                Result<ConfigAction> (*load)(int, const char* const*, Config*), const Run& run) {
  InitLog(name);
  Config config;
  const Result<ConfigAction> action = load(argc, argv, &config);
  if (!action) std::cerr << action.error().message << "\n";
  if (action != ConfigAction::kRun) return action ? 0 : ExitStatus(action.error().code);
  const Status status = run(config);
  if (!status) LogError("failed", {{"why", status.error().message}});
  return status ? 0 : ExitStatus(status.error().code);
}

}  // namespace warpsmith
