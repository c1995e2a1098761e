#include "tools/warpsmith/arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/parse.h"
#include "common/model/device_kind.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {
namespace {

using Invocation = std::function<Result<int>()>;

constexpr const char* kExitStatus =
    "Exit status: 0 fine; 1 the candidate is not correct, or the run failed; 2 bad input; 3 this\n"
    "machine lacks something; 4 a server is away, or late; 5 disk, memory or a port is used up;\n"
    "6 corrupt bytes; 70 internal.";
// Those of a command that asks a coordinator.
constexpr const char* kAsking =
    "0 fine; 2 bad input, or no such run; 4 the coordinator is away;\n5 its disk, or this one, is "
    "full; 6 corrupt bytes; 70 internal.";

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

std::vector<std::string> Texts(const std::vector<std::string_view>& words) {
  return {words.begin(), words.end()};
}

// The number of `what` in decimal; CLI11 itself reads "-1" as 2^64 - 1, and "010" as 8.
CLI::Validator WholeNumber(const std::string& what) {
  return {[what](std::string& text) -> std::string {
            const auto number = ParseWhole<uint64_t>(text);
            if (!number) return "'" + text + "' is no number of " + what;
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
            if (!count || *count == 0) return "'" + text + "' is no time: write 90s, 10m or 2h";
            text = std::to_string(*count * unit);
            return "";
          },
          ""};
}

constexpr const char* kWorker = "as `warpsmith status` names it, or how only it begins";
constexpr const char* kWorkerOrDevice =
    "as `warpsmith status` names it, or how only it begins; with :0 its first device alone";

CLI::Validator RunNumber() { return WholeNumber("a run"); }

void AddCoordinator(CLI::App* app, std::string* address) {
  app->add_option("--coordinator", *address,
                  "address of the coordinator (default: WARPSMITH_COORDINATOR, then "
                  "runs/current/address)");
}

// Whose work it is on the coordinator's cluster.
std::vector<CLI::Option*> AddClaim(CLI::App* app, ClaimOptions* claim) {
  return {app->add_option("--priority", claim->priority, "its class on that coordinator's cluster")
              ->check(CLI::IsMember({"low", "normal", "high"}))
              ->capture_default_str(),
          app->add_option("--tenant", claim->tenant, "whose work it is there"),
          app->add_option("--weight", claim->weight, "its share of the tenant's")
              ->capture_default_str(),
          app->add_option("--needs-model", claim->needs.model,
                          "only devices with these words in their name, as H200"),
          app->add_option("--needs-architecture", claim->needs.architecture,
                          "only devices of it, as sm_90"),
          app->add_option("--needs-memory-gb", claim->needs.memory_gb,
                          "only devices with so much, or more"),
          app->add_option("--needs-devices", claim->needs.devices,
                          "only workers with so many, or more"),
          app->add_flag("--needs-locked-clocks", claim->needs.locked_clocks,
                        "only where clockd locks them")};
}

void AddJudging(CLI::App* app, Invocation* action) {
  auto lint = Add<LintOptions>(app, action, "lint", "check suites: every problem with its place",
                               "warpsmith lint suites/starter.yaml",
                               "0 every suite is fine; 2 one is not; 3 this machine lacks "
                               "something; 5 disk or memory\nis used "
                               "up; 70 internal.",
                               RunLint);
  lint.app->add_option("suite", lint.options->suites, "suite files")->required();
  lint.app->add_flag("--static", lint.options->only_static,
                     "read the texts only: run no reference to see whether a task can be cheated");

  lint.app->add_option("--policy", lint.options->policy,
                       "also name the tasks that this kind of policy cannot write for");
  lint.app->add_option("--device", lint.options->device, "whose cases to run (auto: both)")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();

  auto importing = Add<ImportOptions>(
      app, action, "import",
      "make tasks of another benchmark's problems, or a solution of a kernel",
      "warpsmith import kernelbench KernelBench/level1 --out level1.yaml\n"
      "  warpsmith import kernelbench 19_ReLU.py --kernel relu.cu --to relu_solution.py\n\n"
      "Problems are Python, and are run: import only what you trust. docs/tasks.md",
      "0 each problem became a task; 2 some did not, and it is said why; 3 this machine has no\n"
      "PyTorch; 5 disk or memory is used up; 70 internal.",
      RunImport);
  auto& i = *importing.options;
  importing.app->add_option("format", i.format, "whose problems they are")
      ->check(CLI::IsMember({"kernelbench"}))
      ->required();
  importing.app->add_option("problem", i.inputs, "files, or folders of them")->required();
  auto* output =
      importing.app->add_option("-o,--out", i.output, "the suite to write")->capture_default_str();
  auto* kernel = importing.app->add_option("--kernel", i.kernel,
                                           "a candidate for the one problem that is named");
  importing.app
      ->add_option("--to", i.solution,
                   "write that candidate as a solution (`ModelNew`) to this file")
      ->needs(kernel)
      ->excludes(output);

  auto eval = Add<EvalOptions>(
      app, action, "eval", "judge candidates of a task",
      "warpsmith eval suites/starter.yaml softmax_rows suites/starter/softmax_rows.cu --device "
      "host\n"
      "  warpsmith eval mine.yaml scale old.cu new.cu       (which is faster?)\n"
      "  warpsmith eval mine.yaml scale mine.cu --watch     (again whenever it is saved)\n"
      "  warpsmith eval mine.yaml scale mine.cu --case 'rows=4096 cols=1000'",
      "0 correct; 1 any other outcome that is the candidate's; 2 bad input; 3 this machine\nlacks "
      "something (a GPU, a driver, a compiler); 4 a device or a server is away, or noisy; 5 "
      "disk\nor "
      "memory is used up; 6 corrupt bytes; 70 internal. Of several candidates the highest.",
      RunEval);
  auto& o = *eval.options;
  eval.app->add_option("suite", o.suite, "suite file")->required();
  eval.app->add_option("task", o.task, "id of a task in it")->required();
  eval.app
      ->add_option("file", o.files,
                   "the candidates: CUDA device code with its plan; - for the standard input. Each "
                   "later one is compared with the first")
      ->required();
  eval.app->add_option("--device", o.device, "where to run it")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
  eval.app->add_option("--depth", o.depth, "how deep to go: each does all that stands before it")
      ->check(CLI::IsMember({"verify", "screen", "measure", "confirm"}))
      ->capture_default_str();
  eval.app->add_flag("--json", o.json,
                     "print each record as one line of JSON, in the order of the files");
  eval.app->add_option("--case", o.only_case,
                       "judge on this case alone, listed or not: 'rows=3 cols=17'. Before it may "
                       "stand train, holdout or edge (not timed), behind it scalars");
  eval.app->add_option("--seed", o.seed, "draw contents and all else as an evaluation with it did")
      ->transform(WholeNumber("a seed"));
  auto* watch =
      eval.app->add_flag("--watch", o.watch, "judge again whenever a file is saved, until Ctrl-C");
  auto* coordinator =
      eval.app
          ->add_option("--coordinator", o.coordinator,
                       "let this coordinator's workers judge it, instead of this machine")
          ->excludes(watch);
  eval.app
      ->add_option("--deadline", o.deadline_s,
                   "give up what the coordinator's workers have not judged by then: 90s, 10m, 2h")
      ->transform(Seconds())
      ->needs(coordinator);
  eval.app
      ->add_option("--baselines", o.baselines,
                   "folder that tools/baselines made: confirmations time against a compiler's "
                   "kernels too (default: WARPSMITH_BASELINES)")
      ->excludes(coordinator);
  for (CLI::Option* option : AddClaim(eval.app, &o.claim)) option->needs(coordinator);
  eval.app->add_flag("--explain", o.explain, "tell in plain words what was checked, and why");
  eval.app->add_flag("--profile", o.profile,
                     "read the GPU's counters too, where the candidate is correct "
                     "(docs/kernels.md)");

  auto doctor = Add<DoctorOptions>(
      app, action, "doctor", "what this machine has, and what to do about what it lacks",
      "warpsmith doctor", "0 ready; 2 bad input; 3 this machine lacks something.", RunDoctor);
  AddCoordinator(doctor.app, &doctor.options->coordinator);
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
      app, action, "explain",
      "what a run or a job waits for, and what would change that; or how an evaluation went, and "
      "why it ended as it did",
      "warpsmith explain 1            (the run, and what evaluations it has)\n"
      "  warpsmith explain 1 27         (its 27th evaluation)\n"
      "  warpsmith explain --job 4711\n  warpsmith explain record.json",
      kAsking, RunExplain);
  AddRecord(explain.app, &explain.options->name, false);
  explain.app->add_option("--job", explain.options->job, "number of a job, as logs name it")
      ->transform(WholeNumber("a job"));
  explain.app->add_flag("--json", explain.options->json, "print the record as one line of JSON");

