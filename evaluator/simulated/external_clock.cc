#include "evaluator/simulated/external_clock.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "common/base/parse.h"

namespace warpsmith {

Result<std::unique_ptr<ExternalClock>> ExternalClock::Connect(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.size() >= sizeof address.sun_path)
    return Fail(ErrorCode::kInvalidInput, path + " is too long for the path of a socket");
  path.copy(address.sun_path, path.size());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!socket.valid() ||
      ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return Fail(ErrorCode::kUnavailable, fmt::format("cannot connect to {}: {}", path,
                                                     std::generic_category().message(errno)));
  return std::make_unique<ExternalClock>(std::move(socket));
}

ExternalClock::ExternalClock(UniqueFd socket)
    : socket_(std::move(socket)), reader_([this] { ReadReplies(); }) {}

ExternalClock::~ExternalClock() { ::shutdown(socket_.get(), SHUT_RDWR); }

void ExternalClock::Start(std::string_view kind, int device, std::string_view task, Ended ended) {
  std::unique_lock lock(mutex_);
  if (closed_) {
    lock.unlock();
    ended(false);
    return;
  }
  const uint64_t id = ++last_id_;
  open_.emplace(id, std::move(ended));
  lock.unlock();

  const std::string line = fmt::format("{} {} {} {}\n", id, kind, device, task);
  const std::scoped_lock sending(send_mutex_);
  for (std::string_view unsent = line; !unsent.empty();) {
    const ssize_t sent = ::send(socket_.get(), unsent.data(), unsent.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      unsent.remove_prefix(static_cast<size_t>(sent));
    } else if (errno != EINTR) {
      ::shutdown(socket_.get(), SHUT_RDWR);  // The reader then fails all open work.
      return;
    }
  }
}

void ExternalClock::ReadReplies() {
  std::array<char, 4096> buffer{};
  std::string unread;
  for (;;) {
    const ssize_t size = ::read(socket_.get(), buffer.data(), buffer.size());
    if (size < 0 && errno == EINTR) continue;
    if (size <= 0) break;
    unread.append(buffer.data(), static_cast<size_t>(size));
    for (size_t end = unread.find('\n'); end != std::string::npos; end = unread.find('\n')) {
      End(std::string_view(unread).substr(0, end));
      unread.erase(0, end + 1);
    }
  }
  std::unique_lock lock(mutex_);
  closed_ = true;
  const std::map<uint64_t, Ended> open = std::exchange(open_, {});
  lock.unlock();
  for (const auto& [id, ended] : open) ended(false);
}

void ExternalClock::End(std::string_view reply) {
  std::unique_lock lock(mutex_);
  const std::string_view id = reply.substr(0, reply.find(' '));
  const auto work = open_.extract(ParseWhole<uint64_t>(id).value_or(0));
  lock.unlock();
  if (work) work.mapped()(id == reply);
}

}  // namespace warpsmith
