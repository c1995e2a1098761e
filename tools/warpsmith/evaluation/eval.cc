// warpsmith eval: judges candidates of a task, here or by a coordinator.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "common/client/json.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/protocol.h"
#include "common/runtime/files.h"
#include "common/suite/candidate_files.h"
#include "common/wire/json.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/evaluation/compile_check.h"
#include "tools/warpsmith/evaluation/eval_inputs.h"
#include "tools/warpsmith/evaluation/explain.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/evaluation/one_case.h"
#include "tools/warpsmith/evaluation/versus.h"
#include "tools/warpsmith/evaluation/watched_file.h"
#include "tools/warpsmith/process/waiting.h"
#include "tools/warpsmith/terminal/sharing.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

Result<Depth> ParseDepth(const std::string& name) {
  for (const auto depth : {Depth::kVerify, Depth::kScreen, Depth::kMeasure, Depth::kConfirm})
    if (name == ToString(depth)) return depth;
  return Fail(ErrorCode::kInvalidInput, "depth is verify, screen, measure or confirm, not " + name);
}

// All but the candidates, and who hears of them.
Result<JudgingOrders> OrdersFor(const EvalOptions& options) {
  RETURN_IF_ERROR(CheckBaselines(BaselinesFor({}, options.against)));
  ASSIGN_OR_RETURN(Task task, LoadEvalTask(options));
  if (!options.only_case.empty()) {
    ASSIGN_OR_RETURN(task, WithOneCase(std::move(task), options.only_case));
  }
  JudgingOrders orders{.task = std::make_shared<const Task>(std::move(task)),
                       .seed = options.seed,
                       .profile = options.profile,
                       .claim = ClaimOf(options.claim),
                       .baselines = options.baselines,
                       .deadline = std::chrono::seconds(options.deadline_s)};
  ASSIGN_OR_RETURN(orders.depth, ParseDepth(options.depth));
  if (orders.depth != Depth::kVerify || !options.against.empty())
    orders.against = BaselinesFor(*orders.task, options.against);
  return orders;
}

