#include "tools/warpsmith/tasks/task_flags.h"

#include "common/model/devices/device_kind.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/tasks/synthesize.h"

namespace warpsmith {

void AddLint(CLI::App* app, Invocation* action) {
  auto lint = Add<LintOptions>(app, action, "lint",
                               "check suite files and report each problem with its location",
                               "warpsmith lint suites/starter.yaml",
                               "0 every suite is valid; 2 a suite is invalid; 3 missing "
                               "dependency;\n5 out of disk or memory; 70 internal error.",
                               RunLint);
  lint.app
      ->add_option("suite", lint.options->suites, "suite files, or shipped suites such as starter")
      ->required();
  lint.app->add_flag("--static", lint.options->only_static,
                     "only parse the files; skip the reference runs that check for reward hacking");

  lint.app->add_option("--policy", lint.options->policy,
                       "also list the tasks that this kind of policy does not support");
  lint.app->add_option("--device", lint.options->device, "device whose cases to run (auto: both)")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
}

void AddSynthesize(CLI::App* app, Invocation* action) {
  auto [command, o] = Add<SynthesizeOptions>(
      app, action, "synthesize", "generate training and test tasks from random operator graphs",
      "warpsmith synthesize --seed 1 --count 6000 --out synthetic\n\nSee "
      "docs/tasks.md#synthesizing.",
      "0 success; 2 bad input; 3 missing dependency; 5 out of disk or memory;\n70 internal error.",
      RunSynthesize);
  command->add_option("--seed", o->seed, "seed (default: 1)")->transform(WholeNumber("a seed"));
  command->add_option("--count", o->count, "number of tasks")->transform(WholeNumber("a count"));
  auto* out = command->add_option("-o,--out", o->output, "new or empty folder for the suites");
  command
      ->add_option("--families", o->families,
                   "use only operators of these families, as in elementwise,reduction")
      ->delimiter(',');
  command->add_option("--exclude", o->excluded,
                      "more suites, problems or data sets to decontaminate against");
  command->add_option("--graphs", o->graphs, "only list the graphs of these suites")->excludes(out);
  command->add_option("--device", o->device, "device to lint the suites for (default: auto, both)")
      ->check(CLI::IsMember(Texts(RealDeviceWords())));
  command->add_flag("--json", o->json, "print JSON");
}

}  // namespace warpsmith
