#include "tools/warpsmith/tasks/optimize.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <vector>

#include "common/runtime/install.h"
#include "tools/warpsmith/process/programs.h"

namespace warpsmith {
namespace {

// Returns the parsed command line in a form that Python's argparse reads in the same way.
std::vector<std::string> OptimizerArguments(const CLI::App& command) {
  std::vector<std::string> words;
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_positional() || option->count() == 0) continue;
    const std::string name = "--" + option->get_lnames().front();
    if (option->get_expected_min() == 0) {
      if (option->as<bool>()) words.push_back(name);
      continue;
    }
    for (const std::string& value : option->results()) words.push_back((name + "=").append(value));
  }
  words.emplace_back("--");
  for (const CLI::Option* option : command.get_options())
    if (option->get_positional())
      words.insert(words.end(), option->results().begin(), option->results().end());
  return words;
}

// Python takes this process's place, so that it receives Ctrl-C and can clean up.
Result<int> ExecOptimizer(const char* script, std::vector<std::string> words) {
  ASSIGN_OR_RETURN(const std::string python, PythonWithTorch());
  words.insert(words.begin(), {python, ShareDirectory() / "python" / script});
  ::setenv("WARPSMITH_BIN", ProgramDirectory().c_str(), 1);
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  ::execvp(argv[0], argv.data());
  return Fail(ErrorCode::kMissing, python + " does not start: " + std::strerror(errno));
}

}  // namespace

void AddOptimize(CLI::App* app, std::function<Result<int>()>* action) {
  CLI::App* command =
      app->add_subcommand("optimize", "search for kernels that make a PyTorch module faster");
  command->footer(
      "Example:\n  warpsmith optimize problem.py --minutes 5\n  warpsmith optimize model.py:Block "
      "--init 1024 --input 'torch.randn(4096, 1024)'\n\nThe command executes the file's Python "
      "code. See docs/optimize.md.\n\nExit status: 0 a correct kernel was found, even a slower "
      "one, or a region was skipped;\n1 none was found, or a --kernel is wrong; 2 bad input; 3 "
      "missing dependency;\n4 the "
      "cluster or the "
      "model's server is down;\n5 "
      "out of disk or memory; 70 internal error; 130 interrupted.");
  command->add_option("file")
      ->description("a KernelBench problem, FILE:CLASS or FILE:FUNCTION")
      ->required();
  command->add_option("--device")
      ->description("device to optimize for (default: auto, a GPU if there is one)")
      ->check(CLI::IsMember({"auto", "cuda", "host"}));
  CLI::Option* evaluations =
      command->add_option("--evaluations")
          ->description("number of kernels to evaluate, at least one per region (default: 64)")
          ->type_name("N");
  command->add_option("--minutes")
      ->description("duration of the search")
      ->type_name("M")
      ->excludes(evaluations);
  command->add_option("--model")
      ->description("language model in WARPSMITH_MODELS that improves the best kernels")
      ->type_name("NAME");
  command->add_option("--agent")
      ->description(
          "coding agent in WARPSMITH_MODELS that improves the best kernels with the model")
      ->type_name("NAME");
  command->add_flag("--archive")
      ->description("start the model's episodes from its fastest and most different kernels");
  command->add_flag("--discover")
      ->description("train the model on each region while it edits its most promising kernels");
  command->add_flag("--no-seed-kernel")->description("hide the generator's kernel from the model");
  command->add_option("--form")
      ->description("form of candidate that prompts ask for (default: plan)")
      ->type_name("plan|launcher|model_new|triton|triton_model_new");
  command->add_option("-o,--out")
      ->description("directory for the results (default: optimized)")
      ->type_name("DIR");
  command->add_option("--store")
      ->description("kernel store to fill (default: that of torch.compile's back end)")
      ->type_name("DIR");
  command->add_option("--cluster")
      ->description("gateway of the cluster to search on (default: a private local cluster)")
      ->type_name("URL");
  const auto add_repeated = [&](const char* flag, const char* type, const char* meaning) {
    command->add_option(flag)->description(meaning)->type_name(type)->take_all();
  };
  add_repeated("--size", "NAME=N", "a size that the file or the expressions use; may be repeated");
  add_repeated("--init", "EXPRESSION", "an argument of the constructor; may be repeated");
  add_repeated("--input", "EXPRESSION", "an argument of forward; may be repeated");
  add_repeated("--also", "NAME=N,...", "the sizes of a further example call; may be repeated");
  add_repeated("--kernel", "PATH",
               "a workspace, record or source file to try instead of the search; may be repeated");
  command->add_flag("--train")->description("optimize the forward and the backward pass");
  command->add_flag("--eval")->description("put the module in eval mode");
  command->add_flag("--no-compile")
      ->description("run the rest eagerly, and compare with eager PyTorch");
  command->add_flag("--keep-slower")
      ->description("use every verified kernel, even if the call gets slower");
  command->add_flag("--json")->description("print JSON");
  command->callback([command, action] {
    *action = [words = OptimizerArguments(*command)] {
      return ExecOptimizer("optimize_command.py", words);
    };
  });
}

void AddKernelStore(CLI::App* app, std::function<Result<int>()>* action) {
  CLI::App* command =
      app->add_subcommand("kernel-store", "list, disable or remove the kernels of optimize");
  command->footer(
      "Example:\n  warpsmith kernel-store list\n  warpsmith kernel-store disable 3fa81c07\n\nSee "
      "docs/optimize.md#the-kernel-store.\n\nExit status: 0 success; 2 bad input; 3 missing "
      "dependency.");
  command->add_option("action")
      ->description("what to do with the kernels")
      ->required()
      ->check(CLI::IsMember({"list", "disable", "enable", "remove"}));
  command->add_option("name")
      ->description("a kernel's name, or a unique prefix of it")
      ->expected(1, -1)
      ->allow_extra_args()
      ->take_all();
  command->add_option("--store")
      ->description("kernel store (default: that of torch.compile's back end)")
      ->type_name("DIR");
  command->add_flag("--json")->description("print JSON");
  command->callback([command, action] {
    *action = [words = OptimizerArguments(*command)] {
      return ExecOptimizer("kernel_store_command.py", words);
    };
  });
}

}  // namespace warpsmith
