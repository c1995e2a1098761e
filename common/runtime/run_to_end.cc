#include "common/runtime/run_to_end.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <chrono>

#include "common/base/descriptors.h"

namespace warpsmith {

Result<EndedChild> RunToEnd(SubprocessOptions program, const RunToEndOptions& options) {
  constexpr std::chrono::milliseconds kPoll{100};
  const std::string name = program.argv.at(0);
  std::map<int, UniqueFd> readers, writers;
  std::map<int, std::string> captured;
  for (const int fd : options.capture) {
    ASSIGN_OR_RETURN(std::tie(readers[fd], writers[fd]), MakePipe());
    ::fcntl(readers[fd].get(), F_SETFL, O_NONBLOCK);
    program.fds[fd] = writers[fd].get();
  }
  ASSIGN_OR_RETURN(Subprocess child, Subprocess::Start(program));
  writers.clear();

  const TimePoint start = std::chrono::steady_clock::now();
  std::array<char, 16384> piece{};
  for (std::vector<pollfd> open;;) {
    if (!open.empty()) ::poll(open.data(), open.size(), kPoll.count());
    // The child's end counts, not that of its pipes, which a daemon that it started may keep open.
    const auto exit = child.Wait(readers.empty() ? kPoll : Duration::zero());
    open.clear();
    for (auto at = readers.begin(); at != readers.end();) {
      std::string& text = captured[at->first];
      ssize_t size = 0;
      while (text.size() <= options.max_bytes &&
             (size = ::read(at->second.get(), piece.data(), piece.size())) > 0)
        text.append(piece.data(), static_cast<size_t>(size));
      if (text.size() > options.max_bytes)
        return Fail(ErrorCode::kInvalidInput,
                    fmt::format("{} wrote more than {} bytes", name, options.max_bytes));
      if (size < 0) open.push_back({.fd = at->second.get(), .events = POLLIN, .revents = 0});
      at = size < 0 ? std::next(at) : readers.erase(at);
    }
    if (exit) return EndedChild{*exit, std::move(captured)};
    if (options.stop && options.stop()) return Fail(ErrorCode::kUnavailable, name + " was stopped");
    if (std::chrono::steady_clock::now() - start > options.limit)
      return Fail(ErrorCode::kTimeout,
                  fmt::format("{} did not end within {} s", name,
                              std::chrono::ceil<std::chrono::seconds>(options.limit).count()));
  }
}

}  // namespace warpsmith
