#include "common/model/runs/run_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>

#include "common/model/episodes/agent_steps.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/rewards/episode_reward.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/runs/checkpoint_disk.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/validation.h"
#include "common/model/tasks/task_packs.h"
#include "schema/plan.h"

namespace warpsmith {
namespace {

constexpr AlgorithmNumber<int> kIntegers[] = {
    {"turns", &Algorithm::turns, 1, kMaxSteps / 2},  // a generation and its evaluation each
    {"group", &Algorithm::group, 2, 1024},           // leaving one out needs another
    {"batch_episodes", &Algorithm::batch_episodes, 2, 65536},
    {"staleness", &Algorithm::staleness, 0, 1024},
    {"epochs", &Algorithm::epochs, 1, 64},
    {"checkpoint_steps", &Algorithm::checkpoint_steps, 1, 1000},
    {"minibatches", &Algorithm::minibatches, 1, 65536},
    {"max_replaced_groups", &Algorithm::max_replaced_groups, 0, kMaxReplacedGroups},
    {"lr_warmup_steps", &Algorithm::lr_warmup_steps, 0, 1'000'000},
    {"lr_decay_steps", &Algorithm::lr_decay_steps, 0, 1'000'000},
};
constexpr AlgorithmNumber<double> kReals[] = {
    {"learning_rate", &Algorithm::learning_rate, 0, 1},
    {"clip_low", &Algorithm::clip_low, 0, 1},
    {"clip_high", &Algorithm::clip_high, 0, 10},
    {"importance_cap", &Algorithm::importance_cap, 1, 1000},
    {"entropy", &Algorithm::entropy, 0, 10},
    {"discount", &Algorithm::discount, 0, 1},
    {"kl", &Algorithm::kl, 0, 10},
    {"critic_learning_rate", &Algorithm::critic_learning_rate, 1e-12, 1},
    {"gae_lambda", &Algorithm::gae_lambda, 0, 1},
    {"min_reward", &Algorithm::min_reward, 0, 1000},
    {"min_lr_ratio", &Algorithm::min_lr_ratio, 0, 1},
    {"mismatch_min_ratio", &Algorithm::mismatch_min_ratio, 0, 1},
    {"mismatch_max_ratio", &Algorithm::mismatch_max_ratio, 0, 1000},
    {"mismatch_min_token_ratio", &Algorithm::mismatch_min_token_ratio, 0, 1},
    {"holdout_fraction", &Algorithm::holdout_fraction, 0, 0.5},
    {"weight_decay", &Algorithm::weight_decay, 0, 10},
};
constexpr std::string_view kTunings[] = {"lora", "full"};
constexpr std::string_view kAdvantages[] = {"trloo", "trloo_to_go", "trloo_discounted",
                                            "grpo",  "shuffled",    "entropic"};
constexpr auto kOtherLosses = std::to_array<std::string_view>({"gspo", "cispo"});
constexpr std::string_view kKlReferences[] = {"start", "base"};

template <typename T>
Status CheckNumber(std::string_view name, T value, T low, T high) {
  if (value >= low && value <= high) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("algorithm.{}: {} is not in {} to {}", name, value, low, high));
}

Status CheckWord(std::string_view field, const std::string& word,
                 std::span<const std::string_view> known) {
  if (std::find(known.begin(), known.end(), word) != known.end()) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{}: '{}' is not one of {}", field, word, fmt::join(known, ", ")));
}

bool IsFrozenModel(const RunSpec& spec) { return TrainsLanguageModel(spec) && !KeepsHistory(spec); }

Status CheckHistorySettings(const CheckpointSettings& settings) {
  if (settings.every_steps >= 0 && settings.every_steps <= kMaxResumableInterval &&
      settings.disk_bytes >= 0 && settings.disk_bytes <= kMaxHistoryBytes)
    return {};
  return Fail(ErrorCode::kInvalidInput, "checkpoints: every_steps or disk_gb is out of range");
}

// The loss uses the model's raw log-probabilities, so the samples must come from them too.
Status CheckSampling(const RunSpec& spec) {
  if (IsFrozenModel(spec)) return {};
  for (const char* setting : {"temperature", "top_p"})
    if (RealOf(PolicyOf(spec), setting) != 1)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("policy.{}: training needs 1; other values are for evaluating frozen "
                              "weights with algorithm.learning_rate 0",
                              setting));
  return {};
}

