#include "tools/warpsmith/evaluation/record_flags.h"

#include "common/model/devices/device_kind.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/shared_flags.h"

namespace warpsmith {
namespace {

void AddRecord(CLI::App* app, RecordName* name, bool required = true) {
  app->add_option("record", name->record, "number of a run, or a file that `eval --json` wrote")
      ->required(required);
  app->add_option("evaluation", name->evaluation, "number of the evaluation in the run")
      ->transform(WholeNumber("an evaluation"));
  AddCoordinator(app, &name->coordinator);
}

}  // namespace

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

void AddProfile(CLI::App* app, Invocation* action) {
  auto profile = Add<ProfileOptions>(
      app, action, "profile", "re-evaluate a kernel and show what limits its speed",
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

}  // namespace warpsmith
