// Draws graphs until enough of them pass all filters, and writes them as suites
// (docs/tasks.md#synthesizing). It is pure except for the two callbacks.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/suite/filter.h"
#include "tools/synthesis/decontamination.h"
#include "tools/synthesis/split.h"

namespace warpsmith::synthesis {

// A run takes at most this many tasks.
constexpr size_t kMaxSynthesizedTasks = 100'000;

struct SynthesisCounts {
  size_t drawn = 0;
  std::array<size_t, kFilterWords.size()> dropped{};  // The index is the Filter.
  std::array<size_t, kSplits.size()> tasks{};         // The index is the Split.

  [[nodiscard]] size_t kept() const { return tasks[0] + tasks[1] + tasks[2]; }
  bool operator==(const SynthesisCounts&) const = default;
};

struct SynthesisSettings {
  uint64_t seed = 0;
  size_t count = 0;
  // Graphs with an operator of another family are skipped and not counted. An empty set allows all.
  std::set<std::string> families;
  ExcludedGraphs excluded;
  // It runs the filters that execute references, and returns one verdict per request.
  std::function<Result<std::vector<FilterVerdict>>(std::span<const FilterRequest>)> execute;
  // It is called after each batch of requests except the last, and may be empty.
  std::function<void(const SynthesisCounts&)> progress;
  size_t max_batch = 500;  // The result does not depend on it.
};

struct SynthesizedSuites {
  SynthesisCounts counts;  // `drawn` equals the sum of the dropped graphs and the tasks.
  std::map<std::string, std::string> files;  // It maps a name such as "train-01.yaml" to its text.
};

// Keeps the first `count` graphs of the seed that pass, so a smaller count gives a subset of the
// graphs. Returns the errors of `execute`, and kInternal if it rejects nearly every task. Returns
// kInvalidInput for an unknown family, and if the families have too few distinct graphs.
[[nodiscard]] Result<SynthesizedSuites> Synthesize(const SynthesisSettings& settings);

}  // namespace warpsmith::synthesis
