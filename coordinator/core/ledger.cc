#include "coordinator/core/ledger.h"

namespace warpsmith {

Ledger::Ledger(std::vector<LedgerEntry> entries) : entries_(std::move(entries)) {
  for (uint64_t seq = 0; seq < entries_.size(); ++seq) {
    const LedgerEntry& entry = entries_[seq];
    if (!entry.consumed) unconsumed_.insert(seq);
    if (entry.fate) ++counts_[static_cast<size_t>(*entry.fate)];
  }
}

uint64_t Ledger::Append(GroupId group, const EpisodeSummary& episode) {
  LedgerEntry entry;
  entry.group = group;
  entry.oldest = episode.oldest;
  entry.rewarded = episode.rewarded;
  entries_.push_back(entry);
  unconsumed_.insert(end() - 1);
  return end() - 1;
}

std::vector<TrajectoryConsumed> Ledger::Consume(const CheckpointDurable& checkpoint) {
  std::vector<TrajectoryConsumed> marks;
  for (const ConsumedTrajectory& report : checkpoint.consumed) {
    if (report.publish_seq >= end()) {
      ++errors_;
      continue;
    }
    LedgerEntry& entry = entries_[report.publish_seq];
    if (entry.fate) {
      if (entry.by != checkpoint.version || *entry.fate != report.fate) ++errors_;
      continue;
    }
    // Consumed without a fate: a watermark came before this report, which fills in the fate.
    entry.consumed = true;
    entry.fate = report.fate;
    entry.by = checkpoint.version;
    unconsumed_.erase(report.publish_seq);
    taken_.erase(report.publish_seq);
    ++counts_[static_cast<size_t>(report.fate)];
    marks.push_back({checkpoint.run, report.publish_seq, report.fate, checkpoint.version});
  }
  return marks;
}

void Ledger::Take(const TrainingWatermark& watermark) {
  taken_.insert(unconsumed_.begin(), unconsumed_.lower_bound(watermark.below));
  for (const uint64_t seq : watermark.exceptions)
    if (unconsumed_.contains(seq)) taken_.insert(seq);
}

Ledger::Resumed Ledger::Resume(RunId run, const TrainingWatermark& watermark,
                               const PolicyVersion& version) {
  const std::set<uint64_t> above(watermark.exceptions.begin(), watermark.exceptions.end());
  Resumed resumed;
  taken_.clear();
  for (uint64_t seq = 0; seq < end(); ++seq) {
    LedgerEntry& entry = entries_[seq];
    const bool held = seq < watermark.below || above.contains(seq);
    if (entry.consumed == held) continue;
    if (held) {
      entry.consumed = true;
      entry.by = version;
      unconsumed_.erase(seq);
      resumed.consumed.push_back({run, seq, std::nullopt, version});
    } else {
      if (entry.fate) --counts_[static_cast<size_t>(*entry.fate)];
      entry.consumed = false;
      entry.fate.reset();
      entry.by = {};
      unconsumed_.insert(seq);
      resumed.undone.push_back({run, seq});
    }
  }
  return resumed;
}

void Ledger::Forget() {
  const int64_t errors = errors_;
  *this = Ledger();
  errors_ = errors;
}

Ledger::UsableEpisodes Ledger::Usable(const VersionLine& line, int staleness,
                                      const LiveGroups& live) const {
  std::map<GroupId, int64_t> usable;
  for (uint64_t seq : unconsumed_) {
    if (taken_.contains(seq)) continue;
    const LedgerEntry& entry = entries_[seq];
    const auto lag = line.Lag(entry.oldest);
    if (entry.rewarded && lag && *lag <= static_cast<uint64_t>(staleness)) ++usable[entry.group];
  }
  UsableEpisodes sum;
  for (const auto& [group, count] : usable) {
    const bool ended = !live.contains(group);
    if (ended && count < 2) continue;
    sum.all += count;
    if (ended) sum.of_ended_groups += count;
  }
  return sum;
}

VersionLine LineOf(const RunSnapshot& run) {
  VersionLine line;
  for (const LineForked& fork : run.forks) {
    line.Fork(fork.from, fork.incarnation);
    for (const PolicyVersion& version : run.checkpoints) line.Advance(version);
  }
  return line;
}

TrainingSummary Summarize(const Ledger& ledger, const VersionLine& line) {
  return {ledger.consumed(), ledger.count(Fate::kTrained), ledger.count(Fate::kStale),
          line.newest()};
}

}  // namespace warpsmith
