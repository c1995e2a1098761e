// The checkpoints of one run, in a folder of its own:
//   <version>.safetensors   weights and optimizer, if the trainer wrote one file
//   <version>.shards/       the same, if it wrote a flat folder; SHA256SUMS lists the other files
//   <version>.json          the manifest; written last: a checkpoint exists when its manifest does
//   <version>.report        the journal entry of one step, until the coordinator acknowledges it
//   published               what workers pull of the newest, a file or a folder of shards; made
//                           anew at each start
//   best/                   a folder of this kind with the best checkpoint of a validated run
//   validating/             another, with the checkpoints whose rounds are open beside training
//   resumable/, weights/    earlier steps of a language model (checkpoint_history.h)
//   finished                the run has ended: whoever finds a run of this number again finds
//                           another
// A version is written "incarnation.step". A crash at any byte leaves the checkpoints before it
// whole; a newest one that is broken is set aside, and the one before is used. Not shared among
// threads.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "learner/core/task_place.h"
#include "schema/learner.h"

namespace warpsmith {

// This file of a folder of shards lists the others.
inline constexpr const char* kShardSums = "SHA256SUMS";

// Names a checkpoint of a run. Run 0 stands for the base model.
struct CheckpointChoice {
  RunId run;
  bool best = false;
  std::optional<uint64_t> step = {};  // Without it, the choice is the newest or the best.
  bool operator==(const CheckpointChoice&) const = default;
};

// A run needs this, beside weights and optimizer, to continue another (start_checkpoint.h).
struct TrainingPosition {
  std::string data;  // A place is valid only in the data with this description.
  TaskPlace place = {};
  uint64_t earlier_steps = 0;  // The learning-rate schedule had made these before the run.
  CheckpointChoice anchor;     // `kl_reference: start` refers to these weights.
  bool operator==(const TrainingPosition&) const = default;
};

struct Checkpoint {
  RunId run;
  PolicyVersion version;
  PolicyVersion parent;
  std::vector<PolicyVersion> ancestors;  // newest version of each earlier incarnation on its line
  TrainingWatermark watermark;           // the trajectories that its weights have passed
  std::string spec_digest;               // of what the RunSpec says; empty: of release 0.1
  std::string sha256;                    // of the weights file or of SHA256SUMS; Commit fills it in
  uint64_t size_bytes = 0;
  uint32_t validation_round = 0;                  // Only a best checkpoint names its round.
  std::optional<TrainingPosition> position = {};  // Only a language model's checkpoint has one.
  // Only a checkpoint in the history sets the remaining members.
  bool weights_only = false;
  bool validated = false;
  uint64_t optimizer_bytes = 0;  // This part of `size_bytes` is in files of its own.
};

// Makes `to` a hard link to a file, or a folder of such links. Copies if there are no links.
[[nodiscard]] Status LinkWeights(const std::filesystem::path& from,
                                 const std::filesystem::path& to);

class CheckpointFolder {
 public:
  // Makes the folder where there is none, sets broken checkpoints aside, and removes what a crash
  // left of unfinished ones.
  static Result<CheckpointFolder> Open(const std::filesystem::path& folder);
  // The folders of runs under `directory` that have not finished.
  static std::vector<std::filesystem::path> OpenRuns(const std::filesystem::path& directory);
  static std::filesystem::path PathOf(const std::filesystem::path& directory, RunId run);
  static std::filesystem::path BestOf(const std::filesystem::path& folder) {
    return folder / "best";
  }
  static std::filesystem::path ValidatingOf(const std::filesystem::path& folder) {
    return folder / "validating";
  }
  // These four change nothing in the folder, so a learner may be writing to it meanwhile.
  static bool HasFinished(const std::filesystem::path& folder);
  // The versions are ascending.
  [[nodiscard]] static std::vector<PolicyVersion> VersionsIn(const std::filesystem::path& folder);
  [[nodiscard]] static Result<std::filesystem::path> CheckedWeights(
      const std::filesystem::path& folder, const PolicyVersion& version);
  // Reads the manifest that lies beside `weights`, and does not check them.
  [[nodiscard]] static Result<Checkpoint> ManifestOf(const std::filesystem::path& weights);
  // Returns the path of a version's weights, which need not exist.
  [[nodiscard]] static std::filesystem::path WeightsIn(const std::filesystem::path& folder,
                                                       const PolicyVersion& version);
  // As Write, for any version and without opening the folder.
  [[nodiscard]] static Status WriteInto(const std::filesystem::path& folder, Checkpoint checkpoint,
                                        const std::function<Status(const std::string& path)>& save);
  // Finds the newest checkpoint without reading it.
  struct Files {
    PolicyVersion version;
    std::filesystem::path manifest, weights;
  };
  [[nodiscard]] static std::optional<Files> NewestFiles(const std::filesystem::path& folder);

  // None: nothing to go on from.
  const std::optional<Checkpoint>& newest() const { return newest_; }
  // Returns the journal's steps after the newest checkpoint, as Open found them.
  const std::vector<CheckpointDurable>& unsaved() const { return unsaved_; }
  // Returns what a coordinator must know of the run. It needs a newest checkpoint.
  [[nodiscard]] LearnerRunState State() const;
  // What was set aside by Open, for the log.
  const std::vector<std::string>& broken() const { return broken_; }
  bool finished() const { return HasFinished(folder_); }

  // Adds a step to the journal, durably.
  [[nodiscard]] Status Record(const CheckpointDurable& report);

  // Durable when it returns; then newest() is this one. `save` writes the weights to the path it is
  // given. kExhausted: the disk is full; everything is as before.
  Status Write(Checkpoint checkpoint, const std::function<Status(const std::string& path)>& save);
  // These three are the parts of Write, for weights that are written in the background. Commit does
  // not read the shards of a folder, because their writers have computed SHA256SUMS.
  std::filesystem::path TemporaryPath(const PolicyVersion& version) const;
  [[nodiscard]] Status Commit(Checkpoint checkpoint);
  void RemoveUnfinished() const;
  // As Write, with hard links to `weights`, or with a copy if the file system has no links.
  [[nodiscard]] Status Link(Checkpoint checkpoint, const std::filesystem::path& weights);
  // The newest weights under a later version, as a new incarnation goes on from them.
  Status Fork(PolicyVersion version, std::vector<PolicyVersion> ancestors);

  // Returns the reports that the newest checkpoint holds and the coordinator may lack, oldest
  // first.
  std::vector<CheckpointDurable> Unacknowledged() const;
  // Only removes a file: may be called while another thread writes a checkpoint.
  void Acknowledged(const PolicyVersion& version) const;

  // Removes all but the newest `keep`.
  void Prune(size_t keep);
  // Removes one version. If that was the newest, newest() is empty until the next one is written.
  void Remove(PolicyVersion version);
  void RemovePublished() const;
  Status MarkFinished();
  // Renames the folder out of the way.
  Status SetAside();

  std::filesystem::path WeightsPath(const PolicyVersion& version) const;
  std::filesystem::path PublishedPath() const { return folder_ / "published"; }
  const std::filesystem::path& path() const { return folder_; }

 private:
  Result<Checkpoint> Check(const PolicyVersion& version) const;
  std::vector<CheckpointDurable> Journal() const;
  std::filesystem::path Path(const PolicyVersion& version, const char* extension) const;

  std::filesystem::path folder_;
  std::vector<PolicyVersion> versions_;  // whole ones, ascending
  std::optional<Checkpoint> newest_;
  std::vector<CheckpointDurable> unsaved_;
  std::vector<std::string> broken_;
};

}  // namespace warpsmith
