// cmake/with-clang and tools/lint include this header before each file that Clang parses.
#pragma once
#ifndef WARPSMITH_CLANG_COMPAT  // clang-tidy also parses this header as a main file.
#define WARPSMITH_CLANG_COMPAT

// The headers of Cap'n Proto 0.9 rely on reversed comparisons that g++ 12 accepts and Clang 16 and
// later reject (P2468). These templates supply the comparisons before StringPtr is complete.
namespace kj {

class StringPtr;

template <typename String = StringPtr>
bool operator==(const char* a, const StringPtr& b) {
  return static_cast<const String&>(b).operator==(String(a));
}

template <typename String = StringPtr>
bool operator!=(const char* a, const StringPtr& b) {
  return !static_cast<const String&>(b).operator==(String(a));
}

}  // namespace kj
#endif
