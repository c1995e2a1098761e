// Why a layer of the sandbox could not be had, for people.
#pragma once

#include <cerrno>
#include <cstring>
#include <string>

namespace warpsmith {

// Right after the system call `what` has failed.
inline std::string Because(const std::string& what) { return what + ": " + std::strerror(errno); }

}  // namespace warpsmith
