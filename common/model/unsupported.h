// The outcome of a valid candidate that this release cannot judge. It is masked and never retried.
//
// It has the kind `internal`, because a coordinator or learner of an earlier release refuses a kind
// that it does not know.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "schema/outcome.h"

namespace warpsmith {

constexpr std::string_view kUnsupportedPrefix = "Warpsmith does not support this valid code: ";

[[nodiscard]] inline Outcome UnsupportedCode(std::string_view reason) {
  return Infrastructure{InfrastructureKind::kInternal,
                        std::string(kUnsupportedPrefix).append(reason)};
}

[[nodiscard]] inline bool IsUnsupportedCode(const Infrastructure& failure) {
  return failure.kind == InfrastructureKind::kInternal &&
         failure.detail.starts_with(kUnsupportedPrefix);
}

[[nodiscard]] inline bool IsUnsupportedCode(const Outcome& outcome) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  return failure != nullptr && IsUnsupportedCode(*failure);
}

}  // namespace warpsmith
