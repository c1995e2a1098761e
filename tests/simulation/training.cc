// What became of every trajectory, looked at when everything has ended.
#include <algorithm>

#include "tests/simulation/world.h"

namespace warpsmith::sim {

void World::CheckTrainingOrder(RunId run, const std::vector<LedgerEntry>& ledger) {
  std::map<GroupId, std::string> task_of_group;
  for (const auto& [id, plan] : disk_.durable.plans) {
    const auto* episode = std::get_if<EpisodePlan>(&plan);
    if (episode == nullptr || episode->id.run != run || IsValidationGroup(episode->id.group))
      continue;
    task_of_group[episode->id.group] = episode->task.value();
    ++result_.training[episode->task.value()].started;
  }
  std::map<GroupId, std::vector<uint64_t>> steps_of_group;
  for (const LedgerEntry& entry : ledger) {
    TaskEpisodes& task = result_.training[task_of_group.at(entry.group)];
    task.trained += entry.fate == Fate::kTrained;
    task.stale += entry.fate == Fate::kStale;
    if (entry.fate == Fate::kTrained) steps_of_group[entry.group].push_back(entry.by.step);
  }
  const auto fail = [&](GroupId group, const std::string& what) {
    const std::string number = std::to_string(group.value());
    if (!unawaited_groups_.contains({std::to_string(run.value()), number}))
      invariants_.Broken("run " + std::to_string(run.value()) + ": group " + number + what);
  };
  uint64_t last_step = 0;
  for (const auto& [group, steps] : steps_of_group) {
    const auto [first, last] = std::ranges::minmax(steps);
    if (first != last) fail(group, " was trained before it had ended");
    result_.overtaking_groups += first < last_step;
    last_step = std::max(last_step, last);
  }
  // Only the loss of a checkpoint takes away weights that episodes were sampled from.
  if (learner_.disk().at(run).lost_steps) return;
  for (const LedgerEntry& entry : ledger)
    if (entry.fate == Fate::kStale) fail(entry.group, " had a worker, and was discarded as stale");
}

void World::CheckTraining() {
  // What a restarted coordinator would know.
  const Snapshot snapshot = disk_.image.BeginEpoch();
  for (const RunSnapshot& run : snapshot.runs) {
    if (run.changed.state != RunState::kComplete) continue;
    const std::string name = "run " + std::to_string(run.added.run.value()) + ": ";
    const int64_t tokens = run.changed.spent.tokens, limit = run.added.spec.limits.tokens;
    if (run.changed.admitted_evaluations != run.added.spec.budget_evaluations &&
        (limit == 0 || tokens < limit))
      invariants_.Broken(name + "complete before its budget was spent");
    Spending spent;
    for (const auto& [id, plan] : disk_.durable.plans)
      if (const auto* episode = std::get_if<EpisodePlan>(&plan);
          episode != nullptr && episode->id.run == run.added.run &&
          !IsValidationGroup(episode->id.group))
        for (const auto& step : disk_.image.Steps({episode->id, 0}, kMaxSteps).steps)
          Count(step, spent);
    if (spent != run.changed.spent)
      invariants_.Broken(name + "it has not spent what its steps cost");
    if (!Learns(run.added.spec)) continue;
    const std::vector<LedgerEntry>& ledger = disk_.image.LedgerOf(run.added.run);
    const auto disk = learner_.disk().find(run.added.run);
    if (disk == learner_.disk().end()) {
      if (!ledger.empty()) invariants_.Broken(name + "trained by nobody");
      continue;
    }
    // Along the line of the final weights, back to its start.
    struct Told {
      Fate fate;
      uint64_t step;  // of the version that was trained
    };
    std::map<uint64_t, Told> line;
    std::map<uint64_t, uint64_t> last_step;  // of each incarnation on the line
    const auto& versions = disk->second.versions;
    for (auto at = versions.find(disk->second.newest); at != versions.end();
         at = versions.find(at->second.report.parent)) {
      const CheckpointDurable& step = at->second.report;
      for (const ConsumedTrajectory& consumed : step.consumed)
        if (!line.emplace(consumed.publish_seq, Told{consumed.fate, step.parent.step}).second)
          invariants_.Broken(name + "place " + std::to_string(consumed.publish_seq) +
                             " was consumed twice on the line");
      uint64_t& last = last_step[at->first.incarnation];
      last = std::max(last, at->first.step);
      if (step.parent == at->first) break;
    }
    const auto on_line = [&](const PolicyVersion& version) {
      const auto last = last_step.find(version.incarnation);
      return version == PolicyVersion{} ||
             (last != last_step.end() && version.step <= last->second);
    };
    if (run.added.spec.validation) CheckValidationRounds(run, disk->second, on_line);
    const auto staleness = static_cast<uint64_t>(run.added.spec.algorithm.staleness);
    std::map<GroupId, std::pair<int, int>> groups;  // episodes with a reward, and the dropped ones
    for (uint64_t seq = 0; seq < ledger.size(); ++seq) {
      const LedgerEntry& entry = ledger[seq];
      const auto told = line.find(seq);
      if (told == line.end() || !entry.consumed)
        invariants_.Broken(name + "place " + std::to_string(seq) + " was never consumed");
      else if (entry.fate != told->second.fate)
        invariants_.Broken(name + "place " + std::to_string(seq) +
                           " has another fate in the store");
      else if (entry.fate == Fate::kTrained && told->second.step > entry.oldest.step + staleness)
        invariants_.Broken(name + "place " + std::to_string(seq) + " was too old to be trained");
      else if (entry.fate == Fate::kStale && told->second.step <= entry.oldest.step + staleness &&
               on_line(entry.oldest))
        invariants_.Broken(name + "place " + std::to_string(seq) + " was not too old");
      if (entry.rewarded) ++groups[entry.group].first;
      if (entry.rewarded && entry.fate == Fate::kDropped) ++groups[entry.group].second;
    }
    for (const auto& [group, members] : groups)
      if (members.first > 1 && members.first == members.second)
        invariants_.Broken(name + "of group " + std::to_string(group.value()) +
                           " nothing was trained, though it has rewards to compare");
    CheckTrainingOrder(run.added.run, ledger);
    if (line.size() > ledger.size()) invariants_.Broken(name + "more was consumed than accepted");
  }
}

}  // namespace warpsmith::sim