// As a shell takes it for one word.
std::string Word(const std::string& text) {
  constexpr const char* kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:=";
  if (!text.empty() && text.find_first_not_of(kPlain) == std::string::npos) return text;
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

// Returns the arguments that name the task and one candidate.
std::string InputWords(const EvalOptions& options, const std::string& file) {
  std::string words = Word(options.suite);
  if (!options.task.empty()) words += " " + Word(options.task);
  for (const std::string& one : options.join ? options.files : std::vector{file})
    words += " " + Word(one);
  if (options.join) words += " --join";
  if (options.exact_sizes) words += " --exact-sizes";
  if (!options.rules.protocol.empty()) words += " --protocol " + options.rules.protocol;
  if (!options.rules.dtype.empty()) words += " --dtype " + options.rules.dtype;
  if (!options.ops.empty()) words += " --ops " + options.ops;
  if (options.tolerance) words += fmt::format(" --tolerance {}", *options.tolerance);
  if (!options.host_code.empty()) words += " --host-code " + options.host_code;
  return words;
}

// The command that judges a candidate again on just what it failed on. Empty: it needs no case to
// be refused, or did not fail.
std::string AgainCommand(const EvalOptions& options, const std::string& file,
                         const JudgedCandidate& judged) {
  const Evaluation& evaluation = judged.evaluation;
  const bool drawn = evaluation.failed_on && !std::get_if<Rejected>(&evaluation.outcome) &&
                     !IsInfrastructure(evaluation.outcome);
  if (!drawn) return "";
  const bool timed = std::ranges::any_of(
      evaluation.stages, [](const StageTime& time) { return time.stage > Stage::kVerify; });
  const std::string there =
      options.claim.needs == DeviceFilter{} ? "" : " --needs-model " + Word(evaluation.device.name);
  return fmt::format(
      "warpsmith eval {} {} --depth {} --seed {} --case {}", InputWords(options, file),
      options.coordinator.empty() ? std::string("--device ") + ToString(evaluation.device.kind)
                                  : "--coordinator " + Word(options.coordinator) + there,
      timed ? options.depth : "verify", evaluation.seed,
      Word(OneCase(judged.task, *evaluation.failed_on)));
}

// Returns a sentence if flags replace rules of another project's protocol, or "".
std::string OverridesNote(const EvalOptions& options, Protocol protocol) {
  std::string flags;
  if (options.tolerance) flags += fmt::format(" --tolerance {}", *options.tolerance);
  if (!options.ops.empty()) flags += " --ops " + options.ops;
  if (flags.empty() || protocol == Protocol::kWarpsmith) return "";
  return fmt::format("the protocol {} is changed by{}", ToString(protocol), flags);
}

// What is told of one candidate. `versus`: beside another one, `other`.
Status Tell(const EvalOptions& options, const std::string& file, const JudgedCandidate& judged,
            const std::optional<Versus>& versus, const std::string& other) {
  const std::string again = AgainCommand(options, file, judged);
  const std::string sentence = versus ? Sentence(*versus, other, file) : "";
  const std::string overrides = OverridesNote(options, judged.task.protocol);
  if (options.json) {
    Json beside = {{"file", file}};
    if (!overrides.empty()) beside["protocol_note"] = overrides;
    if (!again.empty()) beside["again"] = again;
    if (versus)
      beside["versus"] = {{"file", other},
                          {"speedup", versus->speedup},
                          {"speedup_low", versus->low},
                          {"speedup_high", versus->high},
                          {"comparison", ToString(versus->comparison)},
                          {"describe", sentence}};
    return WriteStdout(EvaluationJson(judged, beside) + "\n");
  }
  std::string text = WithFileName(options.explain ? Explain(judged) : ShowEvaluation(judged), file);
  if (!overrides.empty()) text += "note: " + overrides + "\n";
  if (!again.empty()) text += "\nto reproduce:\n  " + again + "\n";
  if (const std::string remedy = RemedyFor(judged.evaluation.outcome); !remedy.empty())
    text += "\nThis is a limit of the evaluator: " + remedy + ".\n";
  if (versus) text += "\n" + sentence + "\n";
  return WriteStdout(text);
}

Status CheckTask(const Evaluation& evaluation) {
  const auto* trouble = std::get_if<Infrastructure>(&evaluation.outcome);
  if (trouble != nullptr && trouble->kind == InfrastructureKind::kBadTask)
    return Fail(ErrorCode::kInvalidInput, trouble->detail);
  return {};
}

// One that is edited, with what became of it when it was saved last.
struct Edited {
  WatchedFile file;
  std::optional<Evaluation> last;
};

// The first verdict is told whole, later ones in a line or two: what changed.
Status TellChange(const EvalOptions& options, const Edited& edited, const JudgedCandidate& judged) {
  const std::string& file = edited.file.path();
  if (!edited.last || options.json || options.explain)
    return Tell(options, file, judged, std::nullopt, "");
  std::string text = file + ": " + WithFileName(Describe(judged.evaluation.outcome), file) + "\n";
  if (const auto versus = Compared(*edited.last, judged.evaluation))
    text += "  " + Sentence(*versus, "the previous version", "this version") + "\n";
  if (const std::string again = AgainCommand(options, file, judged); !again.empty())
    text += "  " + again + "\n";
  return WriteStdout(Printable(text));
}

// Judges each file again when it is saved, and all of them when the suite is, until a signal comes.
Result<int> WatchFiles(const EvalOptions& options) {
  if (std::ranges::find(options.files, "-") != options.files.end())
    return Fail(ErrorCode::kInvalidInput, "--watch needs a file, not the standard input");
  std::error_code error;
  const auto is_folder = [&](const std::string& file) {
    return std::filesystem::is_directory(file, error);
  };
  if (options.join || std::ranges::any_of(options.files, is_folder))
    return Fail(ErrorCode::kInvalidInput, "--watch needs candidates that are one file each");
  const StopSignals signals;
  ASSIGN_OR_RETURN(JudgingOrders orders, OrdersFor(options));
  ASSIGN_OR_RETURN(const auto judge, StartJudge(options.device, orders));
  WatchedFile suite(options.suite);
  std::vector<Edited> all;
  for (const std::string& file : options.files) {
    RETURN_IF_ERROR(ReadCandidate({file}));
    all.push_back({WatchedFile(file), std::nullopt});
  }
  constexpr Duration kLook = std::chrono::milliseconds(100);
  for (; !signals.requested(); WaitForStop(signals, kLook)) {
    if (suite.Take()) {
      auto read = OrdersFor(options);
      if (!read) {
        fmt::print(stderr, "warpsmith: {}\n", read.error().message);
        continue;
      }
      orders = std::move(*read);
      for (Edited& edited : all) edited.file = WatchedFile(edited.file.path());
    }
    for (Edited& edited : all) {
      const auto saved = edited.file.Take();
      if (!saved) continue;
      const auto text = WithFilesBeside(options, *orders.task, edited.file.path(), *saved);
      if (!text) {
        fmt::print(stderr, "warpsmith: {}\n", text.error().message);
        continue;
      }
      JudgingOrders order = orders;
      order.candidates = {*text};
      // Whether that is mended: luck with other content would say nothing.
      if (edited.last && edited.last->failed_on && options.seed == 0) {
        order.seed = edited.last->seed;
        order.failed_on = edited.last->failed_on;
      }
      order.show = [&](size_t, const Evaluation& evaluation) -> Status {
        RETURN_IF_ERROR(CheckTask(evaluation));
        RETURN_IF_ERROR(TellChange(options, edited, {evaluation, *text, *orders.task}));
        edited.last = evaluation;
        return {};
      };
      if (const Status judged = JudgeBy(*judge, signals, std::move(order)); !judged) {
        if (signals.requested()) return 0;
        if (judged.error().code != ErrorCode::kInvalidInput) return tl::unexpected(judged.error());
        fmt::print(stderr, "warpsmith: {}\n", judged.error().message);  // until the suite is mended
      }
    }
  }
  return 0;
}

}  // namespace

