#include "tools/warpsmith/evaluation/eval_flags.h"

#include "common/model/devices/device_kind.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/shared_flags.h"

namespace warpsmith {

void AddEval(CLI::App* app, Invocation* action) {
  auto eval = Add<EvalOptions>(
      app, action, "eval", "check and benchmark candidate kernels for a task",
      "warpsmith eval suites/starter.yaml softmax_rows suites/starter/softmax_rows.cu --device "
      "host\n  warpsmith eval mine.yaml scale old.cu new.cu       (which is faster?)\n  warpsmith "
      "eval mine.yaml scale mine.cu --watch     (re-evaluate on every save)\n  warpsmith eval "
      "mine.yaml scale mine.cu --case 'rows=4096 cols=1000'\n  warpsmith eval problem.py "
      "solution.py     "
      "(KernelBench; executes problem.py)\n  warpsmith eval workdir                    (model.py, "
      "model_new.py and kernels/)",
      "0 correct; 1 the candidate failed; 2 bad input; 3 missing GPU, driver or compiler;\n4 "
      "device or server unavailable, or too noisy; 5 out of disk or memory; 6 corrupt data;\n70 "
      "internal error. With several candidates, the highest status applies.",
      RunEval);
  auto& o = *eval.options;
  eval.app
      ->add_option(
          "suite", o.suite,
          "suite file, KernelBench problem (.py), folder with a model.py, GPU MODE problem "
          "(folder with a task.yml), or definition (.json) of flashinfer-bench or SOL-ExecBench")
      ->required();
  eval.app->add_option("task", o.task, "id of a task in the suite; omit it after a problem");
  eval.app->add_option("file", o.files,
                       "candidates: CUDA with a launch plan or a launcher, a ModelNew, a folder of "
                       "sources, a solution (.json), or - for standard input. Each later one is "
                       "compared with the first");
  eval.app->add_flag("--join", o.join, "treat all files as the sources of one candidate");
  eval.app->add_flag("--exact-sizes", o.exact_sizes,
                     "use a problem's own sizes on the host device too, as a GPU always does");
  eval.app->add_option(
      "--tolerance", o.tolerance,
      "one number as rtol and atol; 1e-2 is the rule of KernelBench v0 (default: the task's)");
  AddProtocol(eval.app, &o.rules);
  AddOps(eval.app, &o.ops);
  AddHostCode(eval.app, &o.host_code);
  eval.app->add_option("--device", o.device, "device to run on")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
  eval.app
      ->add_option("--depth", o.depth,
                   "how thoroughly to evaluate: verify only, or time with rising precision")
      ->check(CLI::IsMember({"verify", "screen", "measure", "confirm"}))
      ->capture_default_str();
  eval.app->add_flag("--json", o.json,
                     "print each record as one line of JSON, in the order of the files");
  eval.app->add_option("--case", o.only_case,
                       "evaluate only this case, which need not be in the suite: 'rows=3 cols=17'. "
                       "It may start with train, holdout or edge (not timed) and end with scalars");
  eval.app->add_option("--seed", o.seed, "seed of the input data and all other random choices")
      ->transform(WholeNumber("a seed"));
  auto* watch =
      eval.app->add_flag("--watch", o.watch, "re-evaluate whenever a file is saved, until Ctrl-C");
  auto* coordinator =
      eval.app
          ->add_option("--coordinator", o.coordinator,
                       "evaluate on this coordinator's workers instead of this machine")
          ->excludes(watch);
  eval.app
      ->add_option("--deadline", o.deadline_s,
                   "cancel candidates that are not evaluated within this time: 90s, 10m, 2h")
      ->transform(Seconds())
      ->needs(coordinator);
  eval.app
      ->add_option("--baselines", o.baselines,
                   "folder of compiled baselines from tools/baselines, which confirmations also "
                   "time (default: WARPSMITH_BASELINES)")
      ->excludes(coordinator);
  eval.app
      ->add_option("--against", o.against,
                   "also time these baselines, and build them if needed: compile,max-autotune "
                   "(default: the protocol's; eager: none)")
      ->delimiter(',')
      ->allow_extra_args(false);
  for (CLI::Option* option : AddClaim(eval.app, &o.claim)) option->needs(coordinator);
  eval.app
      ->add_option("--compile-for", o.compile_for,
                   "only compile, for a GPU architecture such as sm_90a or for the device of an "
                   "evaluation's .json record; needs no GPU")
      ->excludes("--device", "--depth", "--watch", "--coordinator");
  eval.app->add_flag("--explain", o.explain, "explain each check and the verdict");
  eval.app->add_flag(
      "--profile", o.profile,
      "also show each step's time, work and bottleneck (docs/evaluation.md#profiles)");
}

}  // namespace warpsmith
