// Tells bytes that a disk, memory or a network has spoilt, at the speed of reading them. It proves
// nothing against who forges them: that takes sha256.h, or a connection with keys. Thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace warpsmith {

// XXH3 of 128 bits, in hex as `xxh128sum` prints it.
std::string Xxh128Hex(std::string_view bytes);

}  // namespace warpsmith
