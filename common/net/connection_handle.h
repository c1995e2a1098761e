// Refers to one of libzmq's connections, whose descriptor libzmq may close and reuse at any time.
#pragma once

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/unique_fd.h"

namespace warpsmith {

class ConnectionHandle {
 public:
  ConnectionHandle() = default;
  explicit ConnectionHandle(int fd) : fd_(fd), socket_(InodeOf(fd)) {}

  [[nodiscard]] int fd() const { return fd_; }
  [[nodiscard]] ino_t inode() const { return socket_; }
  [[nodiscard]] bool IsOpen() const { return socket_ != 0 && InodeOf(fd_) == socket_; }

  // Ends the connection, after which libzmq discards it. Returns false if it had ended already.
  bool Close() const {  // NOLINT(modernize-use-nodiscard)
    const UniqueFd pinned(::dup(fd_));
    if (socket_ == 0 || InodeOf(pinned.get()) != socket_) return false;
    ::shutdown(pinned.get(), SHUT_RDWR);
    return true;
  }

 private:
  // The descriptor may belong to any thread by now. That is harmless here, but the thread sanitizer
  // would report fstat as a use of it.
  static ino_t InodeOf(int fd) {
    struct statx status {};
    const bool exists = ::statx(fd, "", AT_EMPTY_PATH, STATX_TYPE | STATX_INO, &status) == 0;
    return exists && S_ISSOCK(status.stx_mode) ? status.stx_ino : 0;
  }

  int fd_ = -1;
  ino_t socket_ = 0;
};

}  // namespace warpsmith
