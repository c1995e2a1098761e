// Bytes that pass from hand to hand, and between threads, without being copied.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace warpsmith {

struct SharedBytes {
  static SharedBytes Of(std::string bytes) {
    auto kept = std::make_shared<const std::string>(std::move(bytes));
    return {*kept, std::move(kept)};
  }

  std::string_view view;
  std::shared_ptr<const void> keeper;  // `view` is valid while this lives
};

}  // namespace warpsmith
