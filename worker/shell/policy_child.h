// The policy's process, warpsmith-policy: asked any number of things at once, and started again
// when it dies. What it knew is the core's to tell again. Questions go out on one thread, answers
// come in on another.
#pragma once

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "common/net/frame_socket.h"
#include "common/runtime/bounded_queue.h"
#include "common/runtime/subprocess.h"
#include "worker/core/worker_core.h"

namespace warpsmith {

class PolicyChild {
 public:
  struct Options {
    std::filesystem::path program;
    std::string models;                         // its file of them; empty: none
    int devices = 1;                            // of the worker
    std::filesystem::path log_directory;        // empty: this process's stderr
    Duration answer = std::chrono::minutes(5);  // silence with open questions: hung
    Duration listed_reply_timeout{};  // It and the runs' token limits may extend `answer`.
    Duration restart_backoff = std::chrono::milliseconds(200);  // doubles, up to ten seconds
  };

  // `tell` is called with PolicyReplied for each answer, in the order they come, and with
  // PolicyLost once for each process that ended; on threads of this object, and it must not block.
  PolicyChild(Options options, std::function<void(WorkerEvent)> tell);
  ~PolicyChild();

  // Thread-safe. What was meant for a process that is gone is dropped.
  void Ask(AskPolicy question);
  int pid() const;

 private:
  void Write();
  void Read(uint64_t life);
  // Keeps account of what it has to answer.
  void Note(const ToPolicy& question);
  void Note(const FromPolicy& answer);
  Status Start();
  bool IsFor(uint64_t life) const;
  // The process of this life is of no more use. Told once.
  void Lost(uint64_t life, const std::string& why);

  const Options options_;
  const std::function<void(WorkerEvent)> tell_;
  BoundedQueue<AskPolicy> questions_;

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable stopped_;
  bool stopping_ = false;
  bool running_ = false;               // the child and its socket are those of `life_`
  uint64_t life_ = 0;                  // processes that were lost
  int deaths_ = 0;                     // without an answer between
  std::map<uint64_t, uint64_t> open_;  // questions without an answer: whose; 0: weights
  TimePoint moved_{};                  // when the first of them was asked, or the last answer came
  Duration
      extra_time_{};  // the most that an episode has needed (common/model/episodes/reply_time.h)
  Subprocess child_;

  // Replaced while neither thread uses it: by the writer, once the reader has ended.
  FrameSocket socket_;
  std::jthread reader_;
  std::jthread writer_;
};

}  // namespace warpsmith
