#include "evaluator/oracle/forked_pool.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <system_error>
#include <utility>
#include <vector>

#include "common/base/descriptors.h"
#include "common/base/unique_fd.h"

namespace warpsmith {
namespace {

// A child sends this when its item begins a step, and when the item has returned.
struct ChildReport {
  int64_t step = -1;
  int64_t value = 0;
};

// Runs each item whose index arrives on the socket.
[[noreturn]] void ServeItems(const ForkedWork& work, int socket) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const auto report = [socket](const ChildReport& message) {
    if (::send(socket, &message, sizeof message, MSG_NOSIGNAL) != sizeof message) ::_exit(1);
  };
  const BeginStep begin_step = [&](size_t step) { report({.step = static_cast<int64_t>(step)}); };
  for (size_t item = 0; ::recv(socket, &item, sizeof item, 0) == sizeof item;)
    report({.value = work.run(item, begin_step)});
  ::_exit(0);
}

tl::unexpected<Error> SystemRefused(const char* what) {
  return Fail(ErrorCode::kExhausted, what + (": " + std::generic_category().message(errno)));
}

class ForkedPool {
 public:
  explicit ForkedPool(const ForkedWork& work)
      : work_(work), children_(std::min(work.processes, work.items)) {}
  ForkedPool(const ForkedPool&) = delete;
  ForkedPool& operator=(const ForkedPool&) = delete;
  ~ForkedPool() {
    for (Child& child : children_)
      if (child.pid > 0) Kill(child);
  }

  Result<int> Run() {
    while (ended_ < work_.items && exit_status_ == 0) {
      for (Child& child : children_)
        if (!child.busy && next_item_ < work_.items) RETURN_IF_ERROR(Assign(child));
      RETURN_IF_ERROR(Wait());
    }
    return exit_status_;
  }

 private:
  struct Child {
    pid_t pid = 0;  // It is 0 while this slot has no process.
    UniqueFd socket;
    bool busy = false;
    ItemResult result;
    TimePoint deadline;
  };

  Status Fork(Child& child) {
    UniqueFd childs_end;
    ASSIGN_OR_RETURN(std::tie(child.socket, childs_end), MakeSocketPair(SOCK_SEQPACKET));
    const pid_t pid = ::fork();
    if (pid < 0) return SystemRefused("fork");
    if (pid == 0) {
      for (Child& other : children_) other.socket.Reset();
      ServeItems(work_, childs_end.get());
    }
    child.pid = pid;
    return {};
  }

  Status Assign(Child& child) {
    if (child.pid == 0) RETURN_IF_ERROR(Fork(child));
    child.busy = true;
    child.result = {.item = next_item_++};
    child.deadline = std::chrono::steady_clock::now() + work_.step_limit;
    // A send to a dead child fails, and Wait then finds the closed socket.
    ::send(child.socket.get(), &child.result.item, sizeof child.result.item, MSG_NOSIGNAL);
    return {};
  }

  Status Wait() {
    std::vector<pollfd> sockets;
    TimePoint deadline = TimePoint::max();
    for (const Child& child : children_) {
      sockets.push_back({child.busy ? child.socket.get() : -1, POLLIN, 0});
      if (child.busy) deadline = std::min(deadline, child.deadline);
    }
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const int wait_ms = static_cast<int>(std::max<int64_t>(0, left.count()));
    if (::poll(sockets.data(), sockets.size(), wait_ms) < 0)
      return errno == EINTR ? Status{} : SystemRefused("poll");
    const TimePoint now = std::chrono::steady_clock::now();
    for (size_t i = 0; i < children_.size(); ++i) {
      Child& child = children_[i];
      if (sockets[i].revents != 0) {
        Receive(child, now);
      } else if (child.busy && now >= child.deadline) {
        Kill(child);
        Finish(child, ItemResult::End::kTimedOut, 0);
      }
    }
    return {};
  }

  void Receive(Child& child, TimePoint now) {
    ChildReport report;
    if (::recv(child.socket.get(), &report, sizeof report, 0) != sizeof report) {
      const int status = Kill(child);
      if (WIFEXITED(status) && WEXITSTATUS(status) != 0)
        exit_status_ = WEXITSTATUS(status);
      else
        Finish(child, ItemResult::End::kCrashed, WIFSIGNALED(status) ? WTERMSIG(status) : 0);
    } else if (report.step < 0) {
      Finish(child, ItemResult::End::kReturned, static_cast<int>(report.value));
    } else {
      child.result.step = static_cast<size_t>(report.step);
      child.deadline = now + work_.step_limit;
    }
  }

  void Finish(Child& child, ItemResult::End end, int value) {
    child.busy = false;
    child.result.end = end;
    child.result.value = value;
    ++ended_;
    work_.ended(child.result);
  }

  // Returns the status of waitpid. A child that was already exiting keeps its own status.
  static int Kill(Child& child) {
    ::kill(child.pid, SIGKILL);
    int status = 0;
    while (::waitpid(child.pid, &status, 0) < 0 && errno == EINTR) {
    }
    child.pid = 0;
    child.socket.Reset();
    return status;
  }

  const ForkedWork& work_;
  std::vector<Child> children_;
  size_t next_item_ = 0;
  size_t ended_ = 0;
  int exit_status_ = 0;
};

}  // namespace

Result<int> RunForked(const ForkedWork& work) { return ForkedPool(work).Run(); }

}  // namespace warpsmith
