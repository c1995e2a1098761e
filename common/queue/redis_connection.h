// One connection to a Redis server: commands with binary arguments, scripts, and errors by what a
// caller does about them. Private to common/queue.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/queue/redis_queue.h"
#include "common/queue/redis_sentinel.h"
#include "common/queue/redis_tls.h"

struct redisContext;
struct redisReply;

namespace warpsmith {

struct RedisReplyDeleter {
  void operator()(redisReply* reply) const;
};
using RedisReply = std::unique_ptr<redisReply, RedisReplyDeleter>;

// Of a line in the reply to INFO; empty: it has none of this name.
std::string_view InfoValue(std::string_view info, std::string_view name);

class RedisQueue::Connection {
 public:
  explicit Connection(RedisOptions options);
  ~Connection();

  // A reply that is no error. kUnavailable: the server is away, starting or no master, and the
  // connection is dropped; kExhausted: it is full. kNotFound: NOGROUP. `extra` is added to the time
  // limit.
  Result<RedisReply> Command(const std::vector<std::string_view>& arguments, Duration extra = {});

  // EVALSHA, with the script loaded where the server does not have it.
  Result<RedisReply> Script(const std::string& text, std::vector<std::string_view> keys,
                            const std::vector<std::string_view>& arguments);

  // How long until the next attempt to connect; zero when connected.
  Duration UntilNextAttempt() const;

 private:
  Status EnsureConnected();
  Status Connect();
  // Returns the address of the primary.
  [[nodiscard]] Result<std::string> AskSentinel(const std::string& sentinel,
                                                const SentinelAddress& watched);
  [[nodiscard]] Status ConnectTo(const std::string& address);
  [[nodiscard]] Status Dial(const std::string& address);
  [[nodiscard]] Status Authenticate();
  // kInvalidInput: trajectories would not be safe there.
  Status CheckServer();
  // Sends a command and returns its redisReply, which the caller must free.
  [[nodiscard]] Result<void*> Exchange(const std::vector<std::string_view>& arguments);
  void Drop();
  tl::unexpected<Error> ServerError(std::string_view text);

  RedisOptions options_;
  redisContext* context_ = nullptr;
  std::unique_ptr<RedisTls> tls_;  // It is null unless the address starts with "tls:".
  TimePoint next_attempt_{};
  Error last_problem_;  // of connecting
  Duration backoff_{};
  std::map<std::string, std::string> sha_of_;  // script text -> its SHA-1 on the server
};

}  // namespace warpsmith
