// Has candidates of one task judged: on this machine, or by the workers of a coordinator.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/runtime/signals.h"
#include "evaluator/evaluator.h"
#include "schema/run.h"

namespace warpsmith {

struct JudgingOrders {
  SharedTask task;
  std::vector<std::string> candidates;  // texts
  Depth depth = Depth::kMeasure;
  // To judge again as before, as in EvaluationOrder.
  uint64_t seed = 0;
  std::optional<Trial> failed_on = std::nullopt;
  bool profile = false;
  Claim claim = {};  // of a coordinator's cluster
  // Folder of compiled references, to time candidates against here; empty: WARPSMITH_BASELINES.
  std::string baselines = "";
  // These compiled baselines are timed at any depth. Missing packages are built first, into
  // `baselines` or else into the cache.
  std::vector<std::string> against = {};
  // These are as in EvaluationOrder.
  std::vector<int64_t> look = {};
  uint32_t only_case = 0;
  TaskQuery query = TaskQuery::kNone;
  std::function<GenerateKernel()> open_generator = {};  // A local judge needs it for that query.
  // After which a coordinator gives up what nobody has judged. 0: none.
  Duration deadline{};
  // Hears of each evaluation with its candidate's place, in their order; those that get none are
  // left out. An error ends the judging.
  std::function<Status(size_t place, const Evaluation&)> show;
};

// What judges on this machine; `device`: "auto" or a kind. It uses the baselines of `orders`.
Result<std::unique_ptr<Evaluator>> StartJudge(const std::string& device,
                                              const JudgingOrders& orders);
// kUnavailable: a signal came before all were judged.
Status JudgeBy(Evaluator& judge, const StopSignals& signals, JudgingOrders orders);

// They wait until all are judged, or a signal comes: then the
// coordinator is told to end it too.
Status JudgeHere(JudgingOrders orders, const std::string& device);
Status JudgeByCoordinator(JudgingOrders orders, const std::string& device,
                          const std::string& coordinator);

}  // namespace warpsmith
