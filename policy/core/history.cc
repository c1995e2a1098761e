#include "policy/core/history.h"

namespace warpsmith {
namespace {

// Which kind of outcome it was, and how fast: all that is looked at later.
struct Bare {
  Outcome operator()(const Correct& correct) const { return Correct{.speedup = correct.speedup}; }
  Outcome operator()(const Unrecognized&) const { return Outcome(); }
  template <typename Kind>
  Outcome operator()(const Kind&) const {
    return Kind{};
  }
};

}  // namespace

void EpisodeHistory::Add(const Step& step) {
  if (const auto* generation = std::get_if<Generation>(&step)) {
    moving_ = generation->ids;
    return;
  }
  const auto* judged = std::get_if<Judged>(&step);
  if (judged == nullptr) return;
  last_ = {std::move(moving_), std::visit(Bare(), judged->evaluation.outcome)};
  moving_.clear();
  ++turns_;
  if (!IsCorrect(last_.outcome)) return;
  if (has_best_ && SpeedupOf(last_.outcome) <= SpeedupOf(best_.outcome)) return;
  best_ = last_;
  has_best_ = true;
}

}  // namespace warpsmith
