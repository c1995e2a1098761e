// Adds a subcommand to the parser of `warpsmith`.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

using Invocation = std::function<Result<int>()>;

// A subcommand whose options live as long as the parser does.
template <typename Options>
struct Subcommand {
  CLI::App* app;
  std::shared_ptr<Options> options = std::make_shared<Options>();
};

template <typename Options>
Subcommand<Options> Add(CLI::App* app, Invocation* action, const char* name, const char* summary,
                        const char* example, const char* exit_status,
                        Result<int> (*run)(const Options&)) {
  Subcommand<Options> command{app->add_subcommand(name, summary)};
  command.app->footer(std::string("Example:\n  ") + example + "\n\nExit status: " + exit_status);
  command.app->callback([action, run, options = command.options] {
    *action = [run, options] { return run(*options); };
  });
  return command;
}

inline void AddCoordinator(CLI::App* app, std::string* address) {
  app->add_option(
      "--coordinator", *address,
      "address of the coordinator, or URL of a gateway (default: WARPSMITH_COORDINATOR, "
      "WARPSMITH_URL, or runs/current/address)");
}

inline std::vector<std::string> Texts(const std::vector<std::string_view>& words) {
  return {words.begin(), words.end()};
}

}  // namespace warpsmith
