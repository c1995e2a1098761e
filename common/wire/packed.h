// An encoded record without its runs of zeros, which are about half of a small one: Cap'n Proto's
// packing (https://capnproto.org/encoding.html#packing). For keeping, not for sending. Thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace warpsmith {

// `record`: what Encode gave.
std::string Pack(const std::string& record);

// Tells what Pack gave from what Encode gave, by its beginning.
bool IsPacked(std::string_view bytes);

// Takes a record off the front of `bytes`. kCorrupt: there is none, or one of over `most_bytes`.
Result<std::string> Unpack(std::string_view& bytes, size_t most_bytes);

}  // namespace warpsmith
