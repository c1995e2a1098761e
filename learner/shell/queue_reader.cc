#include "learner/shell/queue_reader.h"

#include <utility>

#include "common/runtime/log.h"

namespace warpsmith {
namespace {

// A queue that is away is asked once in so long, whatever the number of runs.
constexpr Duration kQueueAgain = std::chrono::seconds(1);

}  // namespace

bool QueueReader::Poll(LearnerRuns& runs) {
  StartVisit(runs);
  bool received = false;
  while (auto visits = visits_->TryPop()) {
    visiting_ = false;
    for (QueueVisit& visit : *visits) {
      received |= !visit.items.empty();
      Take(std::move(visit), runs);
    }
  }
  return received;
}

void QueueReader::StartVisit(const LearnerRuns& runs) {
  const TimePoint now = clock_.Now();
  if (visiting_ || (!problem_.empty() && now < next_attempt_)) return;
  std::vector<QueueVisit> visits;
  for (const auto& [id, run] : runs) {
    if (!run->intake || (!run->stream_ok && now < run->next_read)) continue;
    visits.push_back(run->intake->NextVisit(read_limit_));
    visits.back().opening = run->number;
  }
  if (visits.empty()) {
    // A visit without a stream is a ping, which keeps /readyz current between runs.
    if (!queue_ || now < next_attempt_) return;
    next_attempt_ = now + kQueueAgain;
    visits.emplace_back();
  }
  visiting_ = true;
  ask_queue_(
      [all = std::move(visits), queue = queue_, done = visits_, transport = &transport_]() mutable {
        bool some = false;
        for (size_t i = 0; i < all.size(); ++i) {
          if (all[i].stream.empty())
            all[i].status = queue->Ping();
          else
            Visit(*queue, all[i]);
          some |= !all[i].items.empty();
          const Status& status = all[i].status;
          if (!status && status.error().code != ErrorCode::kInternal)
            all.resize(i + 1);  // it is away
        }
        // Else the loop comes round soon enough, and does not ask in a circle.
        if (done->Push(std::move(all)) && some) transport->Wake();
      });
}

void QueueReader::Take(QueueVisit visit, LearnerRuns& runs) {
  if (visit.stream.empty()) return NoteQueue(visit.status);
  const auto found = runs.find(visit.run);
  if (found == runs.end() || found->second->number != visit.opening) return;
  LearnerRun& run = *found->second;
  const Status status = visit.status;
  run.intake->Take(std::move(visit));
  // A server that is there and refuses this one stream holds no other run up.
  const bool refused = !status && status.error().code == ErrorCode::kInternal;
  if (refused && run.stream_ok)
    LogWarn("stream_refused", {{"run", run.order.run}, {"why", status.error().message}});
  run.stream_ok = !refused;
  if (refused) {
    run.next_read = clock_.Now() + kQueueAgain;
    return;
  }
  NoteQueue(status);
}

void QueueReader::NoteQueue(const Status& status) {
  if (status) {
    if (!problem_.empty()) LogInfo("queue_back");
    problem_.clear();
    return;
  }
  if (problem_.empty()) LogWarn("queue_away", {{"why", status.error().message}});
  const bool full = status.error().code == ErrorCode::kExhausted;
  problem_ = (full ? "the queue is full: " : "the queue is unreachable: ") + status.error().message;
  next_attempt_ = clock_.Now() + kQueueAgain;
}

}  // namespace warpsmith
