// A board excludes submissions that chose their own seed, because their author could know the
// inputs, and solutions that were timed at other cases. A new record needs an interval entirely
// above the old one. A kernel keeps the figure of its first confirmation, and is removed if it
// fails a later one. A board keeps its record holders and the 10 fastest other kernels.
#include "coordinator/core/leaderboard.h"

#include <algorithm>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/other_sizes.h"

namespace warpsmith {
namespace {

constexpr size_t kMostBeaten = 10;  // that never were the record

// A record falls only to a kernel whose whole interval lies above.
std::vector<bool> Records(const std::vector<RankedKernel>& in_order) {
  std::vector<bool> records;
  double best = 0;
  for (const RankedKernel& kernel : in_order) {
    records.push_back(kernel.speedup_low > best);
    if (records.back()) best = kernel.speedup_high;
  }
  return records;
}

// A solution that refuses some sizes is timed on other cases than the rest of its board.
bool WasResized(const Task& task, DeviceKind kind, const Correct& correct) {
  return MayResize(task, kind) && std::ranges::any_of(CasesOf(task, kind), [&](const Case& one) {
           return one.role != CaseRole::kEdge &&
                  std::ranges::count(correct.measurements, one, &Measurement::timed_case) == 0;
         });
}

std::vector<size_t> LeavingTenantsBoard(const std::vector<RankedKernel>& in_order) {
  const size_t last = in_order.size() - 1;
  const bool failed = !(in_order[last].speedup > 0);
  for (size_t i = 0; i < last; ++i)
    if (in_order[i].candidate == in_order[last].candidate) {
      if (failed) return {i, last};
      return {in_order[last].speedup_high < in_order[i].speedup_low ? i : last};
    }
  if (failed) return {last};
  const std::vector<bool> records = Records(in_order);
  std::vector<size_t> beaten;
  for (size_t i = 0; i <= last; ++i)
    if (!records[i]) beaten.push_back(i);
  if (beaten.size() <= kMostBeaten) return {};
  return {*std::ranges::min_element(beaten, {}, [&](size_t i) { return in_order[i].speedup; })};
}

}  // namespace

std::optional<Board> BoardOf(const Task& task, const EvaluationJob& list, uint32_t index,
                             const Evaluation& evaluation) {
  if (evaluation.depth != Depth::kConfirm || !IsRewarded(evaluation.outcome)) return std::nullopt;
  RankedKernel kernel{.candidate = list.candidates.at(index), .evaluation = evaluation};
  if (const auto* correct = std::get_if<Correct>(&evaluation.outcome)) {
    const SpeedupRange range = RangeOver(*correct, "eager");
    if (list.seed != 0 || !(range.low > 0)) return std::nullopt;
    if (WasResized(task, evaluation.device.kind, *correct)) return std::nullopt;
    kernel.speedup = correct->speedup;
    kernel.speedup_low = range.low;
    kernel.speedup_high = range.high;
  }
  const DeviceFacts& device = evaluation.device;
  return Board{task, device.kind, device.name, device.toolkit, {std::move(kernel)}};
}

Board KeyOf(const Board& board) {
  Board key{board.task, board.kind, board.device, board.toolkit, {}};
  key.task.description.clear();
  key.task.tags.clear();
  key.task.starter.clear();
  const std::vector<Case> cases = CasesOf(board.task, board.kind);
  key.task.cuda_cases.clear();
  key.task.host_cases = cases;
  return key;
}

std::vector<size_t> LeavingBoard(const std::vector<RankedKernel>& in_order) {
  std::vector<size_t> places;
  std::vector<RankedKernel> own;
  for (size_t i = 0; i < in_order.size(); ++i) {
    if (in_order[i].tenant != in_order.back().tenant) continue;
    places.push_back(i);
    own.push_back(in_order[i]);
  }
  std::vector<size_t> leaving = LeavingTenantsBoard(own);
  for (size_t& index : leaving) index = places[index];
  return leaving;
}

void Rank(Board& board, bool brief) {
  std::vector<RankedKernel>& kernels = board.kernels;
  const std::vector<bool> records = Records(kernels);
  for (size_t i = 0; i < kernels.size(); ++i) kernels[i].record = records[i];
  std::ranges::stable_sort(kernels, std::greater(), &RankedKernel::speedup);
  const RankedKernel* first = nullptr;  // of the rank
  for (size_t i = 0; i < kernels.size(); ++i) {
    RankedKernel& kernel = kernels[i];
    if (first == nullptr || kernel.speedup_high < first->speedup_low) first = &kernel;
    kernel.rank = static_cast<uint32_t>(first - kernels.data()) + 1;
    if (!brief) continue;
    kernel.candidate.clear();
    kernel.evaluation.log.clear();
    if (auto* correct = std::get_if<Correct>(&kernel.evaluation.outcome))
      for (Measurement& m : correct->measurements) {
        m.candidate_block_us.clear();
        m.baseline_block_us.clear();
      }
  }
}

}  // namespace warpsmith
