// Each configuration is verified on each listed case, at any depth. Only the measured one also gets
// the input patterns and the unlisted case. Several autotuners vary one at a time. A configuration
// that exceeds a resource or fails in ptxas is skipped, as in Triton.
//
// A record's `tuned` counts these configurations as `unchecked`: those that time out or meet a
// limit, all after the third timeout or after number 256, and, except in a confirmation, those
// beyond a GPU's three minutes of compilation. Direct execution verifies configurations without
// counting them.
#include "evaluator/oracle/other_configs.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "evaluator/oracle/verify.h"

namespace warpsmith {
namespace {

constexpr uint32_t kMaxVerifiedConfigs = 256;
// Each timeout costs the run's limit and a new runner.
constexpr int kMaxConfigTimeouts = 2;
// The host device reports a slow run as its own limit. Such a run counts as a timeout.
constexpr Duration kLongRun = std::chrono::seconds(1);

Outcome WithConfig(Outcome outcome, const std::string& config) {
  if (std::string* text = MessageOf(outcome))
    *text += (text->empty() ? "with " : "; with ") + config + ", which Triton's autotuner may pick";
  return outcome;
}

bool TritonSkips(const Outcome& failure) {
  return std::holds_alternative<ResourceError>(failure) || CauseOf(failure) == Cause::kPtxas;
}

class ConfigVerifier {
 public:
  ConfigVerifier(Bench& bench, const EvaluationSteps& steps)
      : bench_(bench), task_(bench.known.task()), is_confirmation_(steps.fresh_process) {}

  Ending VerifyRecorded(size_t index) {
    const Dims& dims = bench_.case_at(index).dims;
    const std::vector<Tuning> tunings = bench_.plans.TuningsOf(task_, dims);
    if (tunings.empty()) return std::nullopt;
    const TunedConfigs picked = bench_.plans.SelectedConfigs(task_, dims);
    progress_.clear();
    for (size_t i = 0; i < tunings.size(); ++i) {
      const std::string& name = tunings[i].configs[picked[i]];
      progress_.push_back({.kernel = tunings[i].kernel, .picked = name, .total = tunings[i].total});
      progress_.back().results[name] = true;
    }
    Ending ending;
    for (uint32_t first = 0;
         !ending && first < kMaxVerifiedConfigs && timeouts_ <= kMaxConfigTimeouts;) {
      bench_.plans.SetFirstConfig(first);
      ending = VerifyRecording(index, first);
    }
    bench_.plans.SetFirstConfig(0);
    bench_.plans.Select(task_, dims, picked);
    Count();
    return ending;
  }

  // The process gives every autotuner only its configuration number `first_config`, from 1.
  Ending VerifyDirect(size_t index) {
    if (bench_.compiled.direct_source.find("autotune") == std::string::npos) return std::nullopt;
    Ending ending;
    for (uint32_t number = 1;
         !ending && number <= kMaxVerifiedConfigs && timeouts_ <= kMaxConfigTimeouts; ++number) {
      bench_.plans.SetFirstConfig(number);
      Ending failure = Verify(index);
      if (!failure) continue;
      if (CauseOf(*failure) == Cause::kNoSuchConfig) break;
      ending = Blame(std::move(*failure), index, "configuration " + std::to_string(number));
    }
    bench_.plans.SetFirstConfig(0);
    return ending;
  }

  void Report(std::vector<TunedKernel>& tuned) const {
    for (TunedKernel& one : tuned)
      if (const auto found = counts_.find(one.kernel); found != counts_.end()) {
        one.verified = found->second.verified;
        one.unchecked = found->second.unchecked;
      }
  }

 private:
  // The state of one tuning in the current case.
  struct Progress {
    std::string kernel;
    std::string picked;
    uint32_t total = 0;
    uint32_t recorded = 0;  // The recordings so far hold all configurations before this index.
    uint32_t inconclusive = 0;
    std::map<std::string, bool> results = {};  // This says whether a configuration was correct.
  };
  // These are a kernel's largest numbers in any case.
  struct Counts {
    uint32_t verified = 0;
    uint32_t unchecked = 0;
  };

  // A confirmation gives each configuration the time that the picked one had.
  Ending Verify(size_t index) {
    if (is_confirmation_) bench_.allowance = VerifyAllowance(bench_.device.facts().kind);
    return VerifyCase(bench_, index, false);
  }

