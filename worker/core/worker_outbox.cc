#include "worker/core/worker_outbox.h"

namespace warpsmith {

void WorkerOutbox::Send(WorkerMessage&& message) {
  effects_.emplace_back(SendMessage{std::move(message)});
}

void WorkerOutbox::Log(std::string event, std::vector<std::pair<std::string, std::string>> fields) {
  effects_.push_back(LogLine{false, std::move(event), std::move(fields)});
}

void WorkerOutbox::LogJob(const char* event, const WorkerJob& job, const std::string& why) {
  Log(event, {{"job", std::to_string(job.id.value())},
              {"attempt", std::to_string(job.fence.attempt)},
              {"why", why}});
}

void WorkerOutbox::LogWeights(const char* event, RunId run, PolicyVersion version,
                              const std::string& why) {
  Log(event, {{"run", std::to_string(run.value())}, {"version", ToString(version)}, {"why", why}});
}

void WorkerOutbox::End(int status, std::string why) {
  if (ended_) return;
  ended_ = true;
  effects_.push_back(Exit{status, std::move(why)});
}

}  // namespace warpsmith