Status CheckUpdateSettings(const Algorithm& algorithm) {
  if (algorithm.lr_decay != LrDecay::kConstant &&
      algorithm.lr_decay_steps <= algorithm.lr_warmup_steps)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("algorithm.lr_decay_steps: write the step at which the decay ends, "
                            "above lr_warmup_steps ({})",
                            algorithm.lr_warmup_steps));
  if (algorithm.mismatch_max_ratio != 0 && algorithm.mismatch_max_ratio < 1)
    return Fail(ErrorCode::kInvalidInput,
                "algorithm.mismatch_max_ratio: write at least 1, or 0 for no bound");
  return {};
}

// A weight may also name a suite that the submitter has left out, because no task of it was usable.
Status CheckSuiteWeights(const RunSpec& spec) {
  if (spec.suite_weights.empty()) return {};
  std::multiset<std::string_view> weighted;
  for (const SuiteWeight& entry : spec.suite_weights) {
    if (!(entry.weight >= kMinSuiteWeight && entry.weight <= kMaxSuiteWeight))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("suites: the weight {} is not in {} to {}", entry.weight,
                              kMinSuiteWeight, kMaxSuiteWeight));
    weighted.insert(entry.suites.begin(), entry.suites.end());
  }
  for (const Suite& suite : spec.suites)
    if (weighted.count(suite.name) != (IsValidationSuite(spec, suite.name) ? 0U : 1U))
      return Fail(ErrorCode::kInvalidInput,
                  "suites: give each training suite one weight, and validation suites none");
  return {};
}

Status CheckDemonstrations(const RunSpec& spec) {
  if (spec.algorithm.objective != Objective::kSupervised) {
    if (spec.demonstrations.empty() && spec.conversations.empty()) return {};
    return Fail(ErrorCode::kInvalidInput,
                "demonstrations: only a run with algorithm.objective supervised uses them");
  }
  if (!spec.conversations.empty()) {
    if (spec.demonstrations.empty() && spec.conversations.starts_with('/')) return {};
    return Fail(ErrorCode::kInvalidInput,
                "conversations: give an absolute path, and no demonstrations beside it");
  }
  if (spec.demonstrations.empty())
    return Fail(
        ErrorCode::kInvalidInput,
        "demonstrations: supervised fine-tuning needs a file of kernels (docs/training.md#stages)");
  if (ArchiveSizeOf(PolicyOf(spec)) > 0)
    return Fail(ErrorCode::kInvalidInput,
                "policy.archive: write 0 for supervised fine-tuning, whose prompts would otherwise "
                "hold the demonstrations");
  std::set<TaskId> shown;
  for (const Demonstration& one : spec.demonstrations) {
    if (one.candidates.empty() || std::ranges::any_of(one.candidates, &std::string::empty))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("demonstrations: one of task {} has an empty kernel or none",
                              one.task.value()));
    if (!one.reasoning.empty() && one.reasoning.size() != one.candidates.size())
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("demonstrations: one of task {} lacks one reasoning per kernel",
                              one.task.value()));
    shown.insert(one.task);
  }
  for (const Task* task : TrainingTasks(spec))
    if (!shown.contains(task->id))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("demonstrations: task {} has none", task->id.value()));
  return {};
}

Status CheckPromptForm(const RunSpec& spec) {
  const auto form = spec.policy_settings.find("form");
  if (form == spec.policy_settings.end() || !form->second.ends_with("model_new")) return {};
  for (const Task* task : AllTasks(spec))
    if (!task->problem)
      return Fail(
          ErrorCode::kInvalidInput,
          fmt::format("policy.form: task {} has no KernelBench problem; write triton, plan or "
                      "launcher, or make the suite with `warpsmith import kernelbench`",
                      task->id.value()));
  return {};
}

