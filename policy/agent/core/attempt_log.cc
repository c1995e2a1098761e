#include "policy/agent/core/attempt_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/base/utf8.h"
#include "common/episode/tool_work.h"
#include "common/model/episodes/tool_calls.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// A compiler's first error says more than the verdict's first line.
std::string SummaryLine(std::string_view result) {
  constexpr size_t kMaxLineBytes = 200;
  const size_t error = result.find(" error");
  const bool has_error = result.starts_with("compile_error:") && error != std::string_view::npos;
  if (has_error) result.remove_prefix(result.rfind('\n', error) + 1);
  return fmt::format("{}{}", has_error ? "compile_error: " : "",
                     Utf8Prefix(result, std::min(result.find('\n'), kMaxLineBytes)));
}

double MeanOfTimed(const std::vector<const AttemptLog::Kernel*>& attempts,
                   double AttemptLog::Kernel::*speedup) {
  double sum = 0;
  int timed = 0;
  for (const AttemptLog::Kernel* attempt : attempts) {
    sum += attempt->*speedup;
    timed += attempt->*speedup > 0 ? 1 : 0;
  }
  return timed > 0 ? sum / timed : 0;
}

Comparison MajorityComparison(const std::vector<const AttemptLog::Kernel*>& attempts) {
  const auto timed = std::ranges::count_if(
      attempts, [](const AttemptLog::Kernel* attempt) { return attempt->over_opponent > 0; });
  for (const Comparison comparison : {Comparison::kFaster, Comparison::kSlower})
    if (2 * std::ranges::count(attempts, comparison, &AttemptLog::Kernel::comparison) > timed)
      return comparison;
  return Comparison::kTie;
}

// All speed-ups rank kernels alike, but the agent sees the last one that a kernel has.
bool IsBetter(const AttemptLog::Kernel& one, const AttemptLog::Kernel& other) {
  auto speedup = &AttemptLog::Kernel::speedup;
  for (const auto shown : {&AttemptLog::Kernel::over_faster, &AttemptLog::Kernel::over_opponent})
    if (one.*shown > 0 && other.*shown > 0) speedup = shown;
  return std::tuple(one.*speedup, one.resized_speedup, one.attempt) >
         std::tuple(other.*speedup, other.resized_speedup, other.attempt);
}

}  // namespace

ToolRequest EvaluationRequest(const std::string& command, const std::string& candidate,
                              const AttemptOptions& options) {
  Json arguments{{"candidate", candidate}, {"file", options.file}};
  if (!options.label.empty()) arguments["label"] = options.label;
  if (options.only_case != 0) arguments["case"] = options.only_case;
  if (!options.look.empty()) arguments["index"] = options.look;
  return {command, JsonLine(arguments)};
}

void AttemptLog::Add(const ToolCall& evaluation, const OpponentTiming& timing) {
  const Json arguments = ParseServerJson(evaluation.arguments);
  const std::string label = TextIn(arguments, "label");
  calls_.push_back(evaluation);
  text_ += fmt::format("{} {}{}{}: {}\n", size(), evaluation.name, label.empty() ? "" : " ", label,
                       SummaryLine(evaluation.result));
  const auto wanted = ReadCall({evaluation.name, evaluation.arguments});
  kernels_.push_back({size(), wanted ? wanted->candidate : "", TextIn(arguments, "file"),
                      evaluation.speedup, evaluation.over_faster, evaluation.resized_to,
                      evaluation.resized_speedup, evaluation.language, timing.speedup,
                      timing.comparison});
  if (Refutes(evaluation)) refuted_.insert(kernels_.back().source);
  ChooseBest();
}

void AttemptLog::ChooseBest() {
  std::map<std::string_view, std::vector<const Kernel*>> attempts_of;
  std::string_view other_sizes;
  for (const Kernel& kernel : kernels_) {
    if (!calls_[kernel.attempt - 1].correct || refuted_.contains(kernel.source)) continue;
    if (other_sizes.empty()) other_sizes = kernel.resized_to;
    if (kernel.resized_to.empty() || kernel.resized_to == other_sizes)
      attempts_of[kernel.source].push_back(&kernel);
  }
  best_.reset();
  for (const auto& [source, attempts] : attempts_of) {
    // The last attempt that was timed stands for all.
    Kernel mean = **std::ranges::max_element(attempts, {}, [](const Kernel* one) {
      return std::tuple(one->speedup > 0, one->resized_speedup > 0, one->attempt);
    });
    mean.speedup = MeanOfTimed(attempts, &Kernel::speedup);
    mean.over_faster = MeanOfTimed(attempts, &Kernel::over_faster);
    mean.resized_speedup = MeanOfTimed(attempts, &Kernel::resized_speedup);
    mean.over_opponent = MeanOfTimed(attempts, &Kernel::over_opponent);
    mean.comparison = MajorityComparison(attempts);
    if (!best_ || IsBetter(mean, *best_)) best_ = std::move(mean);
  }
}

int64_t AttemptLog::used() const {
  const int64_t failures = std::ranges::count(calls_, true, &ToolCall::failed);
  return std::ssize(calls_) - std::min<int64_t>(failures, kFreeFailures);
}

std::optional<AttemptLog::Kernel> AttemptLog::Answer() const {
  if (best_) return best_;
  for (size_t i = size(); i-- > 0;)
    if (!calls_[i].failed && !calls_[i].inconclusive) return kernels_[i];
  return std::nullopt;
}

bool AttemptLog::LacksVerdict() const { return !best_ && !calls_.empty() && calls_.back().failed; }

std::string AttemptLog::Standing() const {
  if (!best_) return "No kernel has been correct.";
  if (best_->speedup == 0 && best_->resized_speedup > 0)
    return fmt::format(
        "The best kernel is that of attempt {}, with a speed-up of {:.2f} at {}. Any kernel "
        "that is timed on the task's cases ranks above it.",
        best_->attempt, best_->resized_speedup, best_->resized_to);
  if (best_->speedup == 0)
    return fmt::format("The best kernel is that of attempt {}, which was not timed.",
                       best_->attempt);
  const bool is_compared = best_->over_opponent > 0;
  std::vector<size_t> timed;
  for (const Kernel& kernel : kernels_)
    if (kernel.source == best_->source && (is_compared ? kernel.over_opponent : kernel.speedup) > 0)
      timed.push_back(kernel.attempt);
  const double over_pytorch = best_->over_faster > 0 ? best_->over_faster : best_->speedup;
  std::string over, verdict;
  if (is_compared) {
    over = " over " + opponent_;
    verdict = best_->comparison == Comparison::kFaster   ? " It beats " + opponent_ + "."
              : best_->comparison == Comparison::kSlower ? " It is slower."
                                                         : " That is a tie within the noise.";
  } else if (!opponent_.empty()) {
    over = " over PyTorch";
    verdict = " It has not been compared with " + opponent_ + ".";
  }
  return fmt::format(
      "The best kernel is that of attempt {}, with a speed-up of {:.2f}{}{}.{}", best_->attempt,
      is_compared ? best_->over_opponent : over_pytorch, over,
      timed.size() > 1 ? fmt::format(", the mean of attempts {}", fmt::join(timed, ", ")) : "",
      verdict);
}

}  // namespace warpsmith
