#include "common/serving/core/token_usage.h"

#include <algorithm>

namespace warpsmith {
namespace {

// The providers bill these writes at 2 and 2.5 times the prompt's price.
constexpr double kOneHourWriteFactor = 2 / TokenPrices::kUsualCacheWriteFactor;
constexpr double kTwelveHourWriteFactor = 2.5 / TokenPrices::kUsualCacheWriteFactor;

}  // namespace

TokenUsage& TokenUsage::operator+=(const TokenUsage& other) {
  prompt += other.prompt;
  cache_reads += other.cache_reads;
  cache_writes += other.cache_writes;
  cache_writes_1h += other.cache_writes_1h;
  cache_writes_12h += other.cache_writes_12h;
  reply += other.reply;
  return *this;
}

Spending PriceOf(const TokenUsage& usage, const TokenPrices& prices) {
  int64_t unpriced = usage.prompt;
  double cost = static_cast<double>(usage.reply) * prices.reply;
  const auto add = [&](int64_t tokens, double price) {
    tokens = std::clamp<int64_t>(tokens, 0, unpriced);
    unpriced -= tokens;
    cost += static_cast<double>(tokens) * price;
  };
  add(usage.cache_reads, prices.cache_read);
  add(usage.cache_writes_12h, prices.cache_write * kTwelveHourWriteFactor);
  add(usage.cache_writes_1h, prices.cache_write * kOneHourWriteFactor);
  add(usage.cache_writes - usage.cache_writes_1h - usage.cache_writes_12h, prices.cache_write);
  add(unpriced, prices.prompt);
  return {.tokens = usage.prompt + usage.reply, .cost = cost / 1e6};
}

}  // namespace warpsmith
