// A run's finalists: the best correct candidate of each task, judged again from scratch once the
// run has spent its budget, since the figure that chose it is the luckiest of many. Here is the
// rule that says who stands for a task, for every store; when they are judged, and where, is in
// confirmations.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schema/client.h"

namespace warpsmith {

// One that was judged again, or is about to be.
struct Finalist {
  std::string candidate;
  std::optional<Evaluation> confirmation;  // nothing: not yet
};

// Chooses the best of one task: its best correct candidate; where that did not survive its
// confirmation the next best, up to a number of tries. Where none is left the last one that was
// tried stays, with what became of it. Pure; not shared among threads.
class BestOfTask {
 public:
  // Fills in the `row`: candidate, evaluation, number and confirmation.
  BestOfTask(std::vector<Finalist> finalists, BestRow& row);

  // Correct candidates, the best first. True: no more are needed.
  bool Offer(std::string candidate, Evaluation evaluation, uint64_t number);

 private:
  std::vector<Finalist> finalists_;
  size_t failed_ = 0;
  BestRow& row_;
};

}  // namespace warpsmith