Status CheckAgent(const RunSpec& spec) {
  const auto refuse = [](const std::string& why) { return Fail(ErrorCode::kInvalidInput, why); };
  if (!spec.policy_settings.contains("agent")) {
    for (const std::string setting : {"model_calls", "time_limit_s"})
      if (spec.policy_settings.contains(setting))
        return refuse("policy." + setting + ": only a policy with an `agent` has this setting");
    return {};
  }
  if (spec.algorithm.turns != 1)
    return refuse(
        "algorithm.turns: an agent gives one answer per episode; write 1, and limit its "
        "evaluations with policy.tool_calls");
  if (NumberOf(PolicyOf(spec), "tool_calls") == 0)
    return refuse("policy.tool_calls: an agent needs at least one evaluation");
  if (std::ranges::any_of(ToolsOf(PolicyOf(spec)), [](const Tool* tool) {
        return std::ranges::count(kAgentQueries, tool->name) == 0;
      }))
    return refuse(
        "policy.tools: an agent brings its own tools; list only baseline, inductor or generate");
  if (ContinuesFromArchive(PolicyOf(spec)))
    return refuse(
        "policy.archive_choice: an agent cannot continue from the archive; write diverse");
  if (WordOf(PolicyOf(spec), "reply_format") != "whole")
    return refuse("policy.reply_format: an agent edits its own files; remove this setting");
  if (spec.algorithm.objective == Objective::kSupervised)
    return refuse("policy.agent: supervised training runs no agent; name it in the later stages");
  return {};
}

// Returns the first setting that only a trained language model may have, or null.
const char* LanguageModelSetting(const RunSpec& spec) {
  if (spec.algorithm.kl != 0) return "algorithm.kl";
  if (!spec.algorithm.reward_function.empty()) return "algorithm.reward_function";
  if (spec.algorithm.holdout_fraction != 0) return "algorithm.holdout_fraction";
  if (!spec.algorithm.loss.empty()) return "algorithm.loss";
  if (spec.algorithm.weight_decay != 0) return "algorithm.weight_decay";
  if (spec.algorithm.minibatches != 1) return "algorithm.minibatches";
  if (spec.algorithm.lr_warmup_steps != 0) return "algorithm.lr_warmup_steps";
  if (spec.algorithm.lr_decay != LrDecay::kConstant) return "algorithm.lr_decay";
  if (spec.algorithm.mismatch_min_ratio != 0) return "algorithm.mismatch_min_ratio";
  if (spec.algorithm.mismatch_max_ratio != 0) return "algorithm.mismatch_max_ratio";
  if (spec.algorithm.mismatch_min_token_ratio != 0) return "algorithm.mismatch_min_token_ratio";
  if (spec.algorithm.objective != Objective::kRl) return "algorithm.objective";
  if (spec.checkpoints != CheckpointSettings()) return "checkpoints";
  return spec.after_run != RunId{} ? "stages" : nullptr;
}

}  // namespace

std::span<const AlgorithmNumber<int>> AlgorithmIntegers() { return kIntegers; }
std::span<const AlgorithmNumber<double>> AlgorithmReals() { return kReals; }
std::span<const std::string_view> AdvantageNames() { return kAdvantages; }
std::span<const std::string_view> KlReferenceNames() { return kKlReferences; }
std::span<const std::string_view> TuningNames() { return kTunings; }

Status CheckTaskCount(const RunSpec& spec) {
  const size_t count = TaskCount(spec);
  if (count <= kMaxTasksOfRun) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("suites: the run has {} tasks, and the limit is {}; name fewer suites, "
                          "or divide them among several runs",
                          count, kMaxTasksOfRun));
}

Status CheckNoTrivialTasks(const RunSpec& spec) {
  if (!Learns(spec) || spec.algorithm.learning_rate == 0) return {};
  for (const Task* task : AllTasks(spec))
    if (task->allow_trivial)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("suites: task {} has allow_trivial, so a policy cannot train on it; "
                              "remove that field and pass `warpsmith lint`",
                              task->id.value()));
  return {};
}

