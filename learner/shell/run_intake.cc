#include "learner/shell/run_intake.h"

#include "common/base/check.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/messages/earlier_release.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"

namespace warpsmith {

void Visit(TrajectoryQueue& queue, QueueVisit& visit) {
  const auto talk = [&]() -> Status {
    ASSIGN_OR_RETURN(visit.items, queue.Read(visit.stream, visit.limit, {}));
    for (const auto& [item, why] : visit.unreadable) {
      const Status kept = queue.SetAside(visit.stream, item, why);
      // It helps people only: the log has the reason too.
      if (!kept && kept.error().code == ErrorCode::kUnavailable) return kept;
    }
    if (visit.acknowledge.empty()) return {};
    return queue.Acknowledge(visit.stream, visit.acknowledge);
  };
  visit.status = talk();
}

RunIntake::RunIntake(const TrainRun& order, const TrainingWatermark& consumed, TrainedLine line,
                     const std::vector<CheckpointDurable>& repeats)
    : run_(order.run),
      stream_(order.stream),
      conversation_steps_(ConversationSteps(order.spec)),
      budget_steps_(order.spec.budget_steps > 0 ? static_cast<uint64_t>(order.spec.budget_steps)
                                                : UINT64_MAX),
      batches_(order.spec.algorithm, consumed),
      line_(std::move(line)),
      repeats_(repeats.begin(), repeats.end()),
      taken_(consumed),
      consumed_(consumed) {}

QueueVisit RunIntake::NextVisit(size_t limit) const {
  return {.run = run_,
          .stream = stream_,
          .limit = limit,
          .acknowledge = durable_,
          .unreadable = unreadable_,
          .status = {}};
}

void RunIntake::Take(QueueVisit visit) {
  if (visit.status) {
    const auto forget = [](auto& list, size_t count) {
      list.erase(list.begin(), list.begin() + static_cast<ptrdiff_t>(count));
    };
    forget(durable_, visit.acknowledge.size());
    forget(unreadable_, visit.unreadable.size());
  }
  for (QueuedTrajectory& item : visit.items) {
    if (item.payload.empty()) {
      // Only what a step has taken is ever taken out of a stream.
      durable_.push_back(std::move(item.entry));
      continue;
    }
    auto trajectory = Decode<Trajectory>(item.payload);
    if (trajectory) UseSteps(*trajectory);
    const bool sane = trajectory && Summarize(*trajectory).steps > 0;
    if (!sane) {
      const std::string why = trajectory ? "it has no steps" : trajectory.error().message;
      LogError("trajectory_dropped",
               {{"stream", stream_}, {"publish_seq", item.publish_seq}, {"why", why}});
      unreadable_.push_back({item, why});
    }
    const bool fresh = sane ? batches_.Add(item.publish_seq, std::move(*trajectory))
                            : batches_.Drop(item.publish_seq);
    // Known already: published again. It is acknowledged with the first one.
    const bool waiting = fresh || entries_.contains(item.publish_seq);
    if (waiting) {
      entries_[item.publish_seq].push_back(std::move(item.entry));
    } else {
      durable_.push_back(std::move(item.entry));
    }
  }
}

void RunIntake::Close(uint64_t end) {
  end_ = end;
  batches_.Close(end);
}

void RunIntake::SetOpenGroups(OpenGroups report) {
  if (std::pair(report.epoch, report.number) > std::pair(limit_.epoch, limit_.number))
    limit_ = {.epoch = report.epoch, .number = report.number, .last_step = report.last_step};
  batches_.SetOpenGroups(std::move(report));
}

std::optional<Batch> RunIntake::Cut() {
  CHECK(!cut_, "one batch at a time");
  std::optional<Batch> batch;
  if (repeating()) {
    batch = batches_.CutAgain(repeats_.front().consumed);
    if (batch) {
      batch->replaced_groups = repeats_.front().report.replaced_groups;
      batch->discards = repeats_.front().report.discards;
    }
  } else if (!MayStep()) {
    return std::nullopt;
  } else if (conversation_steps_ > 0) {
    if (!drained()) batch.emplace();
  } else if (line_.current().step >= budget_steps_) {
    if (end_ && batches_.HasAllBelow(*end_)) batch = batches_.DropRest();
  } else {
    batch = batches_.Cut(line_, budget_steps_ - line_.current().step);
    if (!batch && end_ && batches_.HasAllBelow(*end_)) batch = batches_.CutRest(line_);
    Watermark taken(taken_);
    for (const uint64_t seq : batches_.replaced()) taken.Add(seq);
    taken_ = taken.Save();
  }
  cut_ = batch.has_value();
  return batch;
}

void RunIntake::Trained(CheckpointDurable report) {
  CHECK(cut_, "a batch was cut");
  cut_ = false;
  if (repeating()) repeats_.pop_front();
  line_.Advance(report.version);
  taken_ = report.watermark;
  unsaved_.Add(std::move(report));
}

std::vector<CheckpointDurable> RunIntake::Durable(const PolicyVersion& version,
                                                  const TrainingWatermark& watermark) {
  // A restarted learner has saved the same weights under its own incarnation.
  if (version > line_.current()) line_.Advance(version);
  consumed_ = watermark;
  std::vector<CheckpointDurable> reports = unsaved_.Release(version);
  for (const CheckpointDurable& report : reports)
    for (const ConsumedTrajectory& consumed : report.consumed) {
      auto entries = entries_.extract(consumed.publish_seq);
      if (entries.empty()) continue;
      for (std::string& entry : entries.mapped()) durable_.push_back(std::move(entry));
    }
  return reports;
}

// Conversations need no message from the coordinator but this limit, so they wait for it.
bool RunIntake::MayStep() const {
  return limit_.last_step ? line_.current().step < *limit_.last_step : conversation_steps_ == 0;
}

bool RunIntake::drained() const {
  if (conversation_steps_ > 0) return line_.current().step + (cut_ ? 1 : 0) >= conversation_steps_;
  return end_ && batches_.pending() == 0 && batches_.HasAllBelow(*end_);
}

bool RunIntake::complete() const { return drained() && !cut_ && saved(); }

LearnerRunState RunIntake::State() const {
  if (repeating()) return {run_, consumed_, repeats_.back().version, repeats_.back().watermark};
  return {run_, consumed_, line_.current(), taken_};
}

}  // namespace warpsmith
