#include "tools/warpsmith/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/parse.h"
#include "common/model/device_kind.h"
#include "tools/warpsmith/cluster/server_check.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/evaluation/kernel_export.h"
#include "tools/warpsmith/help.h"
#include "tools/warpsmith/score/command.h"
#include "tools/warpsmith/subcommand.h"
#include "tools/warpsmith/tasks/generate.h"
#include "tools/warpsmith/tasks/import.h"
#include "tools/warpsmith/tasks/optimize.h"
#include "tools/warpsmith/tasks/synthesize.h"
#include "tools/warpsmith/training/distill.h"
#include "tools/warpsmith/workspace/workspace.h"

namespace warpsmith {
namespace {

// Those of a command that asks a coordinator.
constexpr const char* kAsking =
    "0 success; 2 bad input, or no such run; 4 coordinator unavailable;\n5 disk full, here or on "
    "the coordinator; 6 corrupt data; 70 internal error.";

// The number of `what` in decimal; CLI11 itself reads "-1" as 2^64 - 1, and "010" as 8.
CLI::Validator WholeNumber(const std::string& what) {
  return {[what](std::string& text) -> std::string {
            const auto number = ParseWhole<uint64_t>(text);
            if (!number) return "'" + text + "' is not a valid number for " + what;
            text = std::to_string(*number);
            return "";
          },
          ""};
}

// "90", "10m": seconds, unless it says minutes or hours.
CLI::Validator Seconds() {
  return {[](std::string& text) -> std::string {
            std::string number = text;
            uint64_t unit = 1;
            if (!number.empty() &&
                std::string_view("smh").find(number.back()) != std::string_view::npos) {
              unit = number.back() == 'h' ? 3600 : number.back() == 'm' ? 60 : 1;
              number.pop_back();
            }
            const auto count = ParseWhole<uint32_t>(number);
            if (!count || *count == 0)
              return "'" + text + "' is not a duration: write 90s, 10m or 2h";
            text = std::to_string(*count * unit);
            return "";
          },
          ""};
}

constexpr const char* kWorker = "worker name from `warpsmith status`, or a unique prefix";
constexpr const char* kWorkerOrDevice =
    "worker name from `warpsmith status`, or a unique prefix; append :0 for its first device only";

CLI::Validator RunNumber() { return WholeNumber("a run"); }

// Whose work it is on the coordinator's cluster.
std::vector<CLI::Option*> AddClaim(CLI::App* app, ClaimOptions* claim) {
  return {app->add_option("--priority", claim->priority, "priority class on the cluster")
              ->check(CLI::IsMember({"low", "normal", "high"}))
              ->capture_default_str(),
          app->add_option("--tenant", claim->tenant, "tenant that the work is charged to"),
          app->add_option("--weight", claim->weight, "fair-share weight within the tenant")
              ->capture_default_str(),
          app->add_option("--needs-model", claim->needs.model,
                          "require these words in the device name, such as H200"),
          app->add_option("--needs-architecture", claim->needs.architecture,
                          "require this architecture, such as sm_90"),
          app->add_option("--needs-memory-gb", claim->needs.memory_gb,
                          "require at least this much device memory"),
          app->add_option("--needs-devices", claim->needs.devices,
                          "require a worker with at least this many devices"),
          app->add_flag("--needs-locked-clocks", claim->needs.locked_clocks,
                        "require GPU clocks that clockd locks")};
}

void AddJudging(CLI::App* app, Invocation* action) {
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

  AddImport(app, action);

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
      ->add_option("suite", o.suite,
                   "suite file, KernelBench problem (.py), folder with a model.py, or definition "
                   "(.json) of flashinfer-bench or SOL-ExecBench")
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
  eval.app->add_option("--ops", o.ops, "whether PyTorch may compute steps (default: the task's)")
      ->check(CLI::IsMember({"allowed", "none"}));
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
                   "also time these baselines, and build them if needed: compile,max-autotune")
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
      "also collect GPU performance counters for a correct candidate (docs/kernels.md)");

  auto doctor = Add<DoctorOptions>(
      app, action, "doctor", "check this machine's dependencies and devices, or model servers",
      "warpsmith doctor", "0 ready; 2 bad input; 3 missing dependency.", RunDoctor);
  AddCoordinator(doctor.app, &doctor.options->coordinator);
  AddServerCheckFlags(*doctor.app, *doctor.options);
}