Status CheckPackedBytes(uint64_t bytes) {
  if (bytes <= kMaxPackBytesOfRun) return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("suites: the run's tasks take {} MiB, and the limit is {} MiB; name "
                          "fewer suites, or divide them among several runs",
                          bytes >> 20, kMaxPackBytesOfRun >> 20));
}

Status CheckPolicyAndAlgorithm(const RunSpec& spec) {
  RETURN_IF_ERROR(CheckPolicy(PolicyOf(spec)));
  RETURN_IF_ERROR(CheckWord("algorithm.advantage", spec.algorithm.advantage, kAdvantages));
  if (const std::string& name = spec.algorithm.episode_reward; !name.empty())
    RETURN_IF_ERROR(CheckWord("algorithm.episode_reward", name, kEpisodeRewards));
  if (const std::string& name = spec.algorithm.loss; !name.empty())
    RETURN_IF_ERROR(CheckWord("algorithm.loss", name, kOtherLosses));
  if (const std::string& name = spec.algorithm.kl_reference; !name.empty())
    RETURN_IF_ERROR(CheckWord("algorithm.kl_reference", name, kKlReferences));
  if (const std::string& name = spec.algorithm.reward_function;
      !name.empty() && !IsPolicyWord(name))
    return Fail(
        ErrorCode::kInvalidInput,
        "algorithm.reward_function: write the name of an entry in the learner's model list");
  if (ContinuesFromArchive(PolicyOf(spec)) && ArchiveSizeOf(PolicyOf(spec)) == 0 &&
      spec.algorithm.objective != Objective::kSupervised)
    return Fail(ErrorCode::kInvalidInput,
                "policy.archive_choice: puct needs a policy.archive of at least 1");
  if (ArchiveParentsOf(PolicyOf(spec)) > 1 && !ContinuesFromArchive(PolicyOf(spec)))
    return Fail(ErrorCode::kInvalidInput,
                "policy.archive_parents: more than 1 needs policy.archive_choice: puct");
  for (const auto& [name, value, low, high] : kIntegers) {
    const bool alone = value == &Algorithm::group && (!Learns(spec) || IsFrozenModel(spec));
    RETURN_IF_ERROR(CheckNumber(name, spec.algorithm.*value, alone ? 1 : low, high));
  }
  for (const auto& [name, value, low, high] : kReals)
    RETURN_IF_ERROR(CheckNumber(name, spec.algorithm.*value, low, high));
  if (spec.budget_steps < 0 ||
      (spec.budget_steps > 0 && (!Learns(spec) || !spec.conversations.empty())))
    return Fail(ErrorCode::kInvalidInput,
                "budget.steps: only a run that trains has steps, and at least one; write "
                "budget.evaluations");
  RETURN_IF_ERROR(CheckBaselines(spec.baselines));
  RETURN_IF_ERROR(CheckRewardFormula(spec.reward_formula));
  if (const char* setting = LanguageModelSetting(spec); setting && !TrainsLanguageModel(spec))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{}: only a {} policy has this setting", setting, kTrainedLlm));
  RETURN_IF_ERROR(CheckSuiteWeights(spec));
  RETURN_IF_ERROR(CheckDemonstrations(spec));
  RETURN_IF_ERROR(CheckPromptForm(spec));
  RETURN_IF_ERROR(CheckAgent(spec));
  RETURN_IF_ERROR(CheckNoTrivialTasks(spec));
  if (!TrainsLanguageModel(spec)) return {};
  RETURN_IF_ERROR(CheckWord("policy.tuning", WordOf(PolicyOf(spec), "tuning"), kTunings));
  RETURN_IF_ERROR(CheckUpdateSettings(spec.algorithm));
  RETURN_IF_ERROR(CheckHistorySettings(spec.checkpoints));
  return CheckSampling(spec);
}

}  // namespace warpsmith
