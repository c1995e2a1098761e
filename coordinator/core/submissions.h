// What clients submit: checked before it costs anything, and remembered by the client's key so that
// a repeated submission is the same run or job.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/base/result.h"
#include "coordinator/core/task_index.h"
#include "schema/client.h"

namespace warpsmith {

// kInvalidInput names the field and what to write instead.
Status CheckSubmission(const SubmitRun& submission, const RunPacks& packs = {});
Status CheckSubmission(const SubmitEvaluation& submission);
[[nodiscard]] Status CheckSubmission(const PutScore& submission);

// Pure; not shared among threads.
class Submissions {
 public:
  // Deleted together, at least: each deletion writes a page of each table and index, however few
  // go. At most twice as many, which is more than end in one step.
  static constexpr size_t kListsAtOnce = 256;

  Submissions() = default;
  Submissions(Submissions&&) = default;  // a copy would point into this one
  Submissions& operator=(Submissions&&) = default;

  void Remember(const std::string& key, RunId run) { runs_[key] = run; }
  void Remember(const std::string& key, JobId job);
  std::optional<RunId> FindRun(const std::string& key) const;
  std::optional<JobId> FindJob(const std::string& key) const;

  void Forget(const std::string& run_key) { runs_.erase(run_key); }
  // Nothing more comes of it. Finalists, which nobody submitted, are not counted.
  void Ended(JobId list);
  // Forgets and returns the ended jobs beyond `keep`. Each is the oldest of the tenant that has the
  // most, and unbound clients count as one tenant.
  // Nothing while they are too few to be worth a write.
  std::vector<JobId> ForgetOldLists(size_t keep);

 private:
  using List = std::pair<const std::string, JobId>;  // an element of jobs_, which never moves

  std::map<std::string, RunId> runs_;
  std::unordered_map<std::string, JobId> jobs_;
  std::map<JobId, const List*> live_;
  std::map<std::string, std::deque<const List*>> ended_;  // No tenant's queue is empty.
  size_t ended_count_ = 0;
};

}  // namespace warpsmith
