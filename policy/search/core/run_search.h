// The searches of one run, behind the episodes that ask for candidates. Pure.
//
// All episodes of a task on one model of device share one search. A generation's ids are its path,
// so an episode that resumes here restores what it learned elsewhere.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "policy/search/core/task_search.h"
#include "schema/device.h"
#include "schema/trajectory.h"

namespace warpsmith::search {

// Returns the kInvalidInput error that names a task and the reason why it has no candidate.
tl::unexpected<Error> Unsupported(const TaskId& task, const Error& reason);

class RunSearch {
 public:
  // Returns a task's space, or the reason why it has none.
  using MakeSpace = std::function<Result<Space>(const SharedTask&, const DeviceFacts&)>;

  RunSearch(Strategy strategy, MakeSpace make_space)
      : strategy_(strategy), make_space_(std::move(make_space)) {}

  // The first episode of a task makes its space.
  void Open(uint64_t episode, const SharedTask& task, const DeviceFacts& device);
  void Tell(uint64_t episode, std::span<const Step> steps);
  // Returns a new candidate, or the episode's end if there is none. kInvalidInput gives the reason
  // why the task is not supported. The episode is open.
  [[nodiscard]] Result<Generation> Move(uint64_t episode, uint64_t seed);
  void Close(uint64_t episode) { episodes_.erase(episode); }

  // Returns how many open episodes of this episode's task wait for an evaluation.
  [[nodiscard]] int64_t InFlight(uint64_t episode) const;

 private:
  struct OpenEpisode {
    Result<TaskSearch>* search = nullptr;
    std::optional<uint64_t> pending;  // The source that the next evaluation belongs to.
  };

  Strategy strategy_;
  MakeSpace make_space_;
  std::map<std::string, SharedEffects> effects_;  // By the device's name.
  std::map<std::pair<TaskId, std::string>, Result<TaskSearch>> searches_;
  std::map<uint64_t, OpenEpisode> episodes_;
};

}  // namespace warpsmith::search
