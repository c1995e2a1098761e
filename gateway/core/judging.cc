#include "gateway/core/judging.h"

#include <algorithm>

#include "common/client/json.h"
#include "common/model/messages/weight.h"
#include "common/model/outcomes/outcome.h"
#include "common/wire/json.h"
#include "schema/http.h"

namespace warpsmith {
namespace {

using Answers = std::vector<Result<ClientReply>>;

// A look costs the coordinator little, but there may be thousands who look: so the longer nothing
// has come, the longer the next look waits, which adds an eighth to an evaluation's time.
constexpr Duration kShortestWait = std::chrono::milliseconds(10);
constexpr Duration kLongestWait = std::chrono::seconds(1);
constexpr size_t kLooksAtOnce = 64;
constexpr size_t kSubmittedAtOnce = 64;            // lists ...
constexpr size_t kMostTaskBytesAtOnce = 16 << 20;  // ... each with a copy of the task

bool HasEnded(const JobStatus& status) {
  return status.state == "finished" || status.state == "cancelled";
}

// The lists of some candidates, looked at in turn until each has ended.
class Lists {
 public:
  struct List {
    JobId job;
    uint64_t first = 0;  // candidate
    uint64_t count = 0;
    bool ended = false;
  };

  Lists(const EvaluationLists& lists, uint64_t first, uint64_t count) {
    for (size_t i = 0; i < lists.jobs.size(); ++i) {
      const uint64_t begin = i * lists.size;
      if (begin + lists.size > first && begin < first + count) {
        lists_.push_back({lists.jobs[i], begin, std::min(lists.size, lists.candidates - begin)});
        ++open_;
      }
    }
  }

  bool all_ended() const { return open_ == 0; }

  // `whole_lists`: some of those that have not ended, other ones each time, and results only once a
  // list has ended. Otherwise all of them, with what they have.
  std::vector<ClientRequest> Look(bool whole_lists) {
    std::vector<ClientRequest> ask;
    asked_.clear();
    const size_t most = whole_lists ? kLooksAtOnce : lists_.size();
    for (size_t i = 0; i < lists_.size() && ask.size() < most; ++i, ++next_) {
      const size_t place = next_ % lists_.size();
      if (lists_[place].ended) continue;
      asked_.push_back(place);
      ask.push_back(GetJob{.job = lists_[place].job, .once_ended = whole_lists});
    }
    return ask;
  }

  // Calls `heard(list, status)` for each answer. The first error that does not pass by
  // itself, else the last one.
  template <typename Heard>
  Status Take(Answers& answers, Heard heard) {
    Status problem;
    for (size_t i = 0; i < answers.size() && i < asked_.size(); ++i) {
      List& list = lists_[asked_[i]];
      const auto status = TakeAs<JobStatus>(answers[i]);
      if (!status) {
        problem = tl::unexpected(status.error());
        if (status.error().code != ErrorCode::kUnavailable) return problem;
        continue;
      }
      list.ended = HasEnded(*status);
      if (list.ended) --open_;
      heard(list, *status);
    }
    return problem;
  }

 private:
  std::vector<List> lists_;
  size_t open_ = 0;
  size_t next_ = 0;
  std::vector<size_t> asked_;
};

Duration WaitAfter(TimePoint since, TimePoint now) {
  return std::clamp<Duration>((now - since) / 8, kShortestWait, kLongestWait);
}

std::string ResultJson(const CandidateResult& result, const Evaluation* evaluation) {
  std::string line = JsonLine(ToJson(result));
  if (evaluation == nullptr) return line;
  line.back() = ',';
  return line + EvaluationJson(*evaluation).substr(1);
}

// Calls `tell(index, outcome's name, JSON)` for each result of a list that is there, or will never
// be.
template <typename Tell>
void TellResults(const Lists::List& list, const JobStatus& status, Tell tell) {
  for (size_t i = 0; i < list.count; ++i) {
    CandidateResult result{.index = list.first + i, .job = list.job};
    if (i < status.results.size() && !status.results[i].empty()) {
      const Evaluation& evaluation = status.results[i][0];
      result.rewards = RewardsOf(evaluation.outcome);
      if (const auto& own = evaluation.formula_reward; own && own->value && !result.rewards.empty())
        result.rewards[own->formula] = *own->value;
      tell(result.index, OutcomeName(evaluation.outcome), ResultJson(result, &evaluation));
    } else if (HasEnded(status)) {
      result.error = "job " + std::to_string(list.job.value()) + " was " + status.state +
                     (status.problem.empty() ? "" : ": " + status.problem) +
                     "; submit the candidate again";
      tell(result.index, "no result", ResultJson(result, nullptr));
    }
  }
}

class PageExchange : public Exchange {
 public:
  explicit PageExchange(Following following)
      : following_(std::move(following)),
        count_(std::min({following_.count, kMostOfPage,
                         following_.lists.candidates -
                             std::min(following_.first, following_.lists.candidates)})),
        open_(following_.lists, following_.first, count_) {}

