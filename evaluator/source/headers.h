// Decides which part of a candidate gets which header. The answers come from fixed lists, so an
// include cannot read or probe the machine's files. Pure.
#pragma once

#include <set>
#include <string_view>

namespace warpsmith {

// Returns whether the name is a relative path of ordinary characters without `..`.
bool IsPlainHeaderName(std::string_view name);

// Returns whether host code may include this header of C, C++ or POSIX.
bool IsSystemHeader(std::string_view name);

// Returns whether the header belongs to a library of device code.
bool IsDeviceHeader(std::string_view name);

// Returns whether device code that contains `words` needs the header. Leaving out an unused header
// keeps a device that lacks it from rejecting the candidate.
bool DeviceCodeNeeds(std::string_view name, const std::set<std::string_view>& words);

}  // namespace warpsmith
