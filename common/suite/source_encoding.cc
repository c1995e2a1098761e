#include "common/suite/source_encoding.h"

#include <iconv.h>

#include <cstdint>

#include "common/base/utf8.h"

namespace warpsmith {

Result<std::string> DecodeSource(std::string_view bytes) {
  std::string decoded;
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    decoded.resize(2 * bytes.size());
    char *from = const_cast<char*>(bytes.data()), *to = decoded.data();
    size_t unread = bytes.size(), room = decoded.size();
    if (iconv_t converter = iconv_open("UTF-8", "UTF-16");
        reinterpret_cast<intptr_t>(converter) != -1) {
      iconv(converter, &from, &unread, &to, &room);
      iconv_close(converter);
    }
    if (unread > 0)
      return Fail(ErrorCode::kInvalidInput, "the file is marked as UTF-16, but byte " +
                                                std::to_string(bytes.size() - unread + 1) +
                                                " cannot be decoded; save it as UTF-8");
    bytes = {decoded.data(), decoded.size() - room};
  }
  bytes = WithoutByteOrderMark(bytes);
  std::string text;
  text.reserve(bytes.size());
  for (size_t at = 0; at < bytes.size(); ++at)
    if (bytes.substr(at, 2) != "\r\n") text += bytes[at] == '\r' ? '\n' : bytes[at];
  return text;
}

}  // namespace warpsmith
