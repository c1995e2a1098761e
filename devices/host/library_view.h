// A set of buffers as the runner's own process sees it, for the steps of a plan that the library
// does there.
#pragma once

#include <span>
#include <vector>

#include "common/base/result.h"
#include "schema/child.h"

namespace warpsmith {

class LibraryView {
 public:
  LibraryView() = default;
  // Inputs cannot be written here either. The descriptors stay the caller's. kExhausted: no room.
  static Result<LibraryView> Map(const BindBuffers& buffers, std::span<const int> fds,
                                 bool sparse = false);
  ~LibraryView();
  LibraryView(LibraryView&& other) noexcept { *this = std::move(other); }
  LibraryView& operator=(LibraryView&& other) noexcept;

  // Where each buffer begins; null for an empty one.
  std::span<void* const> data() const { return data_; }

 private:
  std::vector<std::span<char>> mappings_;
  std::vector<void*> data_;
};

}  // namespace warpsmith
