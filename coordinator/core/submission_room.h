// Bounds the memory and the distinct device needs of unfinished submissions, and shares both.
//
// A submission's owner is the tenant that it names, or else its client's key. An owner may hold no
// more than stays free (the dynamic threshold of Choudhury and Hahne): one gets half, two get a
// third each, and a newcomer finds room. Only the total bounds a local client that names no tenant.
// Pure; not shared among threads.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "schema/run.h"

namespace warpsmith {

class SubmissionRoom {
 public:
  using Submitted = std::variant<RunId, JobId>;

  explicit SubmissionRoom(size_t most_bytes) : most_bytes_(most_bytes) {}
  SubmissionRoom(SubmissionRoom&&) = default;

  // kExhausted: there is no room for so much more of this client's, or for other needs than those
  // that are here: each costs a look whenever a worker has room.
  Status Check(const ClientId& client, size_t bytes, const Claim& claim = {}) const;
  void Hold(Submitted what, const ClientId& client, size_t bytes, const Claim& claim = {});
  // It has ended. Nothing happens where it was none.
  void Release(Submitted what);

  size_t bytes() const { return total_.bytes; }

 private:
  struct Usage {
    size_t bytes = 0;
    std::map<DeviceFilter, size_t> needs;  // It counts the submissions that have each.
  };
  struct Held {
    std::string owner;
    size_t bytes = 0;
    DeviceFilter needs;
  };

  size_t most_bytes_;
  Usage total_;
  std::map<std::string, Usage> owners_;
  std::map<Submitted, Held> held_;
};

}  // namespace warpsmith
