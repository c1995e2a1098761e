// Lets a test that runs as root open connections as another user.
#pragma once

#include <sys/fsuid.h>
#include <sys/types.h>

namespace warpsmith {

constexpr uid_t kOtherUser = 65534;

// The sockets that the calling thread creates during this object's life belong to kOtherUser.
class AsOtherUser {
 public:
  AsOtherUser() : own_(static_cast<uid_t>(::setfsuid(kOtherUser))) {}
  AsOtherUser(const AsOtherUser&) = delete;
  AsOtherUser& operator=(const AsOtherUser&) = delete;
  ~AsOtherUser() { ::setfsuid(own_); }

  // Returns whether this process has the privilege.
  static bool IsPossible() {
    const AsOtherUser attempt;
    return attempt.own_ != kOtherUser && ::setfsuid(kOtherUser) == kOtherUser;
  }

 private:
  uid_t own_;
};

}  // namespace warpsmith