  ExchangeStep Go(TimePoint now, Answers answers) override {
    if (!began_) began_ = moved_ = now;
    const size_t before = results_.size();
    waits_.clear();
    const Status taken = open_.Take(answers, [&](const Lists::List& list, const JobStatus& status) {
      if (!status.waits.empty()) waits_ = status.waits;
      TellResults(list, status, [&](uint64_t index, const std::string&, std::string json) {
        if (index >= following_.first && index < following_.first + count_)
          results_[index] = std::move(json);
      });
    });
    if (results_.size() > before) moved_ = now;
    const bool out_of_time = now - *began_ >= following_.patience;
    if (!taken && (taken.error().code != ErrorCode::kUnavailable || out_of_time))
      return {.reply = Problem(taken.error())};
    if (open_.all_ended() || last_look_) return {.reply = Page()};
    last_look_ = out_of_time;
    ExchangeStep step{.ask = open_.Look(/*whole_lists=*/!last_look_)};
    if (!last_look_ && !answers.empty() && results_.size() == before)
      step.wait = std::min(WaitAfter(*moved_, now), *began_ + following_.patience - now);
    return step;
  }

 private:
  HttpReply Page() const {
    EvaluationPage page{.id = following_.lists.Name(),
                        .candidates = following_.lists.candidates,
                        .first = following_.first,
                        .count = count_,
                        .ended = open_.all_ended(),
                        .waits = waits_};
    std::string body = JsonLine(ToJson(page));
    body.pop_back();
    body += R"(,"results":[)";
    for (const auto& [index, json] : results_) (body += json) += ",";
    if (!results_.empty()) body.pop_back();
    body += "]}";
    return {.status = page.ended ? following_.status : 202,
            .body = std::move(body),
            .headers = {{"Location", "/v1/evaluations/" + page.id}}};
  }

  const Following following_;
  const uint64_t count_;
  Lists open_;
  std::map<uint64_t, std::string> results_;  // by candidate, as JSON
  std::vector<Wait> waits_;
  std::optional<TimePoint> began_, moved_;
  bool last_look_ = false;
};

class StreamExchange : public Exchange {
 public:
  explicit StreamExchange(const EvaluationLists& lists)
      : name_(lists.Name()),
        open_(lists, 0, lists.candidates),
        end_{.candidates = lists.candidates} {}

  ExchangeStep Go(TimePoint now, Answers answers) override {
    ExchangeStep step;
    if (!moved_) {
      moved_ = said_ = now;
      step.say = "event: accepted\ndata: " + JsonLine({{"id", name_}}) + "\n\n";
    }
    std::string why;
    bool moved = false;
    const Status taken = open_.Take(answers, [&](const Lists::List& list, const JobStatus& status) {
      if (!status.waits.empty()) why = JsonLine(ToJson(status.waits.front()));
      TellResults(list, status, [&](uint64_t, const std::string& outcome, const auto& json) {
        ++end_.outcomes[outcome];
        step.say += "event: result\ndata: " + json + "\n\n";
        moved = true;
      });
    });
    if (!taken) {
      why = JsonLine(ToJson(Wait{.why = taken.error().message}));
      if (taken.error().code != ErrorCode::kUnavailable) {
        step.say += "event: problem\ndata: " + Problem(taken.error()).body + "\n\n";
        step.ended = true;
        return step;
      }
    }
    if (!why.empty() && why != why_) step.say += "event: waiting\ndata: " + why + "\n\n";
    if (!why.empty()) why_ = why;
    if (open_.all_ended()) {
      step.say += "event: end\ndata: " + JsonLine(ToJson(end_)) + "\n\n";
      step.ended = true;
      return step;
    }
    if (moved) moved_ = now;
    if (!moved && !answers.empty()) step.wait = WaitAfter(*moved_, now);
    if (step.say.empty() && now - *said_ >= kSignOfLife) step.say = ":\n\n";
    if (!step.say.empty()) said_ = now;
    step.ask = open_.Look(/*whole_lists=*/true);
    return step;
  }

