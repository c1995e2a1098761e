#include "tools/warpsmith/evaluation/versus.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "evaluator/judgement/statistics.h"

namespace warpsmith {

std::optional<Versus> Compared(const Evaluation& one, const Evaluation& other) {
  const Outcome first_timed = WithTimingsAtAnySizes(one.outcome),
                second_timed = WithTimingsAtAnySizes(other.outcome);
  const auto *first = std::get_if<Correct>(&first_timed),
             *second = std::get_if<Correct>(&second_timed);
  if (!first || !second || one.device.kind != other.device.kind ||
      one.device.name != other.device.name)
    return std::nullopt;
  const auto before = MeasurementsAgainst(*first, "eager"),
             after = MeasurementsAgainst(*second, "eager");
  if (before.empty() ||
      !std::ranges::equal(before, after, {}, &Measurement::timed_case, &Measurement::timed_case))
    return std::nullopt;
  // The interval of a sum follows from those of its parts: the distances from their middles to the
  // ends that matter add up as standard errors do (Zou and Donner 2008).
  double log_ratio = 0, below = 0, above = 0, noise = 0;
  for (size_t i = 0; i < before.size(); ++i) {
    const Measurement &a = before[i], &b = after[i];
    log_ratio += std::log(b.speedup / a.speedup);
    below += std::pow(std::log(b.speedup / b.speedup_low), 2) +
             std::pow(std::log(a.speedup_high / a.speedup), 2);
    above += std::pow(std::log(b.speedup_high / b.speedup), 2) +
             std::pow(std::log(a.speedup / a.speedup_low), 2);
    noise += a.noise * a.noise + b.noise * b.noise;
  }
  const auto cases = static_cast<double>(before.size());
  const double middle = log_ratio / cases;
  const Interval interval{middle - std::sqrt(below) / cases, middle,
                          middle + std::sqrt(above) / cases, /*known=*/true};
  return Versus{std::exp(middle), std::exp(interval.low), std::exp(interval.high),
                Compare(interval, /*wilcoxon_p=*/0, std::sqrt(noise) / cases),
                NoiseMargin(std::sqrt(noise) / cases)};
}

std::string Sentence(const Versus& versus, const std::string& one, const std::string& other) {
  const bool second = versus.speedup >= 1;
  const std::string &faster = second ? other : one, &slower = second ? one : other;
  const std::string figures = fmt::format(
      "{:.3f}x the speed of {} (95 % interval {:.3f} to {:.3f}, noise margin {:.1f} %)",
      second ? versus.speedup : 1 / versus.speedup, slower, second ? versus.low : 1 / versus.high,
      second ? versus.high : 1 / versus.low, 100 * versus.margin);
  if (versus.comparison != Comparison::kTie) return faster + " is faster: " + figures;
  return fmt::format("tie: {} measured {}, which is within the noise", faster, figures);
}

}  // namespace warpsmith
