// The filters that a drawn graph must pass to become a task.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace warpsmith::synthesis {

// The filters are listed in the order in which they run. The last four execute the reference.
enum class Filter : uint8_t {
  kEagerTime,
  kContaminated,
  kDuplicate,
  kPrecision,
  kVariation,
  kAblation,
  kLint
};

struct FilterWords {
  const char* name;  // JSON and the oracle's output use it.
  const char* reason;
};

// The index is the Filter.
constexpr auto kFilterWords = std::to_array<FilterWords>({
    {"eager_time", "the estimated GPU time is outside 0.1 to 10 ms"},
    {"contaminated", "the graph equals or contains a benchmark problem"},
    {"duplicate", "the graph was drawn before"},
    {"precision", "float32 misses the float64 result"},
    {"variation", "the output is nearly constant, or nearly a copy of an input"},
    {"ablation", "an operator can be removed"},
    {"lint", "the lint rejects the task, or an input barely matters"},
});

// It holds the filter that dropped a graph, and is empty for a graph that passed.
using FilterVerdict = std::optional<Filter>;
// The oracle prints this word in place of a filter's name.
constexpr const char* kPassedWord = "passed";

// This is the input of the filters that execute the reference.
struct FilterRequest {
  std::string suite;  // This is the text of a suite with one task.
  std::string rounded_reference;
  std::vector<std::string> ablated_references;
  // These are the sizes of the GPU samples by dimension. The first stands for the training case.
  std::vector<std::map<std::string, int64_t>> gpu_samples;
};

}  // namespace warpsmith::synthesis
