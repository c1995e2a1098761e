// A host candidate's binary holds its executable. If its kernels use shared memory, a second,
// instrumented executable follows, and then that one's size and a tag.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace warpsmith {

constexpr std::string_view kRacecheckTag = "racecheck";

struct HostExecutables {
  std::string_view timed;
  std::string_view racecheck;  // It is empty if the binary has none.
};

inline void AppendRacecheckExecutable(std::string& binary, std::string_view executable) {
  const uint64_t size = executable.size();
  binary.append(executable).append(reinterpret_cast<const char*>(&size), sizeof size);
  binary.append(kRacecheckTag);
}

[[nodiscard]] inline HostExecutables ExecutablesOf(std::string_view binary) {
  uint64_t size = 0;
  const size_t trailer = sizeof size + kRacecheckTag.size();
  if (binary.size() < trailer || !binary.ends_with(kRacecheckTag)) return {binary, {}};
  const size_t end = binary.size() - trailer;
  std::memcpy(&size, binary.data() + end, sizeof size);
  if (size > end) return {binary, {}};
  return {binary.substr(0, end - size), binary.substr(end - size, size)};
}

}  // namespace warpsmith
