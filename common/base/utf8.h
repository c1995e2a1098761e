// Trims UTF-8 text without damaging it. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace warpsmith {

// Returns the text without the byte order marks at its start.
[[nodiscard]] constexpr std::string_view WithoutByteOrderMark(std::string_view text) {
  constexpr std::string_view kMark = "\ufeff";
  while (text.starts_with(kMark)) text.remove_prefix(kMark.size());
  return text;
}

// Returns the longest prefix of at most `max_bytes` that does not end inside a character.
[[nodiscard]] constexpr std::string_view Utf8Prefix(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) return text;
  while (max_bytes > 0 && (static_cast<unsigned char>(text[max_bytes]) & 0xc0U) == 0x80U)
    --max_bytes;
  return text.substr(0, max_bytes);
}

}  // namespace warpsmith
