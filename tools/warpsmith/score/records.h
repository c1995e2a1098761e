// The data that the stages of `warpsmith score` pass to each other.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "schema/outcome.h"
#include "schema/task.h"
#include "schema/trajectory.h"

namespace warpsmith {

// This is part of the key of each stored verdict. Raise it when an unchanged task is judged or
// timed differently, so that earlier verdicts are not reused. Releases up to 0.7 have none.
constexpr int kEvaluationRules = 3;

// The part of an evaluation that the scores need.
struct AnswerVerdict {
  std::string outcome = "infrastructure";  // This is an OutcomeName.
  std::string message = {};
  Cause cause = Cause::kOther;
  std::string device = {};   // This is the device's name.
  bool bad_task = false;     // The task itself caused the infrastructure failure.
  bool unsupported = false;  // The answer is valid code that this release cannot judge.
  std::string remedy = {};   // It names the flag or device that would judge such an answer.
  bool compile_timeout = false;
  bool direct = false;   // The answer ran directly.
  bool resized = false;  // The answer was timed at other sizes than its problem's other answers.
  std::map<std::string, double> speedups = {};          // The keys name the baselines.
  std::map<std::string, std::string> missing_why = {};  // The keys name untimed baselines.

  [[nodiscard]] static AnswerVerdict Of(const Outcome& judged, std::string device_name = {});
  [[nodiscard]] static AnswerVerdict Of(const Evaluation& evaluation);
  [[nodiscard]] bool correct() const { return outcome == "correct"; }
  [[nodiscard]] bool failed_to_evaluate() const { return outcome == "infrastructure"; }
  [[nodiscard]] bool worth_retrying() const { return failed_to_evaluate() && !unsupported; }
};

struct AnswerTurn {
  std::optional<std::string> candidate = {};  // It is absent if the model's server failed.
  AnswerVerdict verdict = {};
};

// One sample: a file, a JSON line, or a model's episode.
struct ScoreAnswer {
  std::string source;
  std::vector<AnswerTurn> turns = {};
  Spending spent = {};
};

struct ScoreProblem {
  TaskId id;
  std::string level;
  std::filesystem::path file = {};  // It is empty for a task of a suite.
  std::string digest = {};          // It changes when the problem does.
  std::optional<Task> task = {};    // A file has none until it is imported.
  std::string unusable = {};        // This is the reason, or empty.
  std::vector<ScoreAnswer> answers = {};
  SetAsideReason unusable_kind = SetAsideReason::kBadTask;

  [[nodiscard]] bool usable() const { return task && unusable.empty(); }
  // Returns the names by which an answer or --problems refers to the problem.
  [[nodiscard]] std::vector<std::string> Names() const;
  // Makes a usable problem unusable if any verdict blames the task, and returns whether it did.
  // One such verdict is enough, because other answers may fail before they reach the fault.
  bool MarkIfBadTask();
};

// An answer that belongs to no problem.
struct StrayAnswer {
  std::string source;
  std::string why;
  bool unreadable = false;
};

struct ScoreSheet {
  std::string name = {};                    // It names the model or the answers.
  std::string device = {};                  // This is a DeviceKind's word.
  std::vector<std::string> baselines = {};  // These are timed in addition to eager PyTorch.
  std::string dtype = {};                   // If set, the problems are cast to it.
  std::optional<double> tolerance = {};     // Without it, each task keeps its own.
  Depth depth = Depth::kMeasure;
  std::vector<ScoreProblem> problems = {};
  std::vector<StrayAnswer> strays = {};
  std::vector<std::string> warnings = {};
  std::vector<SetAsideItems> unusable_replies = {};
  int64_t spoiled_answers = 0;  // These lack a verdict because of such a reply.
  Spending discarded = {};      // A provider billed this, and no answer holds it.
  // Earlier calls stored these in the output folder.
  int64_t reused_answers = 0;
  int64_t reused_evaluations = 0;
};

// Returns the protocols of the usable problems, each once.
[[nodiscard]] std::vector<Protocol> ProtocolsOf(const ScoreSheet& sheet);

// Returns `text` as a name for a task or a folder.
[[nodiscard]] std::string ScoreSlug(std::string text);
// Returns the slug, which ends in a hash of `text` if that is too long or not ASCII.
[[nodiscard]] std::string ScoreName(const std::string& text);

}  // namespace warpsmith
