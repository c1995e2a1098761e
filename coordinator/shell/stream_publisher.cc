// Each run and learner incarnation has one stream, warpsmith:CLUSTER:RUN:INCARNATION. Lost entries
// are republished within 2 s, and all entries after 15 s without progress. Unclaimed streams are
// deleted a minute after start-up.
#include "coordinator/shell/stream_publisher.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/runtime/log.h"

namespace warpsmith {
namespace {

auto Now() { return std::chrono::steady_clock::now(); }

}  // namespace

StreamPublisher::StreamPublisher(std::unique_ptr<TrajectoryQueue> queue,
                                 std::unique_ptr<StreamReader> reader,
                                 std::function<void(RedisHealth)> health,
                                 StreamPublisherOptions options)
    : queue_(std::move(queue)),
      reader_(std::move(reader)),
      health_(std::move(health)),
      options_(std::move(options)),
      sweep_at_(options_.prefix.empty() ? std::nullopt : std::optional(Now() + options_.sweep)),
      thread_([this] { Loop(); }) {}

StreamPublisher::~StreamPublisher() { commands_.Close(); }

Duration StreamPublisher::NextWait() const {
  if (!healthy_) return std::max<Duration>(retry_at_ - Now(), Duration{});
  return options_.check;
}

void StreamPublisher::Loop() {
  for (;;) {
    auto command = commands_.PopFor(NextWait());
    if (!command && commands_.closed()) return;
    for (; command; command = commands_.TryPop())
      std::visit([&](auto& what) { Apply(what); }, *command);
    if (!healthy_ && Now() < retry_at_) continue;
    const Status status = Work();
    Tell(status);
    if (status) {
      backoff_ = {};
      continue;
    }
    backoff_ = backoff_ == Duration{} ? options_.backoff
                                      : std::min<Duration>(backoff_ * 2, options_.backoff_cap);
    retry_at_ = Now() + backoff_;
  }
}

void StreamPublisher::Tell(const Status& status) {
  const bool full = !status && status.error().code == ErrorCode::kExhausted;
  full_since_ = full ? std::optional(full_since_.value_or(Now())) : std::nullopt;
  // A server that cannot write its disk refuses in the same way.
  const bool stuck =
      full && room_.saves && !streams_.empty() && Now() - *full_since_ >= options_.stalled;
  if (stuck && !stuck_) LogWarn("redis_stays_full", {{"why", WhyStuck()}});
  const bool changed = healthy_ != status.has_value() || stuck_ != stuck;
  healthy_ = status.has_value();
  stuck_ = stuck;
  const bool due = Now() - told_ >= options_.tell;
  if (!changed && !due) return;
  told_ = Now();
  // One that is full still says so; one that is away has no answer, and is not waited for again.
  if (status || full) room_ = queue_->Room().value_or(room_);
  std::map<RunId, uint64_t> published;
  for (const auto& [run, stream] : streams_) published[run] = stream.next;
  std::string problem = status ? "" : status.error().message;
  if (stuck) problem = WhyStuck();
  health_({healthy_, std::move(problem), room_.used, room_.limit, room_.saves, std::move(published),
           full});
}

std::string StreamPublisher::WhyStuck() const {
  uint64_t held = 0;
  for (const auto& [run, stream] : streams_) held += stream.next - stream.base;
  return fmt::format(
      "it is full with {} episodes, and the learner consumes none: unless the learner is down or "
      "in a long step, a batch does not fit. Raise Redis' maxmemory (now {} MB), or cancel the run "
      "and give it a smaller batch_episodes",
      held, room_.limit >> 20);
}

void StreamPublisher::Apply(OpenStream& command) {
  Stream& stream = streams_[command.run];
  if (!stream.name.empty() && stream.name != command.stream) drops_.insert(stream.name);
  drops_.erase(command.stream);
  stream = {.name = command.stream,
            .base = command.base,
            .end = command.end,
            .next = command.base,
            .moved = Now()};
}

void StreamPublisher::Apply(ExtendStream& command) {
  const auto stream = streams_.find(command.run);
  if (stream == streams_.end()) return;  // no learner yet: the stream's opening will tell the end
  stream->second.end = std::max(stream->second.end, command.end);
  stream->second.moved = Now();
}

void StreamPublisher::Apply(TrimStream& command) {
  const auto found = streams_.find(command.run);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  stream.base = std::max(stream.base, command.below);
  stream.next = std::max(stream.next, stream.base);
  stream.moved = Now();
}

void StreamPublisher::Apply(CloseStream& command) {
  const auto stream = streams_.find(command.run);
  if (stream == streams_.end()) return;
  drops_.insert(stream->second.name);
  streams_.erase(stream);
}

// A learner that comes later loses nothing by it: its stream is filled from the store.
Status StreamPublisher::FindLeftovers() {
  Result<std::set<std::string>> left = queue_->Streams(options_.prefix);
  if (!left && left.error().code == ErrorCode::kUnavailable) return tl::unexpected(left.error());
  sweep_at_.reset();
  if (!left) {  // a user who may not list keys may still do all that a run needs
    LogWarn("streams_not_swept", {{"why", left.error().message}});
    return {};
  }
  for (const auto& [run, stream] : streams_) left->erase(stream.name);
  if (!left->empty()) LogInfo("streams_swept", {{"count", left->size()}});
  drops_.merge(*left);
  return {};
}

Status StreamPublisher::Work() {
  // Not while the server refuses everything, as for a wrong password: it is tried only once.
  if (sweep_at_ && Now() >= *sweep_at_ && (healthy_ || full_since_))
    RETURN_IF_ERROR(FindLeftovers());
  while (!drops_.empty()) {
    RETURN_IF_ERROR(queue_->Drop(*drops_.begin()));
    drops_.erase(drops_.begin());
  }
  Status refused;
  // All are trimmed first: that alone makes room in a server that is full.
  for (const auto step : {&StreamPublisher::Trim, &StreamPublisher::Serve}) {
    for (auto& [run, stream] : streams_) {
      Status done = (this->*step)(run, stream);
      if (done) continue;
      if (done.error().code != ErrorCode::kInternal) return done;
      BeginAgain(run, stream, done.error());
      refused = std::move(done);
    }
  }
  if (!refused) return refused;
  // With nothing to publish nobody else would notice that Redis is away.
  if (streams_.empty()) return queue_->Ping();
  return {};
}

void StreamPublisher::BeginAgain(RunId run, Stream& stream, const Error& why) {
  LogWarn("stream_refused", {{"run", run}, {"stream", stream.name}, {"why", why.message}});
  (void)queue_->Drop(stream.name);  // what it refuses too is said above, again and again
  stream.next = stream.base;
  stream.trimmed = 0;
}

std::vector<StreamEntry> StreamPublisher::ReadNext(RunId run, Stream& stream) {
  const size_t limit = std::min<uint64_t>(options_.batch, stream.end - stream.next);
  auto entries = reader_->Read({run, stream.next, limit});
  const bool said = std::exchange(stream.unread, !entries || entries->empty());
  if (!stream.unread) return *std::move(entries);
  if (!said)
    LogError("stream_not_read",
             {{"run", run},
              {"publish_seq", stream.next},
              {"why", entries ? "the store lacks this trajectory" : entries.error().message}});
  return {};
}

Status StreamPublisher::Trim(RunId, Stream& stream) {
  if (stream.trimmed >= stream.base) return {};
  RETURN_IF_ERROR(queue_->Trim(stream.name, stream.base));
  stream.trimmed = stream.base;
  full_since_.reset();
  return {};
}

Status StreamPublisher::Serve(RunId run, Stream& stream) {
  if (Now() - stream.checked >= options_.check || !healthy_) {
    ASSIGN_OR_RETURN(const uint64_t held, queue_->End(stream.name));
    if (held < stream.next && stream.base < stream.next) {
      LogWarn("stream_lost", {{"run", run}, {"held", held}, {"published", stream.next}});
      stream.next = stream.base;
    }
    stream.checked = Now();
  }
  if (stream.next == stream.end && stream.base < stream.end &&
      Now() - stream.moved >= options_.stalled) {
    // A loss that the end does not show: a wipe between two publications.
    stream.next = stream.base;
    stream.moved = Now();
  }
  while (stream.next < stream.end) {
    std::vector<StreamEntry> entries = ReadNext(run, stream);
    if (entries.empty()) break;
    std::vector<QueuedTrajectory> batch;
    for (StreamEntry& entry : entries)
      batch.push_back({"", entry.publish_seq, std::move(entry.payload)});
    const uint64_t next = batch.back().publish_seq + 1;
    RETURN_IF_ERROR(queue_->Publish(stream.name, batch));
    stream.next = next;
  }
  return {};
}

}  // namespace warpsmith