void AddRecord(CLI::App* app, RecordName* name, bool required = true) {
  app->add_option("record", name->record, "number of a run, or a file that `eval --json` wrote")
      ->required(required);
  app->add_option("evaluation", name->evaluation, "number of the evaluation in the run")
      ->transform(WholeNumber("an evaluation"));
  AddCoordinator(app, &name->coordinator);
}

void AddRecords(CLI::App* app, Invocation* action) {
  auto explain = Add<ExplainOptions>(
      app, action, "explain", "explain an evaluation's verdict, or why a run or a job waits",
      "warpsmith explain 1            (the run and its evaluations)\n  warpsmith explain 1 27      "
      "   (its 27th evaluation)\n  warpsmith explain --job 4711\n  warpsmith explain record.json",
      kAsking, RunExplain);
  AddRecord(explain.app, &explain.options->name, false);
  explain.app->add_option("--job", explain.options->job, "number of a job, as shown in logs")
      ->transform(WholeNumber("a job"));
  explain.app->add_flag("--json", explain.options->json, "print the record as one line of JSON");

  auto replay = Add<ReplayOptions>(
      app, action, "replay", "repeat a recorded evaluation and compare the results",
      "warpsmith replay 1 27\n  warpsmith replay record.json",
      "0 same verdict; 1 different verdict; 2 bad input, or no such evaluation;\n3 missing GPU, "
      "driver or compiler; 4 device or server unavailable, or too noisy;\n5 out of disk or memory; "
      "6 corrupt data; 70 internal error.",
      RunReplay);
  auto& o = *replay.options;
  AddRecord(replay.app, &o.name);
  replay.app->add_flag("--workers", o.by_workers,
                       "evaluate on the coordinator's workers instead of this machine");
  replay.app->add_flag("--fresh", o.fresh, "use a new seed instead of the recorded one");
  replay.app->add_flag("--json", o.json, "print the new record as one line of JSON");
}

void AddBackups(CLI::App* app, Invocation* action) {
  constexpr const char* kStatuses =
      "0 success; 2 bad input, or no such file; 5 disk full, or a coordinator is running\nthere; 6 "
      "the store or the backup is corrupt.";
  auto backup = Add<BackupOptions>(
      app, action, "backup", "back up a running coordinator's store and verify the backup",
      "warpsmith backup monday.sqlite\n  warpsmith backup      (only checks the store)", kStatuses,
      RunBackup);
  backup.app->add_option("file", backup.options->file, "backup file");
  auto restore = Add<BackupOptions>(
      app, action, "restore", "replace a stopped coordinator's store with a backup",
      "warpsmith restore monday.sqlite --directory runs/mine/coordinator", kStatuses, RunRestore);
  restore.app->add_option("file", restore.options->file, "backup file")->required();
  for (const auto& command : {backup, restore})
    command.app->add_option("--directory", command.options->directory, "the coordinator's folder")
        ->capture_default_str();
}

void AddKeys(CLI::App* app, Invocation* action) {
  auto keys = Add<KeysOptions>(
      app, action, "keys", "manage the keys that authenticate a cluster's peers",
      "warpsmith keys create cluster-keys\n  warpsmith keys add cluster-keys gpu-7 --role worker\n "
      " warpsmith keys rotate cluster-keys gpu-7      (the old key stays valid until removed)\n  "
      "warpsmith keys remove cluster-keys gpu-7 --old",
      "0 success; 2 bad input, or no such name; 5 disk full; 6 corrupt key file.", RunKeys);
  auto& o = *keys.options;
  keys.app->add_option("action", o.action, "create, list, add, rotate or remove")
      ->check(CLI::IsMember({"create", "list", "add", "rotate", "remove"}))
      ->required();
  keys.app->add_option("directory", o.directory, "folder of the keys")->required();
  keys.app->add_option("name", o.name, "name of the key");
  keys.app->add_option("--role", o.role, "role of the new key")
      ->check(CLI::IsMember({"coordinator", "learner", "worker", "client", "operator"}))
      ->capture_default_str();
  keys.app->add_flag("--old", o.old, "remove only the keys that rotation replaced");
}

