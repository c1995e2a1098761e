// The tokens that a provider bills for one request, and their price. Pure.
#pragma once

#include <cstdint>

#include "schema/trajectory.h"

namespace warpsmith {

struct TokenUsage {
  int64_t prompt = 0;  // It includes the cache's reads and writes.
  int64_t cache_reads = 0;
  int64_t cache_writes = 0;      // It includes the next two.
  int64_t cache_writes_1h = 0;   // Anthropic keeps these for an hour.
  int64_t cache_writes_12h = 0;  // OpenAI keeps these for 12 hours.
  int64_t reply = 0;             // It includes the reasoning.

  TokenUsage& operator+=(const TokenUsage& other);
  bool operator==(const TokenUsage&) const = default;
};

// Each is the price of a million tokens.
struct TokenPrices {
  // Anthropic and OpenAI bill a cache write with the default lifetime at this multiple of `prompt`.
  static constexpr double kUsualCacheWriteFactor = 1.25;

  double prompt = 0, cache_read = 0, cache_write = 0, reply = 0;
};

// A part of the prompt that exceeds its whole is cut to fit.
[[nodiscard]] Spending PriceOf(const TokenUsage& usage, const TokenPrices& prices);

}  // namespace warpsmith
