#include "worker/clockd/core/lock_keeper.h"

#include <algorithm>
#include <cmath>

#include "common/base/check.h"

namespace warpsmith {
namespace {

constexpr Duration kResetAgain = std::chrono::seconds(5);
constexpr double kHeldWithin = 0.03;  // of the locked clock

double Apart(uint32_t a, uint32_t b) {
  return std::abs(static_cast<double>(a) - static_cast<double>(b));
}

}  // namespace

LockKeeper::LockKeeper(Duration lease, const std::vector<std::string>& written_down)
    : lease_(lease) {
  for (const std::string& gpu : written_down) GiveBack(gpu);
}

void LockKeeper::Asked(Connection from, const std::string& gpu,
                       const std::vector<uint32_t>& supported, uint32_t mhz, TimePoint now) {
  CHECK(acts_.empty(), "all acts are done before somebody asks");
  if (supported.empty()) return Refuse(from, "the clock of " + gpu + " cannot be locked");
  if (mhz == 0) mhz = *std::max_element(supported.begin(), supported.end());
  if (std::find(supported.begin(), supported.end(), mhz) == supported.end()) {
    // The nearest one that it has, so that nobody must know the table.
    const uint32_t nearest =
        *std::min_element(supported.begin(), supported.end(),
                          [&](uint32_t a, uint32_t b) { return Apart(a, mhz) < Apart(b, mhz); });
    return Refuse(from, gpu + " has no clock of " + std::to_string(mhz) + " MHz; the nearest is " +
                            std::to_string(nearest));
  }
  const auto known = gpus_.find(gpu);
  if (known == gpus_.end()) {
    gpus_[gpu] = {.holder = from, .mhz = mhz, .until = now + lease_};
    acts_.push_back(WriteDown{gpu});
    acts_.push_back(SetClock{gpu, mhz});
  } else if (known->second.holder == 0) {
    return Refuse(from, "the clock of " + gpu + " could not be reset yet; clockd tries again");
  } else if (known->second.holder != from) {
    return Refuse(from, "another client holds the clock of " + gpu + " and measures on it");
  } else if (known->second.mhz != mhz) {
    known->second.mhz = mhz;
    acts_.push_back(SetClock{gpu, mhz});
  }
  acts_.push_back(Answer{from, gpu, ""});
}

void LockKeeper::Heard(Connection from, TimePoint now) {
  for (auto& [name, gpu] : gpus_)
    if (gpu.holder == from) gpu.until = now + lease_;
}

void LockKeeper::GiveBack(const std::string& gpu) {
  gpus_[gpu] = {};
  acts_.push_back(ResetClock{gpu});
}

void LockKeeper::Ended(Connection connection) {
  for (auto& [name, gpu] : gpus_)
    if (gpu.holder == connection) GiveBack(name);
}

void LockKeeper::Passed(TimePoint now) {
  for (auto& [name, gpu] : gpus_) {
    if (gpu.until > now) continue;
    // Whoever had it must learn that it was gone for a while, even if he speaks again.
    if (gpu.holder != 0) acts_.push_back(HangUp{gpu.holder});
    GiveBack(name);
  }
}

void LockKeeper::Stop() {
  for (auto& [name, gpu] : gpus_) GiveBack(name);
}

std::optional<Act> LockKeeper::Next() {
  if (acts_.empty()) return std::nullopt;
  Act act = std::move(acts_.front());
  acts_.pop_front();
  return act;
}

// What was to follow falls away.
void LockKeeper::Failed(const std::string& gpu, const Error& error, bool changed) {
  const Connection asked = gpus_[gpu].holder;
  acts_.clear();
  if (changed)
    GiveBack(gpu);
  else
    acts_.push_back(StrikeOut{gpu});
  Refuse(asked, error.message);
}

void LockKeeper::Did(const Act& act, const Status& result, TimePoint now) {
  if (const auto* write = std::get_if<WriteDown>(&act)) {
    if (!result) Failed(write->gpu, result.error(), false);
  } else if (const auto* set = std::get_if<SetClock>(&act)) {
    Gpu& gpu = gpus_[set->gpu];
    if (!result)
      Failed(set->gpu, result.error(), gpu.set || result.error().code != ErrorCode::kInvalidInput);
    else
      gpu.set = true;
  } else if (const auto* reset = std::get_if<ResetClock>(&act)) {
    if (result)
      acts_.push_front(StrikeOut{reset->gpu});
    else
      gpus_[reset->gpu].until = now + kResetAgain;
  } else if (const auto* strike = std::get_if<StrikeOut>(&act)) {
    gpus_.erase(strike->gpu);  // a note that stays costs one more reset, by the next clockd
  }
}

std::optional<TimePoint> LockKeeper::WakesAt() const {
  std::optional<TimePoint> first;
  for (const auto& [name, gpu] : gpus_)
    if (!first || gpu.until < *first) first = gpu.until;
  return first;
}

uint32_t LockKeeper::LockedAt(const std::string& gpu) const {
  const auto found = gpus_.find(gpu);
  return found != gpus_.end() && found->second.set ? found->second.mhz : 0;
}

std::vector<std::string> LockKeeper::Changed() const {
  std::vector<std::string> names;
  for (const auto& [name, gpu] : gpus_) names.push_back(name);
  return names;
}

ClockHold JudgeHold(uint32_t locked_mhz, uint32_t sm_clock_mhz, bool idle) {
  if (locked_mhz == 0) return ClockHold::kFree;
  if (Apart(sm_clock_mhz, locked_mhz) <= kHeldWithin * locked_mhz) return ClockHold::kHeld;
  return idle && sm_clock_mhz < locked_mhz ? ClockHold::kIdle : ClockHold::kUnverified;
}

}  // namespace warpsmith
