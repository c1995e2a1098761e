#include "policy/agent/workspace_flags.h"

#include <CLI/CLI.hpp>

namespace warpsmith {

void AddWorkspaceCommandFlags(CLI::App& app, WorkspaceCommand& command) {
  app.add_option("COMMAND", command.name, "what to do")
      ->check(CLI::IsMember(
          {"verify", "measure", "profile", "best", "restore", "baseline", "inductor", "generate"}))
      ->required();
  app.add_option("DIR", command.folder, "the workspace")->capture_default_str();
  app.add_option("FILE", command.words,
                 "kernels in that folder (default: the workspace's); for restore, an attempt's "
                 "number or `best`");
  app.add_option("--sweep", command.sweeps,
                 "NAME=A,B,C: evaluate the kernel with each value of this constant")
      ->allow_extra_args(false);
  app.add_option("--case", command.only_case, "run only the case with this number in AGENTS.md")
      ->check(CLI::Range(1, 65535));
  app.add_option(
         "--show", command.look,
         "I,J: if the output is wrong, show its values and the expected ones from this index on")
      ->delimiter(',')
      ->allow_extra_args(false);
  app.add_option("--from", command.from, "folder of relative FILEs (default: DIR)");
}

}  // namespace warpsmith
