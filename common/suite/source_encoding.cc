#include "common/suite/source_encoding.h"

namespace warpsmith {

Result<std::string> DecodeSource(std::string_view bytes) {
  // Without a mark, one of the two bytes of each ASCII character is zero.
  const auto has_zero_at = [&](size_t at) { return at < bytes.size() && bytes[at] == '\0'; };
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff") ||
      (has_zero_at(0) && has_zero_at(2)) || (has_zero_at(1) && has_zero_at(3)) ||
      (has_zero_at(0) && has_zero_at(1)))
    return Fail(ErrorCode::kInvalidInput,
                "the file is encoded as UTF-16 or UTF-32; save it as UTF-8");
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.remove_prefix(3);
  std::string text;
  text.reserve(bytes.size());
  for (size_t at = 0; at < bytes.size(); ++at)
    if (bytes.substr(at, 2) != "\r\n") text += bytes[at] == '\r' ? '\n' : bytes[at];
  return text;
}

}  // namespace warpsmith
