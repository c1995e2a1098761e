// The bytes that were given to a socket and have not left yet, by peer. libzmq bounds only the
// number of messages, so whoever asks for large answers and reads none could fill the memory.
//
// To hear when a message has left costs an allocation and two locks, which small ones are spared:
// of those one in so many is followed, drawn by lot, and counts for as many. That is right to a few
// percent at the sizes of the limits, and nobody can arrange not to be drawn.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <string>

#include "common/base/random.h"

namespace warpsmith {

struct BacklogLimits {
  // More than all submissions that a coordinator holds, for one worker may be granted all of them.
  size_t of_one = 1280ull << 20;
  size_t of_all = 2048ull << 20;
};

// Of the socket's thread, but for the end of an Entry. It outlives its entries.
class SendBacklog {
 public:
  // While it lives, `weight` bytes wait for the peer.
  class Entry {
   public:
    Entry(SendBacklog& backlog, std::string peer, size_t weight);
    Entry(const Entry&) = delete;
    ~Entry();

   private:
    SendBacklog& backlog_;
    const std::string peer_;
    const size_t weight_;
  };

  explicit SendBacklog(BacklogLimits limits) : limits_(limits) {}

  // The message that goes beyond a limit still passes, so none is too large. Where all have too
  // much, who reads what it is sent still gets small ones, and each key one large one at a time:
  // peers are named "key/...".
  bool HasRoom(const std::string& peer, size_t bytes) const;
  // What a message of so many bytes counts for; 0: it needs no entry.
  size_t Weigh(size_t bytes);

 private:
  // Whether little waits for all peers of this one's key. With the mutex.
  bool KeyHasRead(const std::string& peer) const;

  const BacklogLimits limits_;
  Random lots_{SecretSeed()};
  std::atomic<size_t> of_all_ = 0;
  mutable std::mutex mutex_;
  std::map<std::string, size_t> of_peer_;  // none with 0
};

}  // namespace warpsmith