 private:
  const std::string name_;
  Lists open_;
  StreamEnd end_;
  std::string why_;  // said last
  std::optional<TimePoint> moved_, said_;
};

class SubmitExchange : public Exchange {
 public:
  explicit SubmitExchange(Submission submission) : submission_(std::move(submission)) {
    lists_.candidates = submission_.candidates.size();
    lists_.size = ListSize(lists_.candidates);
    at_once_ = std::clamp<size_t>(kMostTaskBytesAtOnce / (1 + WeightOf(submission_.like.job)), 1,
                                  kSubmittedAtOnce);
  }

  ExchangeStep Go(TimePoint now, Answers answers) override {
    if (then_) return then_->Go(now, std::move(answers));
    for (auto& answer : answers) {
      const auto accepted = TakeAs<JobAccepted>(answer);
      if (accepted)
        lists_.jobs.push_back(accepted->job);
      else if (!refused_)
        refused_ = accepted.error();
    }
    if (refused_) return Refuse();
    if (next_ == lists_.candidates) {
      then_ = submission_.stream ? FollowStream(lists_)
                                 : FollowPage({.lists = lists_, .patience = submission_.patience});
      return then_->Go(now, {});
    }
    ExchangeStep step;
    while (next_ < lists_.candidates && step.ask.size() < at_once_) step.ask.push_back(NextList());
    return step;
  }

 private:
  SubmitEvaluation NextList() {
    SubmitEvaluation list = submission_.like;
    list.key = submission_.key + "-" + std::to_string(next_);
    const uint64_t end = std::min(lists_.candidates, next_ + lists_.size);
    for (; next_ < end; ++next_)
      list.job.candidates.push_back(std::move(submission_.candidates[next_]));
    return list;
  }

  // The answers of its last step, to cancellations, are not looked at: who asked has his answer.
  ExchangeStep Refuse() {
    ExchangeStep step{.reply = Problem(*refused_)};
    if (!submission_.again)
      for (const JobId job : lists_.jobs) step.ask.push_back(CancelEvaluation{job});
    return step;
  }

  Submission submission_;
  EvaluationLists lists_;
  uint64_t next_ = 0;  // candidate
  size_t at_once_ = 1;
  std::optional<Error> refused_;
  ExchangePtr then_;
};

class CancelExchange : public Exchange {
 public:
  explicit CancelExchange(EvaluationLists lists) : lists_(std::move(lists)) {}

  ExchangeStep Go(TimePoint now, Answers answers) override {
    if (then_) return then_->Go(now, std::move(answers));
    for (auto& answer : answers)
      if (const auto status = TakeAs<JobStatus>(answer); !status)
        return {.reply = Problem(status.error())};
    ExchangeStep step;
    if (answers.empty()) {
      for (const JobId job : lists_.jobs) step.ask.push_back(CancelEvaluation{job});
      return step;
    }
    then_ = FollowPage({.lists = std::move(lists_)});
    return then_->Go(now, {});
  }

 private:
  EvaluationLists lists_;
  ExchangePtr then_;
};

}  // namespace

ExchangePtr CancelLists(EvaluationLists lists) {
  return std::make_unique<CancelExchange>(std::move(lists));
}

ExchangePtr FollowPage(Following following) {
  return std::make_unique<PageExchange>(std::move(following));
}

ExchangePtr FollowStream(EvaluationLists lists) { return std::make_unique<StreamExchange>(lists); }

ExchangePtr Submit(Submission submission) {
  return std::make_unique<SubmitExchange>(std::move(submission));
}

}  // namespace warpsmith
