#include "devices/cuda/output_capture.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

namespace warpsmith {
namespace {

// Descriptor `target` becomes a copy of `source`; the old one is returned, or -1.
int Redirect(int source, int target) {
  const int old = fcntl(target, F_DUPFD_CLOEXEC, 3);
  dup2(source, target);
  return old;
}

void Restore(int old, int target) {
  if (old < 0) {
    close(target);
    return;
  }
  dup2(old, target);
  close(old);
}

}  // namespace

OutputCapture::OutputCapture() : file_(memfd_create("printed", MFD_CLOEXEC | MFD_ALLOW_SEALING)) {
  // Two pages more than is kept: what does not fit is refused by the page, and seen to be missing.
  if (ftruncate(file_.get(), kCapBytes + 2 * 4096) != 0 ||
      fcntl(file_.get(), F_ADD_SEALS, F_SEAL_GROW) != 0)
    file_.Reset();
  if (!file_.valid()) return;
  std::fflush(stdout);
  std::fflush(stderr);
  saved_out_ = Redirect(file_.get(), 1);
  saved_error_ = Redirect(file_.get(), 2);
}

OutputCapture::~OutputCapture() { Finish(); }

std::string OutputCapture::Finish() {
  if (!file_.valid()) return "";
  std::fflush(stdout);
  std::fflush(stderr);
  Restore(saved_out_, 1);
  Restore(saved_error_, 2);
  const UniqueFd file = std::move(file_);
  const auto printed = static_cast<size_t>(std::max<off_t>(lseek(file.get(), 0, SEEK_CUR), 0));
  std::string text(std::min(printed, kCapBytes), '\0');
  const ssize_t got = pread(file.get(), text.data(), text.size(), 0);
  text.resize(static_cast<size_t>(std::max<ssize_t>(got, 0)));
  if (printed > kCapBytes) text += "\n... (output cut)\n";
  return text;
}

}  // namespace warpsmith
