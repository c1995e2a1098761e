#include "tools/warpsmith/score/journal.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>

namespace warpsmith {
namespace {

tl::unexpected<Error> JournalNotWritten(const std::filesystem::path& path) {
  const bool full = errno == ENOSPC || errno == EDQUOT || errno == EFBIG;
  return Fail(full ? ErrorCode::kExhausted : ErrorCode::kInvalidInput,
              fmt::format("{} cannot be written: {}", path.string(), std::strerror(errno)));
}

}  // namespace

Result<Journal> Journal::Open(const std::filesystem::path& path,
                              const std::function<bool(const std::string&)>& read) {
  UniqueFd file(::open(path.c_str(), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0644));
  if (!file.valid()) return JournalNotWritten(path);
  std::ifstream lines(path);
  size_t whole_bytes = 0, number = 1;
  for (std::string line; std::getline(lines, line) && !lines.eof(); ++number) {
    if (!read(line))
      return Fail(ErrorCode::kCorrupt,
                  fmt::format("{}:{}: the line is damaged; delete it, and the command will repeat "
                              "its work",
                              path.string(), number));
    whole_bytes += line.size() + 1;
  }
  if (!lines.eof()) return Fail(ErrorCode::kInvalidInput, path.string() + " cannot be read");
  if (::ftruncate(file.get(), static_cast<off_t>(whole_bytes)) != 0) return JournalNotWritten(path);
  return Journal(path, std::move(file));
}

Status Journal::Append(const std::string& line) {
  const std::string text = line + "\n";
  for (std::string_view rest = text; !rest.empty();) {
    const ssize_t written = ::write(file_.get(), rest.data(), rest.size());
    if (written < 0 && errno != EINTR) return JournalNotWritten(path_);
    if (written > 0) rest.remove_prefix(static_cast<size_t>(written));
  }
  return {};
}

Status Journal::Flush() {
  if (::fdatasync(file_.get()) != 0) return JournalNotWritten(path_);
  return {};
}

}  // namespace warpsmith
