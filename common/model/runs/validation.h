// The held-out tasks of a run, and the groups that evaluate them (docs/training.md#validation).
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "schema/run.h"

namespace warpsmith {

constexpr int32_t kMaxValidationInterval = 1'000'000'000;
constexpr int32_t kMaxValidationSamples = 1024;
constexpr double kMaxFastThreshold = 1000;
// So many rounds can be open beside training, and each takes an adapter slot of the servers. On a
// large cluster, a round's slowest episode outlasts the default interval. One that outlasts two of
// them also exceeds the default staleness, so a third round would gain nothing.
constexpr size_t kMaxOpenRounds = 2;

// A validation group has its round's number in the upper half of its id, and its task's position in
// the lower half. Training groups stay below this id, because a budget has at most 10^9 of them.
constexpr uint64_t kFirstValidationGroup = uint64_t{1} << 32;

[[nodiscard]] inline GroupId ValidationGroup(uint32_t round, uint32_t position) {
  return GroupId(round * kFirstValidationGroup + position);
}
[[nodiscard]] inline bool IsValidationGroup(GroupId group) {
  return group.value() >= kFirstValidationGroup;
}
// Returns the number of the group's round, or 0 for a training group.
[[nodiscard]] inline uint32_t RoundOfGroup(GroupId group) {
  return static_cast<uint32_t>(group.value() / kFirstValidationGroup);
}
[[nodiscard]] inline uint32_t PositionOfGroup(GroupId group) {
  return static_cast<uint32_t>(group.value() % kFirstValidationGroup);
}
// Returns the seed of a group's sampling. A validation task has the same seed in every round, so
// that rounds differ only by their weights.
[[nodiscard]] uint64_t SeedOfGroup(const RunSpec& spec, GroupId group);

// Returns the compiled baselines that a group's episodes time, each once.
[[nodiscard]] std::vector<std::string> BaselinesOfGroup(const RunSpec& spec, GroupId group);

[[nodiscard]] bool IsValidationSuite(const RunSpec& spec, std::string_view suite);

// Returns whether the learner goes on during a validation round. That needs servers that hold the
// round's weights next to the newest ones, which only adapters allow.
[[nodiscard]] bool ValidatesBesideTraining(const RunSpec& spec);

// Returns whether the run starts from the best checkpoint of its `start_run`.
[[nodiscard]] bool StartsFromBest(const RunSpec& spec);
// Returns whether the run takes over the whole training state of its `start_run`.
[[nodiscard]] bool ContinuesStartRun(const RunSpec& spec);

// Returns whether the same kernels solve both tasks.
[[nodiscard]] bool HaveSameComputation(const Task& one, const Task& other);

// Finds held-out tasks among training tasks. Two tasks are the same if they have the same id, or
// the same computation and a common train case.
class HeldOutTasks {
 public:
  // `suite` must outlive this object.
  void Add(const Suite& suite);
  // kInvalidInput names a held-out task that `trained` contains.
  [[nodiscard]] Status CheckAbsentFrom(const Suite& trained) const;

 private:
  std::map<TaskId, const Task*> by_id_;
  std::multimap<std::string, const Task*> by_computation_;
};

// kInvalidInput names a validation task of `validated` that `trained` trains on. The check does not
// see tasks in packs.
[[nodiscard]] Status CheckHeldOut(const RunSpec& validated, const RunSpec& trained);

// kInvalidInput: a setting is out of range, the policy does not learn, or the run trains on one of
// its validation tasks.
[[nodiscard]] Status CheckValidation(const RunSpec& spec);

}  // namespace warpsmith