  auto replay = Add<ReplayOptions>(
      app, action, "replay", "judge a candidate again as it was judged before, and compare",
      "warpsmith replay 1 27\n  warpsmith replay record.json",
      "0 the same verdict; 1 another one; 2 bad input, or no such evaluation; 3 this machine\n"
      "lacks something (a GPU, a driver, a compiler); 4 a device or a server is away, or noisy;\n5 "
      "disk or memory is used up; 6 corrupt bytes; 70 internal.",
      RunReplay);
  auto& o = *replay.options;
  AddRecord(replay.app, &o.name);
  replay.app->add_flag("--workers", o.by_workers,
                       "let the coordinator's workers judge it, instead of this machine");
  replay.app->add_flag("--fresh", o.fresh, "draw everything anew, instead of from the same seed");
  replay.app->add_flag("--json", o.json, "print the new record as one line of JSON");
}

void AddBackups(CLI::App* app, Invocation* action) {
  constexpr const char* kStatuses =
      "0 fine; 2 bad input, or no such file; 5 the disk is full, or a coordinator runs there; 6 "
      "the\n"
      "store, or the copy, is damaged.";
  auto backup = Add<BackupOptions>(
      app, action, "backup", "copy a coordinator's store while it works, and check the copy",
      "warpsmith backup monday.sqlite\n  warpsmith backup      (only checks the store)", kStatuses,
      RunBackup);
  backup.app->add_option("file", backup.options->file, "the copy");
  auto restore = Add<BackupOptions>(
      app, action, "restore", "put a copy in the place of a stopped coordinator's store",
      "warpsmith restore monday.sqlite --directory runs/mine/coordinator", kStatuses, RunRestore);
  restore.app->add_option("file", restore.options->file, "the copy")->required();
  for (const auto& command : {backup, restore})
    command.app->add_option("--directory", command.options->directory, "the coordinator's folder")
        ->capture_default_str();
}

