#include "policy/search/shell/search_policy.h"

#include <memory>
#include <utility>
#include <vector>

#include "common/model/runs/policy_kind.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxEvents = 65536;
constexpr Duration kDeadlinePoll = std::chrono::milliseconds(100);
// The tracer is a Python process of several hundred megabytes, and a policy outlives its run.
constexpr Duration kIdleLimit = std::chrono::minutes(1);

search::Strategy StrategyOf(const PolicySpec& spec) {
  return WordOf(spec, "strategy") == "random" ? search::Strategy::kRandom
                                              : search::Strategy::kClimb;
}

}  // namespace

SearchPolicy::SearchPolicy(const PolicySpec& spec, Answer answer, OpenSpaces open_spaces,
                           Duration longest_wait)
    : answer_(std::move(answer)),
      open_spaces_(std::move(open_spaces)),
      // Random draws do not depend on results, so they never wait.
      longest_wait_(StrategyOf(spec) == search::Strategy::kClimb ? longest_wait : Duration()),
      parallel_(NumberOf(spec, "parallel")),
      events_(kMaxEvents),
      search_(StrategyOf(spec),
              [this](const SharedTask& task, const DeviceFacts& device) {
                if (!spaces_) spaces_ = open_spaces_();
                return spaces_(task, device);
              }),
      thread_([this] { Serve(); }) {}

SearchPolicy::~SearchPolicy() { events_.Close(); }

void SearchPolicy::Open(uint64_t episode, const Task& task, const DeviceFacts& device) {
  events_.Push([this, episode, shared = std::make_shared<const Task>(task), device] {
    search_.Open(episode, shared, device);
  });
}

void SearchPolicy::Tell(uint64_t episode, std::span<const Step> steps) {
  events_.Push([this, episode, copied = std::vector(steps.begin(), steps.end())] {
    search_.Tell(episode, copied);
  });
}

void SearchPolicy::Ask(const AskMove& question) {
  events_.Push([this, question, deadline = SystemClock().Now() + longest_wait_] {
    questions_.push_back({question, deadline});
  });
}

void SearchPolicy::Close(uint64_t episode) {
  events_.Push([this, episode] {
    std::erase_if(questions_, [&](const Question& open) { return open.move.episode == episode; });
    search_.Close(episode);
  });
}

Status SearchPolicy::Load(const std::string& /*path*/, PolicyVersion /*version*/) {
  return Fail(ErrorCode::kInvalidInput, "the search policy has no weights to load");
}

void SearchPolicy::Serve() {
  while (!events_.closed()) {
    if (const auto event = events_.PopFor(questions_.empty() ? kIdleLimit : kDeadlinePoll))
      (*event)();
    else if (questions_.empty())
      spaces_ = nullptr;
    AnswerReadyQuestions();
  }
  spaces_ = nullptr;  // The tracer's process belongs to this thread.
}

void SearchPolicy::AnswerReadyQuestions() {
  const TimePoint now = SystemClock().Now();
  for (auto open = questions_.begin(); open != questions_.end();) {
    const AskMove& move = open->move;
    if (now < open->deadline && search_.InFlight(move.episode) >= parallel_) {
      ++open;
      continue;
    }
    answer_(move.id, search_.Move(move.episode, move.seed));
    open = questions_.erase(open);
  }
}

}  // namespace warpsmith
