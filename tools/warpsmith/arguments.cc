#include "tools/warpsmith/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <cstring>
#include <map>
#include <sstream>
#include <string>
#include <variant>
#include <vector>

#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "tools/warpsmith/help.h"

namespace warpsmith {
namespace {

std::string Overview(const CLI::App& app) {
  std::map<std::string, std::string> summaries;
  for (const CLI::App* command : app.get_subcommands({}))
    summaries[command->get_name()] = command->get_description();
  return HelpOverview(app.get_description(), summaries);
}

// What to do, or the exit status where the command line was answered already (help, a mistake).
std::variant<Invocation, int> ParseArguments(int argc, const char* const* argv,
                                             std::initializer_list<AddCommands> commands) {
  Invocation action;
  CLI::App app(
      "Evaluates CUDA kernels, and trains models to write them with reinforcement learning.",
      "warpsmith");
  app.set_version_flag("--version", "warpsmith " WARPSMITH_VERSION);
  app.require_subcommand(0, 1);
  app.allow_extras();  // and refused below, in the order of the command line
  for (const AddCommands declare : commands) declare(&app, &action);
  const std::vector<const char*> words = WithHelpAsFlag(argc, argv);
  if (words.size() > 1 && words[1][0] != '-' && !IsCommand(words[1])) {
    fmt::print(stderr, "{}", UnknownCommand(words[1]));
    return ExitStatus(ErrorCode::kInvalidInput);
  }
  try {
    app.parse(static_cast<int>(words.size()), words.data());
  } catch (const CLI::ParseError& e) {
    std::ostringstream answer, complaint;
    const bool answered = app.exit(e, answer, complaint) == 0;  // help, or what is wrong
    const bool overview = e.get_name() == "CallForHelp" && app.get_subcommands().empty();
    fmt::print("{}",
               overview ? Overview(app) : answer.str());  // main sees whether somebody took it
    fmt::print(stderr, "{}", complaint.str());
    return answered ? 0 : ExitStatus(ErrorCode::kInvalidInput);
  }
  if (const auto extra = app.remaining(true); !extra.empty())
    fmt::print(stderr, "Not understood: {}\nRun with --help for more information.\n",
               fmt::join(extra, " "));
  else if (action)
    return action;
  else
    fmt::print(stderr, "{}\nName a subcommand.\n", Overview(app));
  return ExitStatus(ErrorCode::kInvalidInput);
}

}  // namespace

int RunCommand(int argc, const char* const* argv, std::initializer_list<AddCommands> commands) {
  // What a command has to say it prints itself; the servers that `up` starts log into files.
  if (argc < 2 || std::strcmp(argv[1], "up") != 0) ::setenv("WARPSMITH_LOG", "warn", 0);
  InitLog("warpsmith");
  const auto parsed = ParseArguments(argc, argv, commands);
  const int* answered = std::get_if<int>(&parsed);
  Result<int> result = answered ? *answered : std::get<0>(parsed)();
  if (const Status written = WriteStdout(""); result && !written)
    result = tl::unexpected(written.error());
  if (result) return *result;
  fmt::print(stderr, "warpsmith: {}\n", result.error().message);
  return ExitStatus(result.error().code);
}

}  // namespace warpsmith