void AddKeys(CLI::App* app, Invocation* action) {
  auto keys = Add<KeysOptions>(
      app, action, "keys", "say who may connect to a cluster, and with what keys",
      "warpsmith keys create cluster-keys\n  warpsmith keys add cluster-keys gpu-7 --role worker\n"
      "  warpsmith keys rotate cluster-keys gpu-7      (both keys are good until)\n"
      "  warpsmith keys remove cluster-keys gpu-7 --old",
      "0 fine; 2 bad input, or no such name; 5 the disk is full; 6 a file here is broken.",
      RunKeys);
  auto& o = *keys.options;
  keys.app->add_option("action", o.action, "create, list, add, rotate or remove")
      ->check(CLI::IsMember({"create", "list", "add", "rotate", "remove"}))
      ->required();
  keys.app->add_option("directory", o.directory, "folder of the keys")->required();
  keys.app->add_option("name", o.name, "whose key");
  keys.app->add_option("--role", o.role, "of who is added")
      ->check(CLI::IsMember({"coordinator", "learner", "worker", "client", "operator"}))
      ->capture_default_str();
  keys.app->add_flag("--old", o.old, "remove what was rotated out only");
}

void AddProfile(CLI::App* app, Invocation* action) {
  auto profile = Add<ProfileOptions>(
      app, action, "profile", "why a kernel is slow: judge it again, and read the GPU's counters",
      "warpsmith profile kernels/starter-softmax_rows.cu\n  warpsmith profile record.json\n"
      "  warpsmith profile 1 27",
      "0 correct; 1 any other outcome that is the candidate's; 2 bad input, or no such "
      "evaluation;\n"
      "3 this machine lacks something (a GPU, a driver, a compiler); 4 a device or a server is "
      "away,\nor noisy; 5 disk or memory is used up; 6 corrupt bytes; 70 internal.",
      RunProfile);
  auto& o = *profile.options;
  AddRecord(profile.app, &o.name);
  profile.app->add_option("--device", o.device, "where to run it")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
  profile.app->add_flag("--workers", o.by_workers,
                        "let the coordinator's workers judge it, instead of this machine");
  profile.app->add_flag("--json", o.json, "print the new record as one line of JSON");
}

