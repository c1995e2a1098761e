// One connection to the coordinator for all HTTP requests: any number of questions are under way at
// once, each repeated until its answer comes, as by common/client/client.h. Owns a thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/net/transport.h"
#include "gateway/core/access.h"
#include "schema/client.h"

namespace warpsmith {

class GatewayLink {
 public:
  using Answers = std::vector<Result<ClientReply>>;

  GatewayLink(std::unique_ptr<Transport> transport, std::string address);
  ~GatewayLink();  // questions under way get no answer
  GatewayLink(const GatewayLink&) = delete;

  // Calls `done` on the link's thread, once each has its answer: the coordinator's in the order of
  // the questions, or kUnavailable after `limit`. Thread-safe.
  void Ask(const Visitor& author, std::vector<ClientRequest> questions, Duration limit,
           std::function<void(Answers)> done);

 private:
  struct Talk {
    Answers answers;
    size_t missing = 0;
    std::function<void(Answers)> done;
  };
  struct Question {
    std::string bytes;
    std::shared_ptr<Talk> talk;
    size_t place = 0;
    TimePoint send_at{}, deadline{};
  };
  struct Asked {
    Visitor author;
    std::vector<ClientRequest> questions;
    Duration limit{};
    std::function<void(Answers)> done;
  };

  void Run(std::stop_token stop);
  void Begin(Asked asked);
  void Send(Question& question, TimePoint now);
  void LookThrough(TimePoint now);
  void Hear(const std::string& bytes);
  static void Answer(const Question& question, Result<ClientReply> answer);

  const std::unique_ptr<Transport> transport_;
  const std::string address_;
  std::mutex mutex_;
  std::vector<Asked> asked_;
  // The thread's own.
  std::map<uint64_t, Question> open_;  // by the number of the call
  uint64_t next_id_ = 1;
  std::jthread thread_;  // last: it uses all of these
};

}  // namespace warpsmith
