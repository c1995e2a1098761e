// The `warpsmith` command: see commands.h. This program has only `eval`, so that a first verdict
// does not wait for the services to compile. For any other subcommand, it becomes
// `warpsmith-commands`.
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string_view>

#include "tools/warpsmith/arguments.h"
#include "tools/warpsmith/evaluation/eval_flags.h"
#include "tools/warpsmith/process/programs.h"

int main(int argc, char** argv) {
  using namespace warpsmith;
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (first == "eval" || first == "--version") return RunCommand(argc, argv, {AddEval});
  const auto program = OwnProgram("warpsmith-commands");
  if (program) ::execv(program->c_str(), argv);
  fmt::print(stderr,
             "warpsmith: only `eval` works without warpsmith-commands, which the build target "
             "`installed` makes: {}\n",
             program ? std::strerror(errno) : program.error().message);
  return ExitStatus(ErrorCode::kMissing);
}