void AddServing(CLI::App* app, Invocation* action) {
  auto up = Add<UpOptions>(
      app, action, "up", "start everything on this machine, and keep it alive until Ctrl-C",
      "warpsmith up --directory runs/mine --device host\n\n"
      "Settings of a process are read from DIRECTORY/coordinator.toml, "
      "worker.toml and\nlearner.toml where they are; `warpsmith-worker "
      "--help` names a worker's, and so on.",
      "0 ended by Ctrl-C; 2 bad input; 3 this machine lacks something; 4 a "
      "server did\nnot start in time; 5 disk, a port or the directory is taken; "
      "6 the\ncoordinator's store is gone or damaged; 70 internal.",
      RunUp);
  auto& o = *up.options;
  up.app
      ->add_option("--directory", o.directory,
                   "state, logs and the address file; reused, it "
                   "resumes what was there")
      ->capture_default_str();
  up.app->add_option("--device", o.device, "what the workers run candidates on")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  up.app->add_option("--listen", o.listen, "address of the coordinator")->capture_default_str();
  up.app->add_option("--keys", o.keys,
                     "folder of `warpsmith keys`: needed where other machines are to connect");
  up.app
      ->add_option("--models", o.models,
                   "list of language models; one without a `url` gets the embedded server")
      ->envname("WARPSMITH_MODELS");
  up.app->add_option("--workers", o.workers, "worker processes")
      ->check(CLI::Range(0, 256))
      ->capture_default_str();
  up.app->add_option("--capacity", o.capacity, "jobs that a worker holds at once (0: its default)")
      ->check(CLI::Range(0, 1024));

  auto mcp = Add<McpOptions>(
      app, action, "mcp", "tools for a coding assistant in an editor, which starts this itself",
      "warpsmith mcp --http        (docs/api.md shows how editors are told)",
      "0 the assistant has left; 2 bad input; 3 no Python with the package; 70 internal.", RunMcp);
  mcp.app->add_flag("--http{7481}", mcp.options->http_port,
                    "on 127.0.0.1 at this port, instead of over the standard streams");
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
  model.app
      ->add_option("--learner-directory", model.options->learner_directory,
                   "folder of the learner's checkpoints")
      ->capture_default_str();

  auto tiny = Add<TinyModelOptions>(
      app, action, "tiny-model",
      "train the built-in tiny language model on judged kernels; needs `warpsmith up`",
      "warpsmith tiny-model suites/tiny/train.yaml runs/tiny",
      "0 written; 1 too little usable data; 2 bad input; 4 the coordinator is unreachable.",
      RunTinyModel);
  tiny.app->add_option("suite", tiny.options->suite, "suite of element-wise tasks")->required();
  tiny.app->add_option("folder", tiny.options->output, "where the model is written")->required();
  tiny.app->add_option("--seed", tiny.options->seed, "of the weights and the data's order")
      ->capture_default_str();
  tiny.app->add_option("--steps", tiny.options->steps, "of supervised training (0: the default)")
      ->check(CLI::Range(0, 1'000'000));
  tiny.app->add_option("--device", tiny.options->device, "on which the kernels are judged")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  AddCoordinator(tiny.app, &tiny.options->coordinator);
}