Result<int> RunEval(const EvalOptions& given) {
  ASSIGN_OR_RETURN(const EvalOptions options, WithCandidatesInFiles(given));
  if (options.watch) return WatchFiles(options);
  ASSIGN_OR_RETURN(JudgingOrders orders, OrdersFor(options));
  for (const std::string& file : options.files) {
    ASSIGN_OR_RETURN(std::string text,
                     ReadCandidate(options.join ? options.files : std::vector{file}));
    ASSIGN_OR_RETURN(orders.candidates.emplace_back(),
                     WithFilesBeside(options, *orders.task, file, std::move(text)));
    if (options.join) break;
  }
  if (!options.compile_for.empty())
    return CheckCompilation(options, orders.task, orders.candidates);
  int status = 0;
  std::optional<Evaluation> first;
  orders.show = [&, task = orders.task, candidates = orders.candidates](
                    size_t place, const Evaluation& evaluation) -> Status {
    const std::string& file = options.files[place];
    RETURN_IF_ERROR(CheckTask(evaluation));
    status = std::max(status, EvaluationStatus(evaluation.outcome));
    if (candidates.size() > 1 && !options.json)
      RETURN_IF_ERROR(WriteStdout((place == 0 ? "" : "\n") + file + ": "));
    RETURN_IF_ERROR(Tell(options, file, {evaluation, candidates[place], *task},
                         first ? Compared(*first, evaluation) : std::nullopt, options.files[0]));
    if (place == 0) first = evaluation;
    return {};
  };
  RETURN_IF_ERROR(options.coordinator.empty()
                      ? JudgeHere(std::move(orders), options.device)
                      : JudgeByCoordinator(std::move(orders), options.device, options.coordinator));
  return status;
}

}  // namespace warpsmith
