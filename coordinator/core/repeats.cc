#include "coordinator/core/repeats.h"

namespace warpsmith {
namespace {

template <typename... Kinds>
bool IsOneOf(const ClientRequest& request) {
  return (std::holds_alternative<Kinds>(request) || ...);
}

bool ChangesSomething(const ClientRequest& request) {
  return IsOneOf<CancelRun, CancelEvaluation, CancelSuite, DeleteRun, RestartRun, PauseRun,
                 SetPriority, SetQuota, DrainWorker, CordonWorker>(request);
}

}  // namespace

Repeats::Key Repeats::KeyOf(const ClientAsked& asked) {
  return {asked.call.id, asked.call.request.index(), asked.client};
}

const ClientReply* Repeats::Find(const ClientAsked& asked) const {
  if (!ChangesSomething(asked.call.request)) return nullptr;
  const auto found = replies_.find(KeyOf(asked));
  return found == replies_.end() ? nullptr : &found->second;
}

void Repeats::Remember(const ClientAsked& asked, const ClientReply& reply) {
  if (!ChangesSomething(asked.call.request) || std::holds_alternative<RequestFailed>(reply)) return;
  if (replies_.try_emplace(KeyOf(asked), reply).second) order_.push_back(KeyOf(asked));
  if (order_.size() <= kMost) return;
  replies_.erase(order_.front());
  order_.pop_front();
}

}  // namespace warpsmith
