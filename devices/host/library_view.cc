#include "devices/host/library_view.h"

#include <sys/mman.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace warpsmith {

Result<LibraryView> LibraryView::Map(const BindBuffers& buffers, std::span<const int> fds,
                                     bool sparse) {
  LibraryView view;
  size_t next = 0;
  for (const BufferHandle& handle : buffers.buffers) {
    view.data_.push_back(nullptr);
    if (handle.size == 0) continue;
    const int protection = handle.access == Access::kReadWrite ? PROT_READ | PROT_WRITE : PROT_READ;
    void* mapping = mmap(nullptr, handle.mapping_bytes, protection,
                         MAP_SHARED | (sparse ? 0 : MAP_POPULATE), fds[next++], 0);
    if (mapping == MAP_FAILED)
      return Fail(ErrorCode::kExhausted,
                  std::string("a buffer does not map: ") + std::strerror(errno));
    view.mappings_.emplace_back(static_cast<char*>(mapping), handle.mapping_bytes);
    view.data_.back() = static_cast<char*>(mapping) + handle.offset;
  }
  return view;
}

LibraryView::~LibraryView() {
  for (const std::span<char> mapping : mappings_) munmap(mapping.data(), mapping.size());
}

LibraryView& LibraryView::operator=(LibraryView&& other) noexcept {
  std::swap(mappings_, other.mappings_);
  std::swap(data_, other.data_);
  return *this;
}

}  // namespace warpsmith