void AddOperating(CLI::App* app, Invocation* action) {
  auto pause = Add<PauseOptions>(app, action, "pause",
                                 "give a run no new jobs; what is under way ends normally",
                                 "warpsmith pause 1", kAsking, RunPause);
  auto resume = Add<PauseOptions>(app, action, "resume", "let a paused run go on",
                                  "warpsmith resume 1", kAsking, RunResume);
  for (const auto& command : {pause, resume}) {
    command.app->add_option("run", command.options->run, "number of the run")
        ->required()
        ->transform(RunNumber());
    AddCoordinator(command.app, &command.options->coordinator);
  }

  auto priority = Add<PriorityOptions>(app, action, "priority", "put a run into another class",
                                       "warpsmith priority 1 high", kAsking, RunPriority);
  priority.app->add_option("run", priority.options->run, "number of the run")
      ->required()
      ->transform(RunNumber());
  priority.app->add_option("class", priority.options->priority, "a higher one goes first")
      ->required()
      ->check(CLI::IsMember({"low", "normal", "high"}));
  AddCoordinator(priority.app, &priority.options->coordinator);

  auto quota =
      Add<QuotaOptions>(app, action, "quota", "what tenants have of the cluster, or are to have",
                        "warpsmith quota\n  warpsmith quota vision --min 4 --cap 16\n"
                        "  warpsmith quota vision --cap none --evaluations 100000",
                        kAsking, RunQuota);
  auto& o = *quota.options;
  quota.app->add_option("tenant", o.tenant, "as run files name it; `default`: who names none");
  quota.app->add_option("--min", o.minimum, "jobs at once: below it, the tenant is served first")
      ->check(CLI::NonNegativeNumber);
  quota.app->add_option("--cap", o.cap, "jobs at once: never more, or `none`");
  quota.app->add_option("--weight", o.weight, "its share beside other tenants, 1 to 100")
      ->check(CLI::Range(1, 100));
  quota.app->add_option("--evaluations", o.evaluations,
                        "how many it may still begin, counted down, or `none`");
  AddCoordinator(quota.app, &o.coordinator);
}

void AddRuns(CLI::App* app, Invocation* action) {
  auto run = Add<RunOptions>(
      app, action, "run", "submit a run and follow it; Ctrl-C detaches",
      "warpsmith run suites/runs/grammar.yaml\n  warpsmith run --follow 1",
      "0 complete, or detached; 1 failed or cancelled; 2 bad input, or no such run; "
      "4 the\ncoordinator is away; 5 its disk is full; 6 corrupt bytes; 70 internal.",
      RunRun);
  auto* file = run.app->add_option("file", run.options->file, "run file");
  auto* follow = run.app->add_option("--follow", run.options->follow, "follow this run again")
                     ->transform(RunNumber());
  file->excludes(follow);
  run.app->add_flag("--detach", run.options->detach, "submit only");
  run.app->add_flag("--skip-unwritable", run.options->skip_unwritable,
                    "leave out the tasks that the run's policy cannot write for");
  run.app
      ->add_option("--stages", run.options->stages,
                   "run only these stages of a recipe, as value,ppo")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->excludes(follow);
  run.app
      ->add_option("--start-run", run.options->start_run,
                   "start from the final weights of this run")
      ->transform(RunNumber())
      ->excludes(follow);
  AddCoordinator(run.app, &run.options->coordinator);

  auto cancel = Add<CancelOptions>(
      app, action, "cancel", "end a run, a list of candidates, or all work on a suite",
      "warpsmith cancel 1\n  warpsmith cancel --job 27", kAsking, RunCancel);
  auto* cancelled = cancel.app->add_option("run", cancel.options->run, "number of the run")
                        ->transform(RunNumber());
  cancel.app->add_option("--job", cancel.options->job, "number of a job, of `warpsmith status`")
      ->transform(WholeNumber("a job"))
      ->excludes(cancelled);
  cancel.app
      ->add_option("--suite", cancel.options->suite,
                   "name of a suite: everybody's runs that have it, and lists for its tasks")
      ->excludes(cancelled)
      ->excludes("--job");
  AddCoordinator(cancel.app, &cancel.options->coordinator);

  auto restart = Add<RestartOptions>(
      app, action, "restart", "train a run from its start, whose checkpoints its learner has lost",
      "warpsmith restart 1", kAsking, RunRestart);
  restart.app->add_option("run", restart.options->run, "number of the run")
      ->required()
      ->transform(RunNumber());
  AddCoordinator(restart.app, &restart.options->coordinator);

  auto remove =
      Add<DeleteOptions>(app, action, "delete",
                         "forget runs that have ended, for good; the leaderboard keeps its kernels",
                         "warpsmith delete 3", kAsking, RunDelete);
  remove.app->add_option("run", remove.options->runs, "numbers of runs")
      ->required()
      ->transform(RunNumber());
  AddCoordinator(remove.app, &remove.options->coordinator);

  AddOperating(app, action);

  auto status = Add<StatusOptions>(
      app, action, "status", "runs, lists, workers and servers; or one run or job",
      "warpsmith status\n  warpsmith status 1 --json\n  warpsmith status --job 27", kAsking,
      RunStatusCommand);
  auto* shown =
      status.app->add_option("run", status.options->run, "number of a run")->transform(RunNumber());
  status.app
      ->add_option("--job", status.options->job, "number of a job: with how its attempts failed")
      ->transform(WholeNumber("a job"))
      ->excludes(shown);
  status.app->add_flag("--json", status.options->json, "one line of JSON, for scripts");
  AddCoordinator(status.app, &status.options->coordinator);

  auto best = Add<BestOptions>(app, action, "best", "the best kernels of a run",
                               "warpsmith best --export kernels", kAsking, RunBest);
  best.app->add_option("run", best.options->run, "number of the run (default: the newest)")
      ->transform(RunNumber());
  best.app->add_option("--export", best.options->export_directory,
                       "write the kernels and their records here");
  best.app->add_flag("--json", best.options->json, "print the table as one line of JSON");
  AddCoordinator(best.app, &best.options->coordinator);

  auto leaderboard = Add<LeaderboardOptions>(
      app, action, "leaderboard",
      "the fastest confirmed kernels by task, device and toolkit, of all runs and lists",
      "warpsmith leaderboard\n  warpsmith leaderboard softmax_rows\n"
      "  warpsmith leaderboard --html leaderboard.html\n"
      "  warpsmith leaderboard softmax_rows --json | jq -r '.boards[0].kernels[0].candidate'",
      kAsking, RunLeaderboard);
  leaderboard.app->add_option(
      "task", leaderboard.options->task,
      "a task, with every kernel on its boards (default: the first of all)");
  leaderboard.app->add_option("--html", leaderboard.options->html,
                              "write one page with kernels, evidence and how records fell");
  leaderboard.app->add_flag("--json", leaderboard.options->json, "one line of JSON, for scripts");
  AddCoordinator(leaderboard.app, &leaderboard.options->coordinator);

  auto report =
      Add<ReportOptions>(app, action, "report", "one HTML page with pictures of runs",
                         "warpsmith report -o report.html",
                         "0 fine; 2 bad input, no such run, or a page that cannot be "
                         "written; 3 no Python\nwith matplotlib; 4 the coordinator is away; "
                         "5 disk is full; 70 internal.",
                         RunReport);
  report.app
      ->add_option("run", report.options->runs,
                   "numbers of runs (default: the newest that learns, and the newest random)")
      ->transform(RunNumber());
  report.app->add_option("-o,--output", report.options->output, "the page")->capture_default_str();
  AddCoordinator(report.app, &report.options->coordinator);
}

