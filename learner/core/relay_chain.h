// Decides from whom each puller downloads one version of the weights. Pure.
//
// Pullers form a chain in the order of their first report. The first one downloads from the
// learner, and each other one from its nearest usable predecessor, which forwards a chunk as soon
// as it has it. The learner and each puller thus send one copy, and a further puller adds only the
// latency of one chunk. A source always precedes its puller, so no cycle can form.
//
// A predecessor is skipped
// - by all pullers, while its unfinished download has sent no report for kTimeout;
// - by a puller that rejected it, or that got nothing for kTimeout although it had more;
// - by a puller that it served slowly for kWindow. If that puller is slow again, its own link is
//   the cause, and all later pullers skip that puller instead.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "schema/learner.h"

namespace warpsmith {

class RelayChain {
 public:
  static constexpr Duration kTimeout = std::chrono::seconds(5);
  static constexpr Duration kWindow = std::chrono::seconds(10);
  // A download is slow below this share of the best rate in the chain.
  static constexpr double kSlowShare = 0.25;
  // After so many failed sources, a firewall is the likely cause, and the learner takes over.
  static constexpr size_t kMaxAvoided = 3;

  explicit RelayChain(uint64_t size_bytes) : size_bytes_(size_bytes) {}

  // Records the report, and returns the puller's source, whose endpoint is empty for the learner.
  // `attempt` identifies the download. A puller that starts another one moves to the chain's end,
  // so that one that keeps failing holds up no other.
  [[nodiscard]] RelayAddress SourceFor(TimePoint now, const std::string& attempt,
                                       const RelayReport& report);

 private:
  struct Member {
    RelayAddress address;
    std::string attempt;
    uint64_t received_bytes = 0;
    TimePoint reported{};
    std::string source;
    std::set<std::string> avoided;
    TimePoint stalled_since{};
    TimePoint window_start{};
    uint64_t window_start_bytes = 0;
    int slow_windows = 0;
  };

  // Returns the member's source, or null for the learner.
  [[nodiscard]] const Member* Predecessor(TimePoint now, const Member& member) const;
  void RecordProgress(TimePoint now, Member& member, uint64_t received_bytes);

  uint64_t size_bytes_;
  double best_bytes_per_s_ = 0;
  std::vector<Member> members_;
};

}  // namespace warpsmith
