// Names the author's file in the messages of a compiler or a device. Pure.
#pragma once

#include <string>
#include <string_view>

namespace warpsmith {

// Every source is compiled as candidate.cu. This replaces that name where a line number follows.
[[nodiscard]] inline std::string WithSourceName(std::string text, const std::string& name) {
  constexpr std::string_view kCompiledAs = "candidate.cu";
  for (size_t at = 0; (at = text.find(kCompiledAs, at)) != std::string::npos;) {
    const char next = text[at + kCompiledAs.size()];
    const bool location = next == ':' || next == '(';
    if (location) text.replace(at, kCompiledAs.size(), name);
    at += location ? name.size() : kCompiledAs.size();
  }
  return text;
}

}  // namespace warpsmith