void AddProfile(CLI::App* app, Invocation* action) {
  auto profile = Add<ProfileOptions>(
      app, action, "profile", "re-evaluate a kernel with GPU performance counters",
      "warpsmith profile kernels/starter-softmax_rows.cu\n  warpsmith profile record.json\n"
      "  warpsmith profile 1 27",
      "0 correct; 1 the candidate failed; 2 bad input, or no such evaluation;\n3 missing GPU, "
      "driver or compiler; 4 device or server unavailable, or too noisy;\n5 out of disk or memory; "
      "6 corrupt data; 70 internal error.",
      RunProfile);
  auto& o = *profile.options;
  AddRecord(profile.app, &o.name);
  profile.app->add_option("--device", o.device, "device to run on")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
  profile.app->add_flag("--workers", o.by_workers,
                        "evaluate on the coordinator's workers instead of this machine");
  profile.app->add_flag("--json", o.json, "print the new record as one line of JSON");
}

void AddServing(CLI::App* app, Invocation* action) {
  auto up = Add<UpOptions>(
      app, action, "up", "start a local cluster and supervise it until Ctrl-C",
      "warpsmith up --directory runs/mine --device host\n\nThe processes read "
      "DIRECTORY/coordinator.toml, worker.toml and learner.toml if they exist.\n`warpsmith-worker "
      "--help` lists a worker's settings, and likewise for the others.",
      "0 stopped by Ctrl-C; 2 bad input; 3 missing dependency; 4 a server did not start\nin time; "
      "5 disk full, or port or directory in use; 6 the coordinator's store is missing or\ncorrupt; "
      "70 internal error.",
      RunUp);
  auto& o = *up.options;
  up.app
      ->add_option("--directory", o.directory,
                   "folder for state, logs and the address file; reuse it to resume")
      ->capture_default_str();
  up.app->add_option("--device", o.device, "device that the workers run candidates on")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  up.app->add_flag("--no-link", o.no_link, "do not point runs/current to this cluster");
  up.app->add_option("--listen", o.listen, "address of the coordinator")->capture_default_str();
  up.app->add_option("--keys", o.keys,
                     "key folder from `warpsmith keys`; required for remote connections");
  up.app
      ->add_option("--models", o.models,
                   "list of language models; one without a `url` gets the embedded server")
      ->envname("WARPSMITH_MODELS");
  up.app->add_option("--workers", o.workers, "worker processes")
      ->check(CLI::Range(0, 256))
      ->capture_default_str();
  up.app
      ->add_option("--capacity", o.capacity, "concurrent jobs per worker (0: the worker's default)")
      ->check(CLI::Range(0, 1024));

  auto mcp = Add<McpOptions>(
      app, action, "mcp", "serve tools to a coding assistant over MCP",
      "warpsmith mcp --http        (docs/api.md shows how to configure an editor)",
      "0 the client disconnected; 2 bad input; 3 Python package missing; 70 internal error.",
      RunMcp);
  mcp.app->add_flag("--http{7481}", mcp.options->http_port,
                    "serve HTTP on 127.0.0.1 at this port instead of using stdio");
}

void AddLanguageModels(CLI::App* app, Invocation* action) {
  auto model = Add<ExportModelOptions>(
      app, action, "export", "write a run's trained language model for transformers and PEFT",
      "warpsmith export 3 -o my-adapter",
      "0 written; 2 bad input, or no such checkpoint; 6 corrupt checkpoint; 70 internal.",
      RunExportModel);
  model.app->add_option("run", model.options->run, "number of a trained_llm run")
      ->required()
      ->transform(RunNumber());
  model.app->add_option("-o,--output", model.options->output, "new folder (default: run-N-model)");
  model.app->add_flag("--merge", model.options->merge,
                      "write the whole model with the adapter merged in, instead of the adapter");
  model.app->add_flag("--best", model.options->best,
                      "write the best validated checkpoint instead of the newest");
  model.app
      ->add_option("--learner-directory", model.options->learner_directory,
                   "folder of the learner's checkpoints")
      ->capture_default_str();
  model.app
      ->add_option("--coordinator", model.options->coordinator,
                   "download the model from this cluster, or through this gateway (default: "
                   "WARPSMITH_URL)")
      ->excludes("--learner-directory");
}

