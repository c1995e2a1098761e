#include "worker/shell/policy_child.h"

#include <algorithm>

#include "common/model/episodes/reply_time.h"
#include "common/runtime/log.h"
#include "common/runtime/suspension.h"
#include "common/wire/known.h"

namespace warpsmith {
namespace {

constexpr int kChildFd = 3;
constexpr size_t kMaxWaiting = 65536;
constexpr Duration kLongestBackoff = std::chrono::seconds(10);
constexpr Duration kLook = std::chrono::seconds(1);     // how often a silent policy is looked at
constexpr Duration kServers = std::chrono::seconds(5);  // to let models' servers go on, at the end

TimePoint Now() { return RunningClock().Now(); }

}  // namespace

PolicyChild::PolicyChild(Options options, std::function<void(WorkerEvent)> tell)
    : options_(std::move(options)),
      tell_(std::move(tell)),
      questions_(kMaxWaiting),
      writer_([this] { Write(); }) {}

PolicyChild::~PolicyChild() {
  questions_.Close();
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
    if (running_) socket_.Shutdown();
  }
  stopped_.notify_all();
  writer_.join();
}

void PolicyChild::Ask(AskPolicy question) { questions_.Push(std::move(question)); }

int PolicyChild::pid() const {
  std::lock_guard lock(mutex_);
  return child_.pid();
}

void PolicyChild::Write() {
  // Warm before the first question: loading libtorch takes a second.
  if (const Status started = Start(); !started)
    LogWarn("policy_not_started", {{"why", started.error().message}});
  while (std::optional<AskPolicy> question = questions_.Pop()) {
    if (!IsFor(question->life)) continue;
    Status sent = Start();
    if (!IsFor(question->life)) continue;  // it has ended meanwhile
    if (sent) {
      Note(question->message);
      sent = socket_.Send(Encode(question->message), {}, options_.answer);
    }
    if (!sent) Lost(question->life, sent.error().message);
  }
  if (reader_.joinable()) reader_.join();
  std::lock_guard lock(mutex_);
  if (running_ && !options_.models.empty()) child_.Wait(kServers);
  child_ = Subprocess();
}

bool PolicyChild::IsFor(uint64_t life) const {
  std::lock_guard lock(mutex_);
  return life == life_ && !stopping_;
}

void PolicyChild::Note(const ToPolicy& question) {
  std::lock_guard lock(mutex_);
  const auto opens = [&](uint64_t id, uint64_t episode) {
    if (open_.empty()) moved_ = Now();
    open_[id] = episode;
  };
  if (const auto* ask = std::get_if<AskMove>(&question)) opens(ask->id, ask->episode);
  if (const auto* load = std::get_if<LoadWeights>(&question)) opens(load->id, 0);
  if (const auto* episode = std::get_if<OpenEpisode>(&question))
    extra_time_ =
        std::max(extra_time_, ExtraReplyTime(episode->policy, options_.listed_reply_timeout));
  if (const auto* close = std::get_if<CloseEpisode>(&question))
    std::erase_if(open_, [&](const auto& open) { return open.second == close->episode; });
}

void PolicyChild::Note(const FromPolicy& answer) {
  std::lock_guard lock(mutex_);
  if (const auto* move = std::get_if<Move>(&answer)) open_.erase(move->id);
  if (const auto* loaded = std::get_if<WeightsLoaded>(&answer)) open_.erase(loaded->id);
  moved_ = Now();
  deaths_ = 0;
}

Status PolicyChild::Start() {
  int deaths = 0;
  {
    std::lock_guard lock(mutex_);
    if (running_) return {};
    deaths = deaths_;
  }
  if (reader_.joinable()) reader_.join();
  if (deaths > 0) {
    const Duration delay = options_.restart_backoff * (1 << std::min(deaths - 1, 10));
    std::unique_lock lock(mutex_);
    stopped_.wait_for(lock, std::min(delay, kLongestBackoff), [&] { return stopping_; });
  }
  ASSIGN_OR_RETURN(auto ends, FrameSocket::MakePair());
  SubprocessOptions start{.argv = {options_.program.string(), "--fd", std::to_string(kChildFd)},
                          .fds = {{kChildFd, ends.second.fd()}},
                          .stdout_path = "/dev/null"};
  if (!options_.models.empty()) {
    start.argv.push_back("--models");
    start.argv.push_back(options_.models);
    start.argv.insert(start.argv.end(), {"--devices", std::to_string(options_.devices)});
  }
  if (!options_.log_directory.empty()) start.stderr_path = options_.log_directory / "policy.log";
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(start));
  std::lock_guard lock(mutex_);
  if (stopping_) return Fail(ErrorCode::kUnavailable, "the worker stops");
  child_ = std::move(child);
  socket_ = std::move(ends.first);
  running_ = true;
  open_.clear();
  reader_ = std::jthread([this, life = life_] { Read(life); });
  return {};
}

void PolicyChild::Read(uint64_t life) {
  for (;;) {
    const Result<Frame> frame = socket_.Receive(kLook);
    if (!frame && frame.error().code == ErrorCode::kTimeout) {
      bool hung = false;
      {
        std::lock_guard lock(mutex_);
        hung = !open_.empty() && Now() - moved_ > options_.answer + extra_time_;
      }
      if (hung) return Lost(life, "it timed out");
      continue;
    }
    if (!frame) return Lost(life, frame.error().message);
    Result<FromPolicy> answer = DecodeKnown<FromPolicy>(frame->bytes);
    if (!answer) return Lost(life, answer.error().message);
    Note(*answer);
    tell_(PolicyReplied{*std::move(answer), WallClockMs()});
  }
}

void PolicyChild::Lost(uint64_t life, const std::string& why) {
  {
    std::lock_guard lock(mutex_);
    if (stopping_ || life != life_) return;
    ++life_;
    ++deaths_;
    if (running_) socket_.Shutdown();  // the other thread is done with it too
    running_ = false;
    child_ = Subprocess();
    LogWarn("policy_lost", {{"deaths", deaths_}, {"why", why}});
  }
  tell_(PolicyLost{why});
}

}  // namespace warpsmith
