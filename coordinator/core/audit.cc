#include "coordinator/core/audit.h"

#include <utility>
#include <variant>
#include <vector>

namespace warpsmith {
namespace {

// Returns the action and its object. A request that changes nothing has no fields.
struct AuditedFields {
  using Fields = std::vector<std::pair<std::string, std::string>>;

  static Fields OfRun(const char* action, RunId run) {
    return {{"action", action}, {"run", std::to_string(run.value())}};
  }
  Fields operator()(const SubmitRun& /*request*/) const { return {{"action", "submit_run"}}; }
  Fields operator()(const SubmitEvaluation& /*request*/) const { return {{"action", "evaluate"}}; }
  Fields operator()(const CancelRun& request) const { return OfRun("cancel_run", request.run); }
  Fields operator()(const DeleteRun& request) const { return OfRun("delete_run", request.run); }
  Fields operator()(const RestartRun& request) const { return OfRun("restart_run", request.run); }
  Fields operator()(const SetPriority& request) const { return OfRun("set_priority", request.run); }
  Fields operator()(const PauseRun& request) const {
    return OfRun(request.paused ? "pause_run" : "resume_run", request.run);
  }
  Fields operator()(const CancelEvaluation& request) const {
    return {{"action", "cancel_evaluation"}, {"job", std::to_string(request.job.value())}};
  }
  Fields operator()(const CancelSuite& request) const {
    return {{"action", "cancel_suite"}, {"suite", request.suite}};
  }
  Fields operator()(const SetQuota& request) const {
    return {{"action", "set_quota"}, {"of", request.tenant}};
  }
  Fields operator()(const DrainWorker& request) const {
    return {{"action", "drain"}, {"worker", request.worker}};
  }
  Fields operator()(const CordonWorker& request) const {
    return {{"action", request.lift ? "uncordon" : "cordon"}, {"worker", request.worker}};
  }
  Fields operator()(const PutScore& request) const {
    return {{"action", "publish_score"}, {"score", request.score.name}};
  }
  Fields operator()(const PutTaskPacks& /*request*/) const { return {{"action", "upload_tasks"}}; }
  // An upload is logged with the first bytes of each file.
  Fields operator()(const AskLearner& request) const {
    const auto* upload = std::get_if<UploadFiles>(&request.request);
    if (upload == nullptr || upload->offset > 0 || upload->bytes.empty()) return {};
    return {{"action", "upload_file"}};
  }
  Fields operator()(const auto& /*request*/) const { return {}; }
};

}  // namespace

std::string AuthorOf(const ClientAsked& asked) {
  constexpr size_t kLongestAuthor = 256;
  return asked.call.author.empty() ? asked.key : asked.call.author.substr(0, kLongestAuthor);
}

std::optional<LogLine> BeginAuditLine(const ClientAsked& asked) {
  auto line = LogLine{false, "audit", std::visit(AuditedFields(), asked.call.request)};
  if (line.fields.empty()) return std::nullopt;
  const std::string author = AuthorOf(asked);
  line.fields.emplace_back("author", author.empty() ? "local" : author);
  if (!asked.key.empty()) line.fields.emplace_back("key", asked.key);
  if (!asked.tenant.empty()) line.fields.emplace_back("tenant", asked.tenant);
  return line;
}

void AddAuditResult(const std::optional<ClientReply>& reply, LogLine& line) {
  if (!reply) return;
  if (const auto* run = std::get_if<RunAccepted>(&*reply))
    line.fields.emplace_back("run", std::to_string(run->run.value()));
  if (const auto* job = std::get_if<JobAccepted>(&*reply))
    line.fields.emplace_back("job", std::to_string(job->job.value()));
  if (const auto* failed = std::get_if<RequestFailed>(&*reply))
    line.fields.emplace_back("refused", failed->code);
}

}  // namespace warpsmith