void AddOperating(CLI::App* app, Invocation* action) {
  auto pause = Add<PauseOptions>(app, action, "pause",
                                 "stop assigning a run's jobs; jobs in progress finish",
                                 "warpsmith pause 1", kAsking, RunPause);
  auto resume = Add<PauseOptions>(app, action, "resume", "resume a paused run",
                                  "warpsmith resume 1", kAsking, RunResume);
  for (const auto& command : {pause, resume}) {
    command.app->add_option("run", command.options->run, "number of the run")
        ->required()
        ->transform(RunNumber());
    AddCoordinator(command.app, &command.options->coordinator);
  }

  auto priority = Add<PriorityOptions>(app, action, "priority", "change a run's priority class",
                                       "warpsmith priority 1 high", kAsking, RunPriority);
  priority.app->add_option("run", priority.options->run, "number of the run")
      ->required()
      ->transform(RunNumber());
  priority.app
      ->add_option("class", priority.options->priority,
                   "priority class; higher classes are scheduled first")
      ->required()
      ->check(CLI::IsMember({"low", "normal", "high"}));
  AddCoordinator(priority.app, &priority.options->coordinator);

  auto quota = Add<QuotaOptions>(app, action, "quota", "show or set the tenants' quotas",
                                 "warpsmith quota\n  warpsmith quota vision --min 4 --cap 16\n"
                                 "  warpsmith quota vision --cap none --evaluations 100000",
                                 kAsking, RunQuota);
  auto& o = *quota.options;
  quota.app->add_option("tenant", o.tenant,
                        "tenant name from run files; `default` covers work without one");
  quota.app
      ->add_option("--min", o.minimum,
                   "guaranteed concurrent jobs; a tenant below this is served first")
      ->check(CLI::NonNegativeNumber);
  quota.app->add_option("--cap", o.cap, "limit of concurrent jobs, or `none`");
  quota.app->add_option("--weight", o.weight, "fair-share weight among tenants, 1 to 100")
      ->check(CLI::Range(1, 100));
  quota.app->add_option("--evaluations", o.evaluations,
                        "remaining evaluations that the tenant may start, or `none`");
  AddCoordinator(quota.app, &o.coordinator);
}