void AddBatch(CLI::App* app, Invocation* action) {
  auto batch = Add<BatchOptions>(
      app, action, "batch", "let a coordinator's workers judge any number of candidates",
      "warpsmith batch kernels.jsonl --suite suites/starter.yaml > results.jsonl\n"
      "  write_kernels | warpsmith batch - --suite suites/starter.yaml\n\n"
      "An input line is {\"task\": \"softmax_rows\", \"candidate\": \"...\"}. An output line is a "
      "record with\nthe `index` of its candidate, from 0, and its `source`, or says an `error`; "
      "they "
      "come as they\nend. A summary goes to the standard error.",
      "0 each has a verdict, whichever; 2 some input is bad; 4 some got no verdict, or the\n"
      "coordinator is away; 5 disk is full; 70 internal. The highest of these.",
      RunBatch);
  auto& o = *batch.options;
  batch.app
      ->add_option("input", o.inputs,
                   "files of JSON lines, - for the standard input, kernels called TASK.cu or "
                   "TASK/ANYTHING.cu, or folders of these")
      ->required();
  batch.app->add_option("--suite", o.suites, "suite file that has the tasks; may come again")
      ->required()
      ->allow_extra_args(false);
  batch.app->add_option("--device", o.device, "kind of device")
      ->check(CLI::IsMember(Texts(DeviceWords())))
      ->capture_default_str();
  batch.app->add_option("--depth", o.depth, "how deep to go, as of `eval`")
      ->check(CLI::IsMember({"verify", "screen", "measure", "confirm"}))
      ->capture_default_str();
  batch.app->add_option("--name", o.name,
                        "called again with the same name and inputs it goes on where it was: what "
                        "was judged is not judged again, and Ctrl-C cancels nothing; candidates "
                        "wait for others until their number fills a list");
  batch.app
      ->add_option("--deadline", o.deadline_s,
                   "give up what is not judged so long after it was sent: 90s, 10m, 2h")
      ->transform(Seconds());
  AddClaim(batch.app, &o.claim);
  AddCoordinator(batch.app, &o.coordinator);
}

