#include "policy/shell/policy_server.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>

#include "common/model/runs/policy_kind.h"
#include "common/runtime/log.h"
#include "common/wire/known.h"

namespace warpsmith {
namespace {

constexpr Duration kLook =
    std::chrono::seconds(1);  // how often an idle server looks at its policies
constexpr Duration kSendLimit = std::chrono::seconds(30);

std::string UnknownKind(const std::string& kind) {
  return fmt::format("there is no policy `{}` in this program: write one of {}", kind,
                     fmt::join(PolicyNames(), ", "));
}

Status OutOfOrder(const char* what) {
  return Fail(ErrorCode::kCorrupt, fmt::format("{} comes first", what));
}

}  // namespace

PolicyServer::Entry* PolicyServer::Find(RunId run, const PolicySpec& spec) {
  const auto found = std::find_if(entries_.begin(), entries_.end(),
                                  [&](const Entry& entry) { return entry.run == run; });
  if (found != entries_.end()) {
    entries_.splice(entries_.begin(), entries_, found);
    return &entries_.front();
  }
  auto policy = make_(spec, [this, spec](uint64_t id, Result<Generation> move) {
    Answered(spec, id, std::move(move));
  });
  if (!policy) return nullptr;
  policy->Listen({.progressed = [this](uint64_t id) { say_(MoveProgress{id}); },
                  .unrecorded =
                      [this, run](const Spending& spent) {
                        say_(UnrecordedSpending{run, spent});
                      }});
  for (auto it = entries_.end(); entries_.size() >= max_runs_ && it != entries_.begin();)
    if (--it; it->open == 0) it = entries_.erase(it);
  entries_.push_front({run, std::move(policy)});
  return &entries_.front();
}

void PolicyServer::Answered(const PolicySpec& spec, uint64_t id, Result<Generation> move) {
  if (move)
    return say_(Move{.id = id,
                     .generation = std::move(*move),
                     .servers = load_of_ ? load_of_(spec) : std::nullopt});
  if (move.error().code == ErrorCode::kInvalidInput)
    return say_(Move{.id = id, .problem = move.error().message});
  if (move.error().code == ErrorCode::kUnavailable)
    return say_(Move{.id = id, .problem = move.error().message, .weights_held = true});
  // It says nothing of the task: a fresh process may do better.
  const std::lock_guard lock(mutex_);
  failed_ = tl::unexpected(move.error());
}

Status PolicyServer::On(GiveTask& message) {
  tasks_.insert_or_assign(message.number, std::move(message.task));
  return {};
}

Status PolicyServer::On(OpenEpisode& message) {
  const auto task = tasks_.find(message.task);
  if (task == tasks_.end()) return OutOfOrder("a task");
  Entry* entry = Find(message.run, message.policy);
  episodes_[message.episode] = {entry, message.policy.kind};
  if (entry == nullptr) return {};
  ++entry->open;
  entry->policy->Open(message.episode, task->second, message.device);
  entry->policy->ShowArchive(message.episode, message.archive);
  return {};
}

Status PolicyServer::On(TellSteps& message) {
  const auto episode = episodes_.find(message.episode);
  if (episode == episodes_.end()) return OutOfOrder("an episode");
  if (episode->second.entry) episode->second.entry->policy->Tell(message.episode, message.steps);
  return {};
}

Status PolicyServer::On(AskMove& message) {
  const auto episode = episodes_.find(message.episode);
  if (episode == episodes_.end()) return OutOfOrder("an episode");
  if (episode->second.entry)
    episode->second.entry->policy->Ask(message);
  else
    say_(Move{.id = message.id, .problem = UnknownKind(episode->second.kind)});
  return {};
}

Status PolicyServer::On(CloseEpisode& message) {
  const auto episode = episodes_.extract(message.episode);
  if (episode.empty()) return OutOfOrder("an episode");
  Entry* entry = episode.mapped().entry;
  if (entry == nullptr) return {};
  --entry->open;
  entry->policy->Close(message.episode);
  return {};
}

Status PolicyServer::On(LoadWeights& message) {
  WeightsLoaded reply{.id = message.id, .run = message.run, .version = message.version};
  Entry* entry = Find(message.run, message.spec);
  if (entry == nullptr) {
    reply.problem = UnknownKind(message.spec.kind);
  } else if (const Status loaded = message.for_servers
                                       ? entry->policy->Follow(*message.for_servers)
                                       : entry->policy->Load(message.path, message.version);
             !loaded) {
    reply.problem = loaded.error().message;
    LogWarn("weights_refused", {{"run", message.run}, {"why", reply.problem}});
  } else {
    LogInfo("weights_in_use", {{"run", message.run}, {"version", ToString(message.version)}});
  }
  say_(std::move(reply));
  return {};
}

Status PolicyServer::On(Unrecognized&) {
  return Fail(ErrorCode::kCorrupt, "parent and child are of one release");
}

Status PolicyServer::Hear(ToPolicy message) {
  return std::visit([&](auto& what) { return On(what); }, message);
}

Status PolicyServer::Work() {
  for (Entry& entry : entries_) entry.policy->Work();
  const std::lock_guard lock(mutex_);
  return failed_;
}

Status ServePolicies(FrameSocket& parent, PolicyServer::MakePolicy make,
                     PolicyServer::LoadOf load_of) {
  std::mutex sending;
  std::atomic<bool> gone = false;
  PolicyServer server(
      std::move(make),
      [&](const FromPolicy& message) {
        const std::lock_guard lock(sending);
        if (!gone && !parent.Send(Encode(message), {}, kSendLimit)) gone = true;
      },
      PolicyServer::kMaxRuns, std::move(load_of));
  for (bool idle = true;;) {
    // What has come already is heard before any work, so that it is answered together.
    const auto frame = parent.Receive(idle ? kLook : Duration());
    if (frame) {
      ASSIGN_OR_RETURN(ToPolicy message, DecodeKnown<ToPolicy>(frame->bytes));
      RETURN_IF_ERROR(server.Hear(std::move(message)));
      idle = false;
      continue;
    }
    if (frame.error().code == ErrorCode::kUnavailable) return {};
    if (frame.error().code != ErrorCode::kTimeout) return Wrap(frame.error(), "question");
    RETURN_IF_ERROR(server.Work());
    if (gone) return {};
    idle = true;
  }
}

}  // namespace warpsmith
