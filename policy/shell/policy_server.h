// Takes a supervisor's messages to the policies of its runs, and their answers back. A run has a
// policy of its own, made when it is first heard of; of those without an open episode at most
// `max_runs` are kept, the one used least recently goes first, and its run's next moves show by
// their version that weights have to be loaded again.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "common/net/frame_socket.h"
#include "policy/core/policy.h"
#include "schema/child.h"

namespace warpsmith {

class PolicyServer {
 public:
  // A policy of this kind; null: there is no such kind here.
  using MakePolicy =
      std::function<std::unique_ptr<Policy>(const PolicySpec& spec, Policy::Answer answer)>;
  // Called on any thread that a policy answers from.
  using Say = std::function<void(FromPolicy message)>;
  // Returns the load that goes with a move of this policy. It is called like Say, and may be empty.
  using LoadOf = std::function<std::optional<ServerLoad>(const PolicySpec& spec)>;

  static constexpr size_t kMaxRuns = 64;

  PolicyServer(MakePolicy make, Say say, size_t max_runs = kMaxRuns, LoadOf load_of = {})
      : make_(std::move(make)),
        say_(std::move(say)),
        max_runs_(max_runs),
        load_of_(std::move(load_of)) {}

  // An error: the process must end. What is wrong with one question is said in its answer.
  Status Hear(ToPolicy message);
  // No more messages wait just now.
  Status Work();

 private:
  struct Entry {
    RunId run;
    std::unique_ptr<Policy> policy;
    size_t open = 0;  // episodes
  };
  struct Episode {
    Entry* entry = nullptr;  // null: there is no policy of its kind
    std::string kind;
  };

  Status On(GiveTask& message);
  Status On(OpenEpisode& message);
  Status On(TellSteps& message);
  Status On(AskMove& message);
  Status On(CloseEpisode& message);
  Status On(LoadWeights& message);
  Status On(Unrecognized& message);
  // Null: no such kind.
  Entry* Find(RunId run, const PolicySpec& spec);
  void Answered(const PolicySpec& spec, uint64_t id, Result<Generation> move);

  const MakePolicy make_;
  const Say say_;
  const size_t max_runs_;
  const LoadOf load_of_;
  std::mutex mutex_;  // policies may answer from other threads, as long as they live
  Status failed_;
  std::map<uint64_t, Task> tasks_;
  std::list<Entry> entries_;  // the most recently used first
  std::map<uint64_t, Episode> episodes_;
};

// Serves until the parent is gone, which is not an error.
Status ServePolicies(FrameSocket& parent, PolicyServer::MakePolicy make,
                     PolicyServer::LoadOf load_of = {});

}  // namespace warpsmith
