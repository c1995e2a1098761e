// Catches what device code prints: the driver writes printf's and assert's text to this process's
// standard output and error when it waits for the device.
#pragma once

#include <string>

#include "common/base/unique_fd.h"

namespace warpsmith {

// While an object of this kind lives, descriptors 1 and 2 of the process lead into a file in
// memory that cannot grow: what a flood has beyond it is lost. One at a time a process.
class OutputCapture {
 public:
  static constexpr size_t kCapBytes = 64 * 1024;

  OutputCapture();
  ~OutputCapture();
  OutputCapture(const OutputCapture&) = delete;
  OutputCapture& operator=(const OutputCapture&) = delete;

  // Gives the descriptors back and returns the text, with a mark where it was cut.
  std::string Finish();

 private:
  UniqueFd file_;
  int saved_out_ = -1, saved_error_ = -1;
};

}  // namespace warpsmith
