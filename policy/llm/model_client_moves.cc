// The model client's moves of requests off sick replicas, and its probes of those replicas.
#include <algorithm>
#include <functional>
#include <utility>

#include "common/runtime/log.h"
#include "common/wire/json.h"
#include "policy/llm/model_client_question.h"

namespace warpsmith {
namespace {

// vLLM's front end answers an abort at once, however slow its engine is. The replies follow.
constexpr Duration kAbortTimeout = std::chrono::seconds(1);
constexpr Duration kAbortedReplyTimeout = std::chrono::seconds(30);
constexpr Duration kReviewInterval = std::chrono::milliseconds(200);

}  // namespace

bool ModelClient::EndAsMoved(Question& question, std::optional<ModelReply> beginning) {
  if (!question.call.moved || !beginning || beginning->ids.empty()) return false;
  ReplicaRouter& router = RouterOf(question);
  const TimePoint now = SystemClock().Now();
  router.health().Moved(
      now, question.replica_index,
      {now - question.began, std::max(beginning->tokens, std::ssize(beginning->ids)),
       router.pool().DecodingShare(question.replica_index)});
  questions_.erase(question.route.id);
  moves_.emplace_back(
      std::bind_front(question.call.moved, *std::move(beginning), question.replica_index));
  return true;
}

// A request that starts again keeps its seed, so the move does not favor short replies.
void ModelClient::ReviewReplicas() {
  const TimePoint now = SystemClock().Now();
  if (now < NextReview()) return;
  loop_->next_review = now + kReviewInterval;
  for (auto& [server, fleet] : fleets_)
    for (const auto& [replica, why] : fleet.router.Review(now))
      LogWarn("replica_sick", {{"model", server->name},
                               {"replica", fleet.roster.name(replica)},
                               {"why", std::string(why)}});
  std::vector<std::shared_ptr<Question>> leaving;
  std::map<const Replica*, std::vector<std::shared_ptr<Question>>> aborted;
  for (const auto& [easy, question] : loop_->open) {
    ReplicaRouter& router = RouterOf(*question);
    const size_t replica = question->replica_index;
    if (question->has_streamed) continue;
    if (question->leaves_by) {
      if (now >= *question->leaves_by) leaving.push_back(question);
    } else if (question->is_probe) {
      if (router.health().IsProbeOverdue(now, replica)) leaving.push_back(question);
    } else if (router.IsTroubled(replica) &&
               router.ShouldMove(now, question->Route(), replica, question->began)) {
      const bool aborts = !question->call.engine_id.empty() && !router.health().is_silent(replica);
      (aborts ? aborted[question->replica] : leaving).push_back(question);
    }
  }
  for (auto& [replica, questions] : aborted) AbortAtServer(std::move(questions));
  for (const std::shared_ptr<Question>& question : leaving)
    if (!EndAsMoved(*question, Abandon(*question)) && !question->is_probe)
      unsent_[question->route.id] = question;
}

void ModelClient::AbortAtServer(std::vector<std::shared_ptr<Question>> leaving) {
  Json ids = Json::array();
  const TimePoint asked = SystemClock().Now();
  for (const std::shared_ptr<Question>& question : leaving) {
    ids.push_back(question->call.engine_id);
    question->leaves_by = asked + kAbortedReplyTimeout;
  }
  const HttpEndpoint& endpoint = leaving.front()->replica->server;
  loop_->side_calls->Start(
      endpoint, "/abort_requests", JsonLine(Json{{"request_ids", ids}}), kAbortTimeout,
      [this, asked, leaving = std::move(leaving)](const std::optional<HttpResponse>& response) {
        if (response && KindOfStatus(response->status) == TryEnd::Kind::kReplied) return;
        for (const std::shared_ptr<Question>& question : leaving)
          if (question->leaves_by) question->leaves_by = asked;
        loop_->next_review = asked;
      });
}

TimePoint ModelClient::NextReview() const {
  const auto has_peers = [&](const auto& one) {
    return fleets_.at(one.second->server).roster.size() > 1;
  };
  return std::ranges::any_of(loop_->open, has_peers) ? loop_->next_review : TimePoint::max();
}

void ModelClient::StartProbe(TimePoint now, const Question& model) {
  const auto replica = RouterOf(model).health().StartProbe(now);
  if (!replica) return;
  auto probe = std::make_shared<Question>();
  probe->server = model.server;
  probe->is_probe = true;
  probe->call = {.dialect = model.call.dialect,
                 .body = model.call.body,
                 .max_tokens = model.call.max_tokens,
                 .headers = model.call.headers,
                 .bill = model.call.bill,
                 .weights = model.call.weights};
  probe->timeout = model.timeout;
  loop_->Begin(probe, FleetOf(*model.server).roster, *replica);
}

void ModelClient::EndProbe(const Question& probe, const std::optional<ModelReply>& reply) {
  std::optional<TimedReply> timed;
  if (reply) timed = {SystemClock().Now() - probe.began, reply->tokens};
  if (RouterOf(probe).health().ProbeEnded(SystemClock().Now(), probe.replica_index, timed))
    LogInfo("replica_recovered",
            {{"model", probe.server->name},
             {"replica", FleetOf(*probe.server).roster.name(probe.replica_index)}});
}

}  // namespace warpsmith
