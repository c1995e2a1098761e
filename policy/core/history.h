// What a grammar's policy remembers of an episode: the last and the best of its turns, however many
// there were. The learner that trains it folds the same steps in the same way. Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {

class EpisodeHistory {
 public:
  struct Turn {
    std::vector<int32_t> ids;  // as chosen
    Outcome outcome;           // without its texts and measurements
  };

  void Add(const Step& step);

  // Turns whose candidate was judged.
  uint32_t turns() const { return turns_; }
  // Null: there is none.
  const Turn* last() const { return turns_ > 0 ? &last_ : nullptr; }
  const Turn* best() const { return has_best_ ? &best_ : nullptr; }  // correct, highest speed-up

 private:
  std::vector<int32_t> moving_;  // of the generation whose candidate is not judged yet
  uint32_t turns_ = 0;
  bool has_best_ = false;
  Turn last_, best_;
};

}  // namespace warpsmith