void AddRuns(CLI::App* app, Invocation* action) {
  auto run = Add<RunOptions>(
      app, action, "run", "submit a run and follow it; Ctrl-C detaches",
      "warpsmith run suites/runs/grammar.yaml\n  warpsmith run --follow 1",
      "0 complete, or detached; 1 failed or cancelled; 2 bad input, or no such run;\n4 coordinator "
      "unavailable; 5 its disk is full; 6 corrupt data; 70 internal error.",
      RunRun);
  auto* file =
      run.app->add_option("file", run.options->file, "run file, or a shipped one such as grammar");
  auto* follow = run.app->add_option("--follow", run.options->follow, "follow this run again")
                     ->transform(RunNumber());
  file->excludes(follow);
  run.app->add_flag("--detach", run.options->detach, "submit only");
  run.app->add_flag("--skip-unwritable", run.options->skip_unwritable,
                    "skip the tasks that the run's policy does not support");
  run.app
      ->add_option("--stages", run.options->stages,
                   "run only these stages of a recipe, such as value,ppo")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes(follow);
  run.app
      ->add_option("--start-run", run.options->start_run,
                   "start from the final weights of this run")
      ->transform(RunNumber())
      ->excludes(follow);
  run.app
      ->add_option("--idempotency-key", run.options->idempotency_key,
                   "if a run was submitted with this key, follow it instead of submitting")
      ->excludes(follow);
  AddCoordinator(run.app, &run.options->coordinator);

  auto cancel = Add<CancelOptions>(
      app, action, "cancel", "cancel a run, an evaluation job, or all work on a suite",
      "warpsmith cancel 1\n  warpsmith cancel --job 27", kAsking, RunCancel);
  auto* cancelled = cancel.app->add_option("run", cancel.options->run, "number of the run")
                        ->transform(RunNumber());
  cancel.app->add_option("--job", cancel.options->job, "number of a job from `warpsmith status`")
      ->transform(WholeNumber("a job"))
      ->excludes(cancelled);
  cancel.app
      ->add_option("--suite", cancel.options->suite,
                   "name of a suite: cancels all tenants' runs and evaluation jobs that use it")
      ->excludes(cancelled)
      ->excludes("--job");
  AddCoordinator(cancel.app, &cancel.options->coordinator);

  auto restart = Add<RestartOptions>(app, action, "restart",
                                     "retrain a run from the start after its checkpoints were lost",
                                     "warpsmith restart 1", kAsking, RunRestart);
  restart.app->add_option("run", restart.options->run, "number of the run")
      ->required()
      ->transform(RunNumber());
  AddCoordinator(restart.app, &restart.options->coordinator);

  auto remove =
      Add<DeleteOptions>(app, action, "delete",
                         "permanently delete finished runs; the leaderboard keeps their kernels",
                         "warpsmith delete 3", kAsking, RunDelete);
  remove.app->add_option("run", remove.options->runs, "numbers of runs")
      ->required()
      ->transform(RunNumber());
  AddCoordinator(remove.app, &remove.options->coordinator);

  AddOperating(app, action);

  auto status = Add<StatusOptions>(
      app, action, "status", "show the cluster's state, or one run or job",
      "warpsmith status\n  warpsmith status 1 --json\n  warpsmith status --job 27", kAsking,
      RunStatusCommand);
  auto* shown =
      status.app->add_option("run", status.options->run, "number of a run")->transform(RunNumber());
  status.app
      ->add_option("--job", status.options->job,
                   "number of a job to show, with its failed attempts")
      ->transform(WholeNumber("a job"))
      ->excludes(shown);
  status.app->add_flag("--json", status.options->json, "one line of JSON, for scripts");
  AddCoordinator(status.app, &status.options->coordinator);

  auto best = Add<BestOptions>(app, action, "best", "show or export the best kernels of a run",
                               "warpsmith best --export kernels", kAsking, RunBest);
  best.app->add_option("run", best.options->run, "number of the run (default: the newest)")
      ->transform(RunNumber());
  best.app->add_option("--export", best.options->export_directory,
                       "write the kernels and their records here");
  best.app->add_flag("--json", best.options->json, "print the table as one line of JSON");
  AddCoordinator(best.app, &best.options->coordinator);

  auto leaderboard = Add<LeaderboardOptions>(
      app, action, "leaderboard", "show the fastest confirmed kernels by task, device and toolkit",
      "warpsmith leaderboard\n  warpsmith leaderboard softmax_rows\n"
      "  warpsmith leaderboard --html leaderboard.html\n"
      "  warpsmith leaderboard softmax_rows --json | jq -r '.boards[0].kernels[0].candidate'",
      kAsking, RunLeaderboard);
  leaderboard.app->add_option("task", leaderboard.options->task,
                              "task whose kernels to list (default: the leader of every task)");
  leaderboard.app->add_option("--html", leaderboard.options->html,
                              "write an HTML page with kernels, measurements and record history");
  leaderboard.app->add_flag("--json", leaderboard.options->json, "one line of JSON, for scripts");
  AddCoordinator(leaderboard.app, &leaderboard.options->coordinator);

  auto report = Add<ReportOptions>(
      app, action, "report", "write an HTML report with charts of runs",
      "warpsmith report -o report.html",
      "0 success; 2 bad input, no such run, or unwritable output; 3 no Python with\nNumPy; 4 "
      "coordinator unavailable; 5 disk full; 70 internal error.",
      RunReport);
  report.app
      ->add_option("run", report.options->runs,
                   "numbers of runs (default: the newest training run and the newest random run)")
      ->transform(RunNumber());
  report.app->add_option("-o,--output", report.options->output, "HTML file to write")
      ->capture_default_str();
  AddCoordinator(report.app, &report.options->coordinator);
}

void AddBatch(CLI::App* app, Invocation* action) {
  auto batch = Add<BatchOptions>(
      app, action, "batch", "evaluate many candidates on a coordinator's workers",
      "warpsmith batch kernels.jsonl --suite suites/starter.yaml > results.jsonl\n  write_kernels "
      "| warpsmith batch - --suite suites/starter.yaml\n\nAn input line is {\"task\": "
      "\"softmax_rows\", \"candidate\": \"...\"}. An output line is a record with\nthe `index` of "
      "its candidate, from 0, and its `source`, or an `error`. Lines are written in\ncompletion "
      "order. A summary goes to standard error.",
      "0 every candidate has a verdict; 2 some input is bad; 4 a verdict is missing, "
      "or\ncoordinator unavailable; 5 disk full; 70 internal error. The highest status applies.",
      RunBatch);
  auto& o = *batch.options;
  batch.app
      ->add_option("input", o.inputs,
                   "files of JSON lines, - for the standard input, .cu or .py files called TASK "
                   "or TASK/ANYTHING, folders of these, or a run folder of KernelBench")
      ->required();
  batch.app->add_option("--suite", o.suites, "suite file with the tasks; may be repeated")
      ->required()
      ->allow_extra_args(false);
  batch.app->add_option("--device", o.device, "kind of device")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  batch.app->add_option("--depth", o.depth, "last stage to run, as in `eval`")
      ->check(CLI::IsMember({"verify", "screen", "measure", "confirm"}))
      ->capture_default_str();
  batch.app->add_option(
      "--name", o.name,
      "make the batch resumable: a call with the same name and inputs skips evaluated candidates, "
      "and Ctrl-C cancels nothing. Candidates are held until they fill an evaluation job");
  batch.app
      ->add_option(
          "--deadline", o.deadline_s,
          "cancel candidates that are not evaluated this long after submission: 90s, 10m, 2h")
      ->transform(Seconds());
  AddClaim(batch.app, &o.claim);
  AddCoordinator(batch.app, &o.coordinator);
}

