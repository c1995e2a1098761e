// The search for one task's fastest candidate on one model of device. Pure.
//
// It proposes no source twice, and it may propose several before their results arrive.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/base/result.h"
#include "generator/fusion/choices.h"
#include "policy/search/core/explored_paths.h"
#include "policy/search/core/neighbors.h"
#include "policy/search/core/scores.h"
#include "policy/search/core/shared_effects.h"
#include "schema/outcome.h"

namespace warpsmith::search {

// Writes the source for the given choices, or refuses them. Equal choices give equal results.
using Space = std::function<Result<std::string>(fusion::Choices&)>;

enum class Strategy : uint8_t {
  kClimb,   // It starts from the heuristic, and changes decisions of the best candidates.
  kRandom,  // It draws every decision uniformly from the values that lead to something new.
};

struct Proposal {
  std::string source;
  Path path;
  std::vector<std::string> schedule = {};  // It has every decision as NAME=VALUE.
};

// Identifies a source within this process.
uint64_t SourceId(const std::string& source);

class TaskSearch {
 public:
  // Fails with the space's reason if it refuses the heuristic's choices. `shared` outlives the
  // search.
  [[nodiscard]] static Result<TaskSearch> Start(Space space, Strategy strategy,
                                                SharedEffects& shared);

  // Returns nothing if the space is exhausted, or if a few hundred attempts gave nothing new.
  std::optional<Proposal> Propose(uint64_t seed);
  // Learns of a proposal that another process may have made.
  void Restore(const Proposal& proposal);
  // Learns from the first outcome of a source that is the candidate's own doing.
  void Observe(uint64_t source, const Outcome& outcome);

 private:
  struct Attempt {
    Decisions decisions;
    bool observed = false;
    std::optional<Timing> timing;
  };

  struct Written {
    Decisions decisions;
    Result<std::string> source;
  };

  TaskSearch(Space space, Strategy strategy, SharedEffects& shared, Decisions heuristic);

  [[nodiscard]] Written Write(fusion::Choices choices) const;
  // Returns the proposal if the space accepted the decisions and their source is new.
  std::optional<Proposal> Record(Written written);
  // Returns the decisions of the correct candidates to climb from, the best first, or else
  // the heuristic's.
  [[nodiscard]] std::vector<const Decisions*> Bases(const EffectModel& model) const;
  // Returns the new candidate with the highest bound.
  std::optional<Proposal> TryInOrder(Ranking ranked, const EffectModel& model, double optimism);
  // Draws an unexplored path. Each decision keeps its value in `near` with the probability `stay`.
  Written Draw(const Changes& near, double stay, Random& random) const;
  // Draws until a source is new.
  std::optional<Proposal> DrawNew(const Changes& near, double stay, Random& random);
  // Returns candidates that differ from `near` in about half of their decisions.
  Ranking RankJumps(const Changes& near, const EffectModel& model, Random& random) const;
  // Proposes the heuristic, then its plain form if nothing is correct, then neighbors and jumps.
  std::optional<Proposal> Climb(Random& random);

  Space space_;
  Strategy strategy_;
  SharedEffects* shared_;
  size_t number_;  // It is this task's number in `shared_`.
  Decisions heuristic_;
  ExploredPaths explored_;
  std::set<Changes> tried_;
  std::map<uint64_t, Attempt> attempts_;  // By source.
  std::vector<uint64_t> observed_;        // In the order of their results.
  std::vector<Sample> samples_;           // They score the latest results.
};

}  // namespace warpsmith::search
