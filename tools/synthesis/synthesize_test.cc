#include "tools/synthesis/synthesize.h"

#include <algorithm>
#include <numeric>
#include <set>

#include "tools/synthesis/testing.h"
#include "tools/synthesis/typed_graph.h"

namespace warpsmith::synthesis {
namespace {

using Verdicts = Result<std::vector<FilterVerdict>>;

// Its executed filters drop every task with a tanh, for its precision.
SynthesisSettings SettingsWithoutTanh(uint64_t seed, size_t count) {
  return {.seed = seed,
          .count = count,
          .excluded = ExcludedGraphs::KernelBench(),
          .execute = [](std::span<const FilterRequest> requests) -> Verdicts {
            std::vector<FilterVerdict> verdicts;
            for (const FilterRequest& request : requests) {
              const bool drops = request.suite.find("torch.tanh") != std::string::npos;
              verdicts.push_back(drops ? Filter::kPrecision : FilterVerdict());
            }
            return verdicts;
          }};
}

// The keys are the splits' names.
std::multimap<std::string, CanonicalGraph> GraphsBySplit(const SynthesizedSuites& suites) {
  std::multimap<std::string, CanonicalGraph> graphs;
  for (const auto& [name, text] : suites.files) {
    const Suite suite = ParseSynthesizedSuite(text).value();
    for (const Task& task : suite.tasks)
      graphs.emplace(name.substr(0, name.find('-')), CanonicalGraphOf(task.reference).value());
  }
  return graphs;
}

TEST(Synthesize, ResultDependsOnTheSeedAndNotOnTheBatchSize) {
  SynthesisSettings settings = SettingsWithoutTanh(3, 150);
  const SynthesizedSuites whole = Synthesize(settings).value();
  settings.max_batch = 7;
  const SynthesizedSuites batched = Synthesize(settings).value();
  EXPECT_EQ(whole.files, batched.files);
  EXPECT_EQ(whole.counts, batched.counts);
  EXPECT_NE(Synthesize(SettingsWithoutTanh(4, 150)).value().counts, whole.counts);

  const SynthesisCounts& counts = whole.counts;
  EXPECT_EQ(counts.kept(), 150u);
  EXPECT_EQ(std::accumulate(counts.dropped.begin(), counts.dropped.end(), counts.kept()),
            counts.drawn);
  for (const Filter filter : {Filter::kContaminated, Filter::kDuplicate, Filter::kPrecision})
    EXPECT_GT(counts.dropped[static_cast<size_t>(filter)], 0u);
  for (const auto& [name, text] : whole.files) EXPECT_EQ(text.find("torch.tanh"), text.npos);
}

TEST(Synthesize, DrawsOnlyTheChosenFamilies) {
  SynthesisSettings settings = SettingsWithoutTanh(3, 60);
  settings.families = {"elementwise", "reduction"};
  const SynthesizedSuites suites = Synthesize(settings).value();
  EXPECT_EQ(suites.counts.kept(), 60u);
  std::set<std::string> families;
  for (const auto& [name, text] : suites.files) {
    const Suite suite = ParseSynthesizedSuite(text).value();
    for (const Task& task : suite.tasks)
      for (const std::string& tag : task.tags)
        if (std::ranges::count(kOperatorFamilies, tag) > 0) families.insert(tag);
  }
  EXPECT_EQ(families, settings.families);
}

TEST(Synthesize, RejectsAnUnknownFamilyAndOneWithTooFewGraphs) {
  SynthesisSettings settings = SettingsWithoutTanh(3, 60);
  for (const auto& [family, message] : {std::pair{"gemm", "not a family"}, {"scan", "give only"}}) {
    settings.families = {family};
    const auto suites = Synthesize(settings);
    ASSERT_FALSE(suites.has_value());
    EXPECT_EQ(suites.error().code, ErrorCode::kInvalidInput);
    EXPECT_NE(suites.error().message.find(message), std::string::npos) << suites.error().message;
  }
}

TEST(Synthesize, TestSetsStayUnseenAcrossSeeds) {
  const ExcludedGraphs kernelbench = ExcludedGraphs::KernelBench();
  std::map<uint64_t, std::string> split_by_hash;
  std::set<std::string> splits;
  std::set<std::pair<std::string, std::string>> trained_pairs;
  std::vector<CanonicalGraph> pair_tests;
  for (const uint64_t seed : {1, 2}) {
    std::set<uint64_t> hashes;
    for (const auto& [split, graph] :
         GraphsBySplit(Synthesize(SettingsWithoutTanh(seed, 150)).value())) {
      EXPECT_FALSE(kernelbench.Contaminate(graph));
      EXPECT_TRUE(hashes.insert(GraphHash(graph)).second);
      EXPECT_EQ(split_by_hash.emplace(GraphHash(graph), split).first->second, split);
      splits.insert(split);
      if (split == "pairs") pair_tests.push_back(graph);
      if (split != "train") continue;
      for (const CanonicalOperator& consumer : graph)
        for (const CanonicalEdge& edge : consumer.operands)
          trained_pairs.emplace(graph[edge.producer].name, consumer.name);
    }
  }
  EXPECT_EQ(splits.size(), kSplits.size());
  for (const CanonicalGraph& graph : pair_tests) {
    bool unseen = false;
    for (const CanonicalOperator& consumer : graph)
      for (const CanonicalEdge& edge : consumer.operands)
        unseen |= !trained_pairs.contains({graph[edge.producer].name, consumer.name});
    EXPECT_TRUE(unseen);
  }
}

TEST(Synthesize, NeverKeepsAnExcludedGraph) {
  SynthesisSettings settings = SettingsWithoutTanh(5, 20);
  std::set<uint64_t> first;
  for (const auto& [split, graph] : GraphsBySplit(Synthesize(settings).value())) {
    settings.excluded.Add(graph);
    first.insert(GraphHash(graph));
  }
  for (const auto& [split, graph] : GraphsBySplit(Synthesize(settings).value()))
    EXPECT_FALSE(first.contains(GraphHash(graph)));
}

TEST(Synthesize, StopsIfTheExecutedFiltersFailOrRejectEverything) {
  SynthesisSettings settings = SettingsWithoutTanh(1, 10);
  settings.execute = [](auto) -> Verdicts { return Fail(ErrorCode::kExhausted, "no memory"); };
  EXPECT_EQ(Synthesize(settings).error().code, ErrorCode::kExhausted);
  settings.execute = [](auto requests) -> Verdicts {
    return std::vector<FilterVerdict>(requests.size(), Filter::kLint);
  };
  EXPECT_EQ(Synthesize(settings).error().code, ErrorCode::kInternal);
}

}  // namespace
}  // namespace warpsmith::synthesis