void AddWorkers(CLI::App* app, Invocation* action) {
  auto retry = Add<RetryOptions>(
      app, action, "retry", "re-evaluate the candidates of a job that have no verdict",
      "warpsmith retry 27",
      "0 correct; 1 a candidate failed; 2 bad input, or no such job; 4 still no verdict,\nor "
      "coordinator unavailable. With several candidates, the highest status applies.",
      RunRetry);
  retry.app->add_option("job", retry.options->job, "number of the job")
      ->required()
      ->transform(WholeNumber("a job"));
  AddCoordinator(retry.app, &retry.options->coordinator);

  auto drain =
      Add<DrainOptions>(app, action, "drain", "stop a worker after it finishes or returns its jobs",
                        "warpsmith drain gpu-7/worker-0 --grace 2m", kAsking, RunDrain);
  drain.app->add_option("worker", drain.options->worker, kWorker)->required();
  drain.app
      ->add_option(
          "--grace", drain.options->grace_s,
          "time until unfinished jobs are reassigned (default: the worker's drain_grace_s)")
      ->transform(Seconds());
  AddCoordinator(drain.app, &drain.options->coordinator);

  auto cordon = Add<CordonOptions>(app, action, "cordon",
                                   "stop assigning work to a worker or one of its devices",
                                   "warpsmith cordon gpu-7/worker-0\n  warpsmith cordon "
                                   "gpu-7/worker-0:1 --why 'a new fan'",
                                   kAsking, RunCordon);
  cordon.app->add_option("worker", cordon.options->worker, kWorkerOrDevice)->required();
  cordon.app->add_option("--why", cordon.options->why, "reason to show in `warpsmith status`");
  AddCoordinator(cordon.app, &cordon.options->coordinator);

  auto uncordon = Add<CordonOptions>(app, action, "uncordon",
                                     "resume assigning work to a cordoned worker or device",
                                     "warpsmith uncordon gpu-7/worker-0", kAsking, RunCordon);
  uncordon.options->lift = true;
  uncordon.app->add_option("worker", uncordon.options->worker, kWorkerOrDevice)->required();
  AddCoordinator(uncordon.app, &uncordon.options->coordinator);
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

std::string Overview(const CLI::App& app) {
  std::map<std::string, std::string> summaries;
  for (const CLI::App* command : app.get_subcommands({}))
    summaries[command->get_name()] = command->get_description();
  return HelpOverview(app.get_description(), summaries);
}

}  // namespace

std::variant<Invocation, int> ParseArguments(int argc, const char* const* argv) {
  Invocation action;
  CLI::App app(
      "Evaluates CUDA kernels, and trains models to write them with reinforcement learning.",
      "warpsmith");
  app.set_version_flag("--version", "warpsmith " WARPSMITH_VERSION);
  app.require_subcommand(0, 1);
  app.allow_extras();  // and refused below, in the order of the command line
  AddJudging(&app, &action);
  AddOptimize(&app, &action);
  AddScore(&app, &action);
  AddWorkspace(&app, &action);
  AddAttempt(&app, &action);
  AddKernelExport(&app, &action);
  AddSynthesize(&app, &action);
  AddGenerate(&app, &action);
  AddDistill(&app, &action);
  AddBackups(&app, &action);
  AddKeys(&app, &action);
  AddServing(&app, &action);
  AddRuns(&app, &action);
  AddBatch(&app, &action);
  AddWorkers(&app, &action);
  AddRecords(&app, &action);
  AddProfile(&app, &action);
  AddLanguageModels(&app, &action);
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

}  // namespace warpsmith