void AddWorkers(CLI::App* app, Invocation* action) {
  auto retry = Add<RetryOptions>(
      app, action, "retry", "judge the candidates of a job again that got no verdict",
      "warpsmith retry 27",
      "0 correct; 1 any other outcome that is the candidate's; 2 bad input, or no such "
      "job;\n4 again no verdict, or the coordinator is away. Of several candidates the highest.",
      RunRetry);
  retry.app->add_option("job", retry.options->job, "number of the job")
      ->required()
      ->transform(WholeNumber("a job"));
  AddCoordinator(retry.app, &retry.options->coordinator);

  auto drain = Add<DrainOptions>(app, action, "drain",
                                 "let a worker leave: it ends or hands back what it holds",
                                 "warpsmith drain gpu-7/worker-0 --grace 2m", kAsking, RunDrain);
  drain.app->add_option("worker", drain.options->worker, kWorker)->required();
  drain.app
      ->add_option("--grace", drain.options->grace_s,
                   "until what has not ended goes to others (default: the worker's drain_grace_s)")
      ->transform(Seconds());
  AddCoordinator(drain.app, &drain.options->coordinator);

  auto cordon =
      Add<CordonOptions>(app, action, "cordon", "give a worker, or one device of it, no new work",
                         "warpsmith cordon gpu-7/worker-0\n  warpsmith cordon "
                         "gpu-7/worker-0:1 --why 'a new fan'",
                         kAsking, RunCordon);
  cordon.app->add_option("worker", cordon.options->worker, kWorkerOrDevice)->required();
  cordon.app->add_option("--why", cordon.options->why, "for who reads `warpsmith status`");
  AddCoordinator(cordon.app, &cordon.options->coordinator);

  auto uncordon = Add<CordonOptions>(app, action, "uncordon", "give it new work again",
                                     "warpsmith uncordon gpu-7/worker-0", kAsking, RunCordon);
  uncordon.options->lift = true;
  uncordon.app->add_option("worker", uncordon.options->worker, kWorkerOrDevice)->required();
  AddCoordinator(uncordon.app, &uncordon.options->coordinator);
}

}  // namespace

std::variant<Invocation, int> ParseArguments(int argc, const char* const* argv) {
  Invocation action;
  CLI::App app("Writes CUDA kernels by reinforcement learning, and judges them honestly.",
               "warpsmith");
  app.set_version_flag("--version", "warpsmith " WARPSMITH_VERSION);
  app.require_subcommand(0, 1);
  app.allow_extras();  // and refused below, in the order of the command line
  app.footer(kExitStatus);
  AddJudging(&app, &action);
  AddBackups(&app, &action);
  AddKeys(&app, &action);
  AddServing(&app, &action);
  AddRuns(&app, &action);
  AddBatch(&app, &action);
  AddWorkers(&app, &action);
  AddRecords(&app, &action);
  AddProfile(&app, &action);
  AddLanguageModels(&app, &action);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    std::ostringstream answer, complaint;
    const bool answered = app.exit(e, answer, complaint) == 0;  // help, or what is wrong
    fmt::print("{}", answer.str());  // main sees whether somebody took it
    fmt::print(stderr, "{}", complaint.str());
    return answered ? 0 : ExitStatus(ErrorCode::kInvalidInput);
  }
  if (const auto extra = app.remaining(true); !extra.empty())
    fmt::print(stderr, "Not understood: {}\nRun with --help for more information.\n",
               fmt::join(extra, " "));
  else if (action)
    return action;
  else
    fmt::print(stderr, "{}\nName a subcommand.\n", app.help());
  return ExitStatus(ErrorCode::kInvalidInput);
}

}  // namespace warpsmith
