#include "coordinator/core/drains.h"

#include <chrono>
#include <string>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

// How such a cordon's name begins. In place of a reason it has the grace, in milliseconds.
constexpr std::string_view kDrainOf = "drain of ";

std::string DrainOf(const WorkerId& worker) { return std::string(kDrainOf) + worker.value(); }

}  // namespace

bool Drains::Restore(const CordonChanged& cordon) {
  if (!cordon.what.starts_with(kDrainOf)) return false;
  const std::chrono::milliseconds grace(ParseWhole<int64_t>(cordon.why).value_or(0));
  asked_[WorkerId(cordon.what.substr(kDrainOf.size()))] = {Leave{grace}, cordon.since_ms};
  return true;
}

CordonChanged Drains::Ask(const WorkerId& worker, const Leave& leave, int64_t wall_ms) {
  asked_[worker] = {leave, wall_ms};
  const auto grace = std::chrono::ceil<std::chrono::milliseconds>(leave.grace);
  return {.what = DrainOf(worker), .why = std::to_string(grace.count()), .since_ms = wall_ms};
}

const Leave* Drains::Find(const WorkerId& worker) const {
  const auto found = asked_.find(worker);
  return found == asked_.end() ? nullptr : &found->second.leave;
}

std::optional<CordonChanged> Drains::Settle(const WorkerId& worker) {
  if (asked_.erase(worker) == 0) return std::nullopt;
  return CordonChanged{.what = DrainOf(worker), .lifted = true};
}

std::vector<CordonChanged> Drains::ForgetBefore(int64_t wall_ms) {
  std::vector<WorkerId> gone;
  for (const auto& [worker, asked] : asked_)
    if (asked.since_ms < wall_ms) gone.push_back(worker);
  std::vector<CordonChanged> lifted;
  for (const WorkerId& worker : gone) lifted.push_back(*Settle(worker));
  return lifted;
}

}  // namespace warpsmith