  // Verifies the recording that starts at `first`, and advances that index to the next one's.
  Ending VerifyRecording(size_t index, uint32_t& first) {
    const Dims& dims = bench_.case_at(index).dims;
    const uint32_t begin = std::exchange(first, kMaxVerifiedConfigs);
    const auto continue_at = [&](uint32_t next, const Progress& one) {
      if (next < one.total) first = std::min(first, std::max(next, begin + 1));
    };
    const std::vector<Tuning> tunings = bench_.plans.TuningsOf(task_, dims);
    // Host code that reads `best_config` can launch other kernels with another configuration.
    if (!std::ranges::equal(tunings, progress_, {}, &Tuning::kernel, &Progress::kernel)) {
      for (const Progress& one : progress_) continue_at(begin + kMaxTunedConfigs, one);
      Ending failure = Verify(index);
      if (!failure) return std::nullopt;
      return Blame(std::move(*failure), index,
                   "one of the configurations from number " + std::to_string(begin + 1) + " on");
    }
    TunedConfigs base = FirstConfigs(tunings);
    for (size_t i = 0; i < tunings.size(); ++i) {
      const std::vector<std::string>& names = tunings[i].configs;
      if (const auto same = std::ranges::find(names, progress_[i].picked); same != names.end())
        base[i] = static_cast<uint32_t>(same - names.begin());
      if (uint32_t& recorded = progress_[i].recorded; begin <= recorded)
        recorded = std::max(recorded, tunings[i].next);
      continue_at(tunings[i].next, progress_[i]);
    }
    for (size_t i = 0; i < tunings.size(); ++i) {
      TunedConfigs tried = base;
      for (tried[i] = 0; tried[i] < tunings[i].configs.size(); ++tried[i])
        if (!tunings[i].configs[tried[i]].empty())
          if (auto ending = VerifySelection(index, tunings, tried)) return ending;
    }
    return std::nullopt;
  }

  // Verifies the selection unless all of its configurations have a result.
  Ending VerifySelection(size_t index, const std::vector<Tuning>& tunings,
                         const TunedConfigs& configs) {
    std::vector<size_t> fresh;
    std::string names;
    for (size_t i = 0; i < tunings.size(); ++i) {
      const std::string& name = tunings[i].configs[configs[i]];
      if (progress_[i].results.contains(name)) continue;
      fresh.push_back(i);
      names += (names.empty() ? "" : " and ") + TunedKernelName(tunings[i].kernel, name);
    }
    if (fresh.empty()) return std::nullopt;
    bench_.plans.Select(task_, bench_.case_at(index).dims, configs);
    Ending failure = timeouts_ > kMaxConfigTimeouts ? Ending(Timeout{}) : Verify(index);
    for (const size_t i : fresh) {
      progress_[i].results[tunings[i].configs[configs[i]]] = !failure;
      if (failure && !TritonSkips(*failure)) ++progress_[i].inconclusive;
    }
    return failure ? Blame(std::move(*failure), index, names) : std::nullopt;
  }

  // Returns how a configuration's failure ends the evaluation, or nothing if it is not a fault.
  Ending Blame(Outcome failure, size_t index, const std::string& config) {
    if (std::holds_alternative<Timeout>(failure) ||
        (MeetsALimit(failure) && bench_.runner.last_wait() > kLongRun)) {
      ++timeouts_;
      return std::nullopt;
    }
    if (TritonSkips(failure) || MeetsALimit(failure)) return std::nullopt;
    // A solution may assert what holds for its problem's own sizes.
    const Case& judged = bench_.case_at(index);
    const bool refuses = std::holds_alternative<LaunchError>(failure) ||
                         std::holds_alternative<CompileError>(failure);
    if (refuses && MayResize(task_, bench_.device.facts().kind) &&
        judged.dims != task_.cuda_cases.front().dims)
      return std::nullopt;
    if (!bench_.trial || bench_.trial->judged_case != judged) bench_.trial = TrialOf(task_, judged);
    bench_.trial->config = config;
    return WithConfig(std::move(failure), config);
  }

  void Count() {
    for (const Progress& one : progress_) {
      Counts& counts = counts_[one.kernel];
      const auto correct = std::ranges::count_if(one.results, [](auto& r) { return r.second; });
      const uint32_t omitted = one.total - std::min(one.recorded, one.total);
      counts.verified = std::max(counts.verified, static_cast<uint32_t>(correct));
      counts.unchecked = std::max(counts.unchecked, omitted + one.inconclusive);
    }
  }

  Bench& bench_;
  const Task& task_;
  const bool is_confirmation_;
  std::vector<Progress> progress_;
  std::map<std::string, Counts> counts_;
  int timeouts_ = 0;
};

}  // namespace

Ending VerifyOtherConfigs(Bench& bench, const EvaluationSteps& steps,
                          std::vector<TunedKernel>& tuned) {
  // The later checks and the record depend only on the picked configurations.
  const std::map<size_t, double> verified_us = bench.verified_us;
  const uint32_t verified = bench.verified;
  const VerifyAllowance allowance =
      std::exchange(bench.allowance, VerifyAllowance(bench.device.facts().kind));
  ConfigVerifier verifier(bench, steps);
  for (const size_t index : steps.verify)
    if (auto ending =
            bench.is_direct() ? verifier.VerifyDirect(index) : verifier.VerifyRecorded(index))
      return ending;
  verifier.Report(tuned);
  bench.verified_us = verified_us;
  bench.verified = verified;
  bench.allowance = allowance;
  return std::nullopt;
}

}  // namespace warpsmith
