// Brings accepted trajectories to the learners' streams, from the store, in order. Redis may be
// away (backed off), full (kept, tried again), wiped or restored (noticed, published again): the
// store is the truth and publishing again is harmless. What an earlier life of the coordinator left
// there, and no learner comes back for, is removed.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "common/queue/trajectory_queue.h"
#include "common/runtime/bounded_queue.h"
#include "coordinator/core/event.h"
#include "coordinator/shell/job_store.h"

namespace warpsmith {

struct StreamPublisherOptions {
  std::string prefix =
      {};  // streams whose names begin so are this publisher's; empty: none is known to be
  Duration sweep = std::chrono::minutes(1);  // so long after the start, those that are not open go
  Duration check = std::chrono::seconds(2);  // how often a stream is looked at for losses
  Duration stalled = std::chrono::seconds(15);  // without consumption everything is published again
  Duration backoff = std::chrono::milliseconds(100);  // after a failure; doubles ...
  Duration backoff_cap = std::chrono::seconds(5);     // ... up to this
  size_t batch = 64;                                  // trajectories a call
  Duration tell = std::chrono::seconds(10);           // how full it is
};

// Threads: Do from one thread; it never waits for Redis.
class StreamPublisher {
 public:
  // `health` is called from the publisher's thread when Redis goes away or comes back, and now and
  // then while it is there.
  StreamPublisher(std::unique_ptr<TrajectoryQueue> queue, std::unique_ptr<StreamReader> reader,
                  std::function<void(RedisHealth)> health, StreamPublisherOptions options = {});
  ~StreamPublisher();

  void Do(OpenStream effect) { commands_.Push(std::move(effect)); }
  void Do(ExtendStream effect) { commands_.Push(effect); }
  void Do(TrimStream effect) { commands_.Push(effect); }
  void Do(CloseStream effect) { commands_.Push(effect); }

 private:
  using Command = std::variant<OpenStream, ExtendStream, TrimStream, CloseStream>;
  using Time = std::chrono::steady_clock::time_point;
  struct Stream {
    std::string name;
    uint64_t base = 0;  // everything below is consumed
    uint64_t end = 0;   // everything below is stored
    uint64_t next = 0;  // everything below was published
    uint64_t trimmed = 0;
    bool unread = false;  // the store failed at `next`, and that was said
    Time checked{};
    Time moved{};  // when `base` or `end` last changed
  };

  void Loop();
  void Apply(OpenStream& command);
  void Apply(ExtendStream& command);
  void Apply(TrimStream& command);
  void Apply(CloseStream& command);
  Status Work();
  Status FindLeftovers();
  Status Trim(RunId run, Stream& stream);
  Status Serve(RunId run, Stream& stream);
  // Nothing where the store cannot give them. That is no trouble of Redis, and holds no other run
  // up: it is logged, and tried again with each turn.
  std::vector<StreamEntry> ReadNext(RunId run, Stream& stream);
  // A stream that the server refuses, such as a key of another type in its place: it goes, and is
  // filled again. It holds no other run up.
  void BeginAgain(RunId run, Stream& stream, const Error& why);
  Duration NextWait() const;
  void Tell(const Status& status);
  std::string WhyStuck() const;

  std::unique_ptr<TrajectoryQueue> queue_;
  std::unique_ptr<StreamReader> reader_;
  std::function<void(RedisHealth)> health_;
  const StreamPublisherOptions options_;
  // Small, and taken between any two calls to Redis: never full, however long one hangs.
  BoundedQueue<Command> commands_{SIZE_MAX};

  // Of the thread.
  std::map<RunId, Stream> streams_;
  std::set<std::string> drops_;   // streams that nobody needs any more
  std::optional<Time> sweep_at_;  // until it is done
  bool healthy_ = true;
  std::optional<Time> full_since_;  // and nothing was consumed meanwhile
  bool stuck_ = false;              // that is longer ago than `stalled`
  QueueRoom room_;                  // when it was last asked
  Duration backoff_{};
  Time retry_at_{};
  Time told_{};
  std::jthread thread_;
};

}  // namespace warpsmith
