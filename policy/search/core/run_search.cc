#include "policy/search/core/run_search.h"

#include <algorithm>

namespace warpsmith::search {

void RunSearch::Open(uint64_t episode, const SharedTask& task, const DeviceFacts& device) {
  const std::pair key(task->id, device.name);
  auto found = searches_.find(key);
  if (found == searches_.end()) {
    Result<TaskSearch> search = make_space_(task, device).and_then([&](Space space) {
      return TaskSearch::Start(std::move(space), strategy_, effects_[device.name]);
    });
    if (!search) search = Unsupported(task->id, search.error());
    found = searches_.emplace(key, std::move(search)).first;
  }
  episodes_[episode] = {.search = &found->second};
}

void RunSearch::Tell(uint64_t episode, std::span<const Step> steps) {
  const auto found = episodes_.find(episode);
  if (found == episodes_.end() || !*found->second.search) return;
  TaskSearch& search = **found->second.search;
  std::optional<uint64_t>& pending = found->second.pending;
  for (const Step& step : steps) {
    const auto* generation = std::get_if<Generation>(&step);
    if (const auto* candidate = generation ? std::get_if<Candidate>(&generation->next) : nullptr) {
      search.Restore({candidate->text, generation->ids});
      pending = SourceId(candidate->text);
    } else if (const auto* judged = std::get_if<Judged>(&step); judged && pending) {
      search.Observe(*pending, judged->evaluation.outcome);
      pending.reset();
    }
  }
}

Result<Generation> RunSearch::Move(uint64_t episode, uint64_t seed) {
  OpenEpisode& open = episodes_.at(episode);
  if (!*open.search) return tl::unexpected(open.search->error());
  Generation move{.versions = {{}}, .next = EpisodeOver{}};
  std::optional<Proposal> proposal = (*open.search)->Propose(seed);
  if (!proposal) return move;
  open.pending = SourceId(proposal->source);
  // The mask is zero because nothing trains on these ids.
  move.log_probs.resize(proposal->path.size());
  move.mask.resize(proposal->path.size());
  move.ids = std::move(proposal->path);
  move.schedule = std::move(proposal->schedule);
  move.next = Candidate{std::move(proposal->source)};
  return move;
}

int64_t RunSearch::InFlight(uint64_t episode) const {
  const Result<TaskSearch>* search = episodes_.at(episode).search;
  return std::ranges::count_if(episodes_, [&](const auto& other) {
    return other.second.search == search && other.second.pending;
  });
}

tl::unexpected<Error> Unsupported(const TaskId& task, const Error& reason) {
  return Fail(ErrorCode::kInvalidInput,
              "the generator cannot write " + task.value() + ": " + reason.message);
}

}  // namespace warpsmith::search
