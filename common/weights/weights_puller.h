// Fetches announced weights from the learner or a relay, chunk by chunk with a window, checks each
// chunk and the whole, and leaves them as a file or a folder of shards. A pull that failed goes on
// later where it was; weights that are here already under an earlier version are not pulled again.
// Its own thread owns the connection and the folder.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "common/model/messages/weights_pull.h"
#include "common/net/transport.h"
#include "common/runtime/bounded_queue.h"
#include "common/weights/weights_assembly.h"
#include "common/weights/weights_relay.h"

namespace warpsmith {

class WeightsPuller {
 public:
  struct Options {
    std::filesystem::path directory;              // emptied at start: weights are pulled anew
    std::optional<ClientKeys> keys = {};          // to the learner
    size_t window = 2;                            // chunks asked for at once
    Duration repeat = std::chrono::seconds(2);    // nothing came for so long: asked for again
    Duration silence = std::chrono::seconds(20);  // no chunk for so long: the pull fails
    Duration report = std::chrono::seconds(1);    // before each WeightsComing
    size_t runs_kept = 64;                        // files of runs pulled for longer ago are removed
    size_t held_bytes = 256 << 20;                // so much has come and was not taken: it hangs up
    // If set, it forwards the weights, and must outlive the puller. No pull may then have a spare.
    WeightsRelay* relay = nullptr;
  };

  // `tell` gets WeightsPulled or WeightsPullFailed for each Pull, and WeightsComing before that, on
  // this object's thread.
  WeightsPuller(Options options, std::function<void(PullEvent)> tell);
  ~WeightsPuller();

  // Its spare is written over: a run takes room for two, and no fresh pages, which cost more
  // than the network. Thread-safe.
  void Pull(PullWeights pull);

 private:
  void Run();
  Result<std::filesystem::path> Fetch(const PullWeights& pull);
  // Whether the run's last weights are the same bytes under another version, and are at `path` now.
  bool TakeFromLast(const WeightsAnnouncement& announcement, const std::filesystem::path& path);
  // What has come of these weights, or nothing yet.
  Result<WeightsAssembly*> AssemblyOf(const PullWeights& pull, const std::filesystem::path& path);
  Status PullRest(WeightsAssembly& assembly);
  Status Connect(const std::string& endpoint);
  // Keeps the run's newest two versions (the older one may be loading at this moment), and the
  // folders of so many runs.
  void Prune(const std::filesystem::path& newest);

  const Options options_;
  const std::function<void(PullEvent)> tell_;
  BoundedQueue<PullWeights> pulls_;
  std::atomic<bool> stopping_ = false;
  std::string endpoint_;
  std::unique_ptr<Transport> transport_;  // stays: a handshake costs the learner a millisecond
  struct Held {
    WeightsAnnouncement announcement;
    std::filesystem::path path;
  };
  std::map<RunId, Held> last_;                 // of each run
  std::vector<std::filesystem::path> pulled_;  // what is kept, the newest first
  std::map<RunId, std::unique_ptr<WeightsAssembly>> unfinished_;
  std::map<std::filesystem::path, std::shared_ptr<const ReceivedWeights>> relayed_;  // of `pulled_`
  std::jthread thread_;
};

}  // namespace warpsmith
