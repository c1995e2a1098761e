#include "learner/shell/registration.h"

#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "learner/shell/cluster_binding.h"

namespace warpsmith {

Status LearnerRegistration::OnWelcome(const WelcomeLearner& message) {
  if (!message.cluster.empty() && message.cluster == options_.cluster &&
      message.restored_below != options_.restored_below)
    return Fail(ErrorCode::kInvalidInput,
                "the store was restored from a backup: restart this learner, which then goes back "
                "to that backup's checkpoints");
  if (const Status bound = BindToCluster(options_.directory, message.cluster); !bound)
    LogWarn("cluster_not_recorded", {{"why", bound.error().message}});
  LogInfo("registered", {{"epoch", message.epoch}, {"incarnation", message.incarnation}});
  welcome_ = message;
  registered_ = true;
  next_heartbeat_ = clock_.Now() + message.heartbeat / 2;
  return {};
}

void LearnerRegistration::RegisterAgain() {
  registered_ = false;
  next_register_ = clock_.Now();
}

void LearnerRegistration::SendDue(const std::vector<LearnerRunState>& found,
                                  const LearnerRuns& runs) {
  constexpr Duration kRegisterAgain = std::chrono::seconds(1);
  const TimePoint now = clock_.Now();
  if (!registered_) {
    if (now < next_register_) return;
    Register(found, runs);
    next_register_ = now + kRegisterAgain;
    return;
  }
  if (now >= next_heartbeat_) {
    Say(Heartbeat{.object_store_error = options_.upload_error()});
    next_heartbeat_ = now + welcome_->heartbeat / 2;
  }
}

bool LearnerRegistration::Say(const LearnerMessage& message) {
  return transport_.Send({"", Encode(ToCoordinator(message))}).has_value();
}

void LearnerRegistration::Register(const std::vector<LearnerRunState>& found,
                                   const LearnerRuns& runs) {
  std::error_code ignored;
  RegisterLearner registration{
      .name = options_.name,
      .runs = found,
      .directory = std::filesystem::absolute(options_.directory, ignored).string(),
      .cluster = options_.cluster};
  // The process has checked the file at its start, so a damaged one is newer than that.
  if (registration.cluster.empty())
    registration.cluster =
        BoundCluster(options_.directory).value_or(welcome_ ? welcome_->cluster : "");
  for (const auto& [id, run] : runs) {
    if (!run->intake) continue;
    std::erase_if(registration.runs, [own = id](const auto& state) { return state.run == own; });
    registration.runs.push_back(run->intake->State());
  }
  Say(registration);
}

}  // namespace warpsmith
