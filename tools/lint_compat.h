// tools/lint includes this header before each file that clang-tidy parses.
#pragma once

// The headers of Cap'n Proto 0.9 rely on reversed comparisons that g++ 12 accepts and clang 16 and
// later reject (P2468). These declarations make the headers parse.
namespace kj {
class StringPtr;
bool operator==(const char* a, const StringPtr& b);
bool operator!=(const char* a, const StringPtr& b);
}  // namespace kj
