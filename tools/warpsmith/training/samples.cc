#include "tools/warpsmith/training/samples.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <string>

#include "common/client/client.h"
#include "common/runtime/files.h"
#include "common/wire/json.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/subcommand.h"
#include "tools/warpsmith/terminal/sample_text.h"

namespace warpsmith {
namespace {

constexpr uint64_t kDefaultSampleLimit = 50;
constexpr Duration kSamplePageTimeout = std::chrono::seconds(60);

struct SamplesOptions {
  std::optional<uint64_t> run;
  GetTrainingSamples filter;
  std::string fate;
  std::optional<uint64_t> limit;
  bool json = false;
  std::string coordinator;
};

std::string SamplePageText(const SamplesOptions& options, const TrainingSamples& page) {
  if (!options.json && !options.filter.conversations) return SampleTable(page.samples);
  std::string text;
  for (const TrainingSample& sample : page.samples)
    text += (options.json ? JsonLine(ToJson(sample)) : SampleConversation(sample)) + "\n";
  return text;
}

Result<int> RunSamples(const SamplesOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  GetTrainingSamples ask = options.filter;
  ASSIGN_OR_RETURN(ask.run, ChosenRun(client, options.run));
  ask.fate = ParseWord<SampleFate>(options.fate);
  if (ask.turn && (*ask.turn)-- == 0)
    return Fail(ErrorCode::kInvalidInput, "--turn: the first turn is 1");
  uint64_t left = options.limit.value_or(options.json ? 0 : kDefaultSampleLimit);
  if (left == 0) left = std::numeric_limits<uint64_t>::max();
  bool more = true;
  while (more && left > 0) {
    ask.count =
        static_cast<uint32_t>(std::min<uint64_t>(left, std::numeric_limits<uint32_t>::max()));
    ASSIGN_OR_RETURN(const auto page, client.Ask<TrainingSamples>(ask, kSamplePageTimeout));
    more = page.more && !page.samples.empty();
    if (page.samples.empty()) break;
    RETURN_IF_ERROR(WriteStdout(SamplePageText(options, page)));
    left -= std::min<uint64_t>(left, page.samples.size());
    ask.after = SampleId{page.samples.back().group, page.samples.back().episode};
  }
  if (options.json) return 0;
  if (!ask.after)
    RETURN_IF_ERROR(
        WriteStdout(fmt::format("run {}: no finished episode matches\n", ask.run.value())));
  if (more) RETURN_IF_ERROR(WriteStdout("more samples follow; list all with --limit 0\n"));
  return 0;
}

}  // namespace

void AddSamples(CLI::App* app, Invocation* action) {
  const auto samples = Add<SamplesOptions>(
      app, action, "samples", "show a run's episodes with their rewards, advantages and fates",
      "warpsmith samples --task softmax_rows --outcome correct\n"
      "  warpsmith samples 3 --group 12 --conversations",
      kAsking, RunSamples);
  CLI::App& flags = *samples.app;
  SamplesOptions& options = *samples.options;
  GetTrainingSamples& filter = options.filter;
  const auto& fates = EnumWords<SampleFate>::kWords;
  flags.add_option("run", options.run, "number of the run (default: the newest)")
      ->transform(RunNumber());
  flags.add_option("--suite", filter.suite, "only this suite");
  flags.add_option("--task", filter.task, "only this task, with or without its suite");
  flags.add_option("--outcome", filter.outcome,
                   "only episodes with a turn of this outcome, such as correct or wrong_output");
  flags.add_flag("--cheats", filter.cheated, "only episodes with a turn that was caught cheating");
  flags.add_flag("--cut-off", filter.cut_off,
                 "only episodes with a turn that reached the token limit");
  flags
      .add_option("--turn", filter.turn,
                  "the evaluated turn, from 1, to which --outcome, --cheats and --cut-off apply")
      ->transform(WholeNumber("a turn"));
  flags.add_flag("--no-gradient", filter.group_without_gradient,
                 "only episodes whose group gave its step no gradient");
  flags.add_option("--fate", options.fate, "only episodes with this fate")
      ->check(CLI::IsMember(std::vector<std::string>(fates.begin(), fates.end())));
  flags.add_option("--step", filter.step, "only episodes that this step trained on or discarded")
      ->transform(WholeNumber("a step"));
  flags.add_option("--group", filter.group, "only this group")->transform(WholeNumber("a group"));
  flags.add_option("--episode", filter.episode, "only this episode of a group")
      ->transform(WholeNumber("an episode"));
  flags.add_flag("--conversations", filter.conversations,
                 "also show the prompts, replies, tool calls and verdicts");
  flags.add_flag("--newest-first", filter.newest_first, "start with the last group");
  flags
      .add_option("--limit", options.limit, "most episodes; 0: all (default: 50, all with --json)")
      ->transform(WholeNumber("a limit"));
  flags.add_flag("--json", options.json, "print one line of JSON for each episode");
  AddCoordinator(samples.app, &options.coordinator);
}

}  // namespace warpsmith
