// The PyTorch process of a direct execution (python/src/warpsmith/direct).
//
// Its process group runs only during a call of Ask, and is stopped otherwise. It therefore sees
// new inputs only while its clock runs, and cannot finish its work after it has answered.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/runtime/files.h"
#include "common/runtime/subprocess.h"
#include "schema/device.h"

namespace warpsmith {

// Thread-compatible. No method has a time limit, because the supervisor kills a late runner.
class DirectProcess {
 public:
  struct Answer {
    std::string text;  // It is untrusted once a solution has been loaded.
    double us = 0;     // This is all the time for which the process has run since the last answer.
  };

  // Returns once the process is confined and has imported PyTorch. kMissing: it cannot.
  [[nodiscard]] static Result<std::unique_ptr<DirectProcess>> Start(DeviceKind kind, int index);

  // kUnavailable: the process has ended, and the message says how.
  [[nodiscard]] Result<Answer> Ask(std::string_view command, std::span<const int> fds = {});

  // Copies bytes from an address of the stopped process, and returns whether they exist.
  [[nodiscard]] bool Read(uint64_t address, std::span<char> to) const;

  // Returns what the process has printed since the last call.
  [[nodiscard]] std::string TakeOutput();

  // The process may write only here.
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_.path(); }

 private:
  DirectProcess() = default;

  Result<std::string> ReceiveAndStop();

  TempDirectory folder_;
  UniqueFd socket_, output_, watched_;
  Subprocess process_, watcher_;
  double cpu_us_at_stop_ = 0;
};

}  // namespace warpsmith
