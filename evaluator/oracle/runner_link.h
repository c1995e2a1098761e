// The oracle's side of its runner: one question, one answer, under a limit. Whatever comes back is
// hostile until checked here: kind of answer, kind of outcome, sizes. After an anomaly the runner
// is given up and the next question waits for another. Thread-compatible: the oracle's one thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <variant>

#include "common/net/frame_socket.h"
#include "schema/child.h"

namespace warpsmith {

struct AttachedRunner {
  uint64_t id = 0;
  FrameSocket socket;
  bool library = false;  // it can do library steps
  uint64_t first = 0;    // evaluation whose candidate it ran; 0: none yet
  bool direct = false;   // It executes a solution directly.
};

struct RunnerLinkOptions {
  Duration ready = std::chrono::seconds(60);  // a runner's context may take long to come up
  Duration grace = std::chrono::seconds(2);   // after a limit, for the supervisor to kill it
  // A handful of runs, each as long as a timed one, once CUPTI has started, which takes seconds.
  Duration profile = std::chrono::seconds(30);
  size_t output_cap = 64 << 10;  // of what a candidate may print
};

class RunnerLink {
 public:
  // `notify` tells the supervisor; `next` waits for a runner that it attaches.
  using Notify = std::function<Status(const FromOracle&)>;
  using Next = std::function<Result<AttachedRunner>()>;
  RunnerLink(Notify notify, Next next, RunnerLinkOptions options = {});

  // Names the evaluation in what follows, and forgets what the last one printed. `library`: its
  // plan has library steps, which takes a runner that was started for them.
  // `direct`: it takes a runner for direct execution, which End gives up.
  void Begin(uint64_t evaluation, bool library = false, bool direct = false);
  void End();
  // A recorded case can turn out to have library steps. Call this before loading its module.
  void RequireLibrary() { library_ = true; }
  // Returns whether this evaluation uses a runner for library steps.
  bool library() const { return library_; }

  // Sends one message and waits for its answer at most `limit`. Done, or how the evaluation ends:
  // what the runner said (LaunchError, DeviceFault, ResourceError, Rejected, Timeout,
  // Infrastructure), Timeout(stage), or DeviceFault for a runner that died or talks nonsense. A
  // `timed` run must report one positive finite time a set, together no longer than the wait: else
  // Violation(time_forged). A runner that was dead before it got the module is replaced first.
  std::variant<Done, Outcome> Call(Stage stage, const ToRunner& message, std::span<const int> fds,
                                   Duration limit);

  // Returns the buffers of the plan that the runner has loaded.
  [[nodiscard]] std::span<const BufferSpec> loaded_buffers() const { return loaded_buffers_; }
  // The runner drops its module, and unmaps all buffers but these. A runner that fails is replaced.
  void Unload(std::vector<uint64_t> reusable_memory);

  // Shows the supervisor that the oracle is not hung, during long work of its own.
  void KeepAlive();

  // The runner must not be used again.
  void Discard(const std::string& why);

  // Gives the runner up for one that can read the device's counters, if the supervisor has such a
  // one: the next Call goes to it. To be discarded after its Profile. Nothing, or what is in the
  // way.
  std::optional<Outcome> AskForProfiler();
  // What counters say of the module's plan on a set, as the runner tells it; or how it failed, as
  // from Call.
  std::variant<Profiled, Outcome> Profile(uint32_t set);

  // Returns whether this evaluation has given up a runner that had run an earlier candidate too.
  [[nodiscard]] bool lost_shared() const { return lost_shared_; }
  // Returns whether the runner that it uses now is such a one.
  [[nodiscard]] bool shared() const { return runner_ && shared_; }

  // What the candidate printed since Begin.
  const std::string& output() const { return output_; }
  // Wall time of the last Call, from before the message left to after its answer.
  Duration last_wait() const { return last_wait_; }

 private:
  std::optional<Outcome> Attach();
  // What it answers, nothing of it checked. `dead`: there was no runner any more to load the
  // module, and it is given up.
  std::variant<FromRunner, Outcome> Ask(Stage stage, const ToRunner& message,
                                        std::span<const int> fds, Duration limit, bool& dead);
  void GiveUp(const std::string& why, bool for_profiler);
  Outcome Lost(Stage stage, const Error& error, Duration waited, Duration limit);
  Outcome Nonsense(const std::string& what);
  std::variant<Done, Outcome> Checked(Stage stage, const ToRunner& message, FromRunner answer);
  void Keep(const std::string& output);

  Notify notify_;
  Next next_;
  RunnerLinkOptions options_;
  std::optional<AttachedRunner> runner_;
  uint64_t evaluation_ = 0;
  bool library_ = false;
  bool direct_ = false;
  bool shared_ = false;
  bool lost_shared_ = false;
  std::vector<BufferSpec> loaded_buffers_;
  TimePoint last_notice_{};
  std::string output_;
  Duration last_wait_{};
};

}  // namespace warpsmith
