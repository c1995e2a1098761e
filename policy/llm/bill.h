// Collects the cost of a model's tokens until a step of an episode takes it. The rest is reported
// when the bill is destroyed, so a request that fails or is abandoned cannot escape the budget.
#pragma once

#include <functional>
#include <mutex>
#include <utility>

#include "common/serving/core/token_usage.h"

namespace warpsmith {

// Thread-safe.
class Bill {
 public:
  Bill(const TokenPrices& prices, std::function<void(const Spending&)> report_rest)
      : prices_(prices), report_rest_(std::move(report_rest)) {}
  ~Bill() {
    if (spent_.tokens > 0) report_rest_(spent_);
  }
  Bill(const Bill&) = delete;
  Bill& operator=(const Bill&) = delete;

  void Add(const TokenUsage& usage) {
    const Spending added = PriceOf(usage, prices_);
    const std::lock_guard lock(mutex_);
    spent_.tokens += added.tokens;
    spent_.cost += added.cost;
  }
  // Returns all that has been added since the last call.
  [[nodiscard]] Spending Take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(spent_, {});
  }

 private:
  const TokenPrices prices_;
  const std::function<void(const Spending&)> report_rest_;
  std::mutex mutex_;
  Spending spent_;
};

}  // namespace warpsmith
