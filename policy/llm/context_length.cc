#include "policy/llm/context_length.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/model/runs/policy_kind.h"
#include "common/serving/core/model_cards.h"

namespace warpsmith {
namespace {

// A policy looks at its waiting questions only once a second, and most servers answer sooner.
constexpr Duration kFirstLookupWait = std::chrono::milliseconds(250);
// All questions that waited for a lookup get its failure before the next one starts.
constexpr Duration kLookupFailureLifetime = std::chrono::seconds(5);

// The worker's questions, which share the client, count their ids up from 1.
uint64_t NextLookupId() {
  static std::atomic<uint64_t> last = uint64_t{1} << 63U;
  return ++last;
}

}  // namespace

ContextLength::ContextLength(const PolicySpec& spec, const ModelServer& server, ModelClient& client)
    : server_(server),
      client_(client),
      is_trained_(spec.kind == kTrainedLlm),
      is_set_by_run_(spec.settings.contains("context_tokens")),
      runs_(NumberOf(spec, "context_tokens")),
      servers_(server.context_tokens),
      is_settled_(is_set_by_run_ || server.context_tokens > 0 ||
                  (is_trained_ && server.training.server == "embedded")) {}

ContextLength::~ContextLength() {
  if (lookup_.valid()) client_.Drop(lookup_id_);
}

void ContextLength::AskServer() {
  auto promise = std::make_shared<std::promise<ModelAnswer>>();
  lookup_ = promise->get_future();
  lookup_id_ = NextLookupId();
  failed_at_.reset();
  client_.Ask(
      lookup_id_, server_, {}, !is_trained_,
      {.dialect = server_.dialect, .body = "", .lists_models = true},
      [promise](ModelAnswer answer, const auto&) { promise->set_value(std::move(answer)); });
  lookup_.wait_for(kFirstLookupWait);
}

Result<bool> ContextLength::Settle() {
  if (is_settled_) return true;
  const TimePoint now = SystemClock().Now();
  if (!lookup_.valid() || (failed_at_ && now > *failed_at_ + kLookupFailureLifetime)) AskServer();
  if (lookup_.wait_for(Duration::zero()) != std::future_status::ready) return false;
  if (const auto* none = std::get_if<NoModel>(&lookup_.get())) {
    failed_at_ = failed_at_.value_or(now);
    // A training run is held, and does not fail, while its servers cannot take the weights.
    if (is_trained_) return true;
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the server of model {} gives no reply: {}", server_.name, none->why));
  }
  if (const auto* reply = std::get_if<ModelReply>(&lookup_.get()))
    servers_ = ContextInModelCards(reply->body, server_.model);
  lookup_ = {};
  is_settled_ = true;
  return true;
}

int64_t ContextLength::tokens() const {
  const int64_t learners = learners_;
  const int64_t servers = servers_;
  if (is_set_by_run_ || (learners == 0 && servers == 0)) return runs_;
  return learners > 0 && servers > 0 ? std::min(learners, servers) : std::max(learners, servers);
}

bool ContextLength::is_known() const { return is_set_by_run_ || is_trained_ || servers_ > 0; }

}  // namespace warpsmith
