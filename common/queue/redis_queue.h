// TrajectoryQueue over a Redis stream and a consumer group. Beside each stream stands a sorted set
// of the publish_seqs that it holds, and the mark below which everything is acknowledged: what
// makes publishing again harmless, in whatever order a wiped server is filled again. Scripts keep
// the three together.
//
// After a broken connection, or an error that says that this server does not serve now, a later
// call connects again, resolving the name anew, and no sooner than a back-off allows (20 ms,
// doubling to 2 s). A reply that was lost with its connection may have held entries: the next Read
// gives them. A process that makes a RedisQueue ignores SIGPIPE.
//
// Each new connection looks at the server first: one that is too old, or would throw trajectories
// away when its memory is full, is refused with what to change.
#pragma once

#include <map>
#include <memory>

#include "common/queue/trajectory_queue.h"

namespace warpsmith {

struct RedisOptions {
  std::string address;   // "unix:/path", "tcp:host:port", "tls:host:port", or redis_sentinel.h
  std::string password;  // empty: none
  Duration timeout = std::chrono::seconds(3);  // of one command, besides what Read waits
  std::string user = {};                       // of Redis' access control; empty: "default"
  std::string ca = {};  // PEM file of who vouches for a `tls` server; empty: the system's
};

inline constexpr const char* kUseRedisTls =
    "the password and trajectories cross the network in plain text; use a tls: address";

[[nodiscard]] bool IsPlainTextRedis(const std::string& address);

// Returns the host of the server or of its first Sentinel, and an empty string for a Unix socket.
[[nodiscard]] std::string RedisHost(const std::string& address);

class RedisQueue : public TrajectoryQueue {
 public:
  // kInvalidInput: no such form of address. Connects at the first call that needs it.
  static Result<std::unique_ptr<RedisQueue>> Make(RedisOptions options);
  ~RedisQueue() override;

  Status Ping() override;
  Result<QueueRoom> Room() override;
  Status Publish(const std::string& stream, const std::vector<QueuedTrajectory>& batch) override;
  Result<uint64_t> End(const std::string& stream) override;
  Status Trim(const std::string& stream, uint64_t below) override;
  Result<std::vector<QueuedTrajectory>> Read(const std::string& stream, size_t limit,
                                             Duration wait) override;
  Status Acknowledge(const std::string& stream, const std::vector<std::string>& entries) override;
  // In the stream "{stream}:unreadable", the newest hundred for a week.
  Status SetAside(const std::string& stream, const QueuedTrajectory& item,
                  const std::string& why) override;
  Status Drop(const std::string& stream) override;
  Result<std::set<std::string>> Streams(const std::string& prefix) override;

 private:
  class Connection;

  // How far this consumer has come in a stream.
  struct Cursor {
    std::string last = "0";   // the newest entry that it was given
    bool catching_up = true;  // the server may have given out more than arrived: before this object
                              // was made, or in a reply that was lost
  };

  explicit RedisQueue(RedisOptions options);
  Result<std::vector<QueuedTrajectory>> ReadFrom(const std::string& stream,
                                                 const std::string& after, size_t limit,
                                                 Duration wait);
  // The id of an entry that is not acknowledged; empty: there is none.
  Result<std::string> FirstGivenAfter(const std::string& stream, const std::string& after);
  Result<std::vector<QueuedTrajectory>> ReadNew(const std::string& stream, Cursor& cursor,
                                                size_t limit, Duration wait);
  Status MakeGroup(const std::string& stream);

  std::unique_ptr<Connection> connection_;
  std::map<std::string, Cursor> cursors_;  // by stream
};

}  // namespace warpsmith
