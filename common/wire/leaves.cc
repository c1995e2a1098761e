#include "common/wire/leaves.h"

#include <capnp/any.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <algorithm>

namespace warpsmith {
namespace {

class Walk {
 public:
  Walk(std::string_view record, size_t least_bytes) : record_(record), least_bytes_(least_bytes) {}

  void Pointer(capnp::AnyPointer::Reader pointer) {
    if (pointer.isStruct()) Struct(pointer.getAs<capnp::AnyStruct>());
    if (pointer.isList()) List(pointer.getAs<capnp::AnyList>());
  }

  std::vector<Leaf> leaves;

 private:
  void Struct(capnp::AnyStruct::Reader record) {
    for (capnp::AnyPointer::Reader pointer : record.getPointerSection()) Pointer(pointer);
  }

  void List(capnp::AnyList::Reader list) {
    switch (list.getElementSize()) {
      case capnp::ElementSize::POINTER:
        for (capnp::AnyPointer::Reader pointer : list.as<capnp::List<capnp::AnyPointer>>())
          Pointer(pointer);
        break;
      case capnp::ElementSize::INLINE_COMPOSITE:
        for (capnp::AnyStruct::Reader element : list.as<capnp::List<capnp::AnyStruct>>())
          Struct(element);
        break;
      default: {
        const kj::ArrayPtr<const kj::byte> raw = list.getRawBytes();
        if (raw.size() < least_bytes_) return;
        const char* begin = reinterpret_cast<const char*>(raw.begin());
        leaves.push_back({static_cast<size_t>(begin - record_.data()), {begin, raw.size()}});
      }
    }
  }

  const std::string_view record_;
  const size_t least_bytes_;
};

}  // namespace

Result<std::vector<Leaf>> LeavesOf(std::string_view record, size_t least_bytes) {
  constexpr size_t kHeader = sizeof(capnp::word);  // ours
  const char* words = record.data() + kHeader;
  if (record.size() < kHeader || record.size() % sizeof(capnp::word) != 0 ||
      reinterpret_cast<uintptr_t>(words) % alignof(capnp::word) != 0)
    return Fail(ErrorCode::kCorrupt, "not an encoded record");
  Walk walk(record, least_bytes);
  try {
    const size_t count = (record.size() - kHeader) / sizeof(capnp::word);
    capnp::ReaderOptions options;
    options.traversalLimitInWords = 2 * count + 16;
    capnp::FlatArrayMessageReader message(
        kj::arrayPtr(reinterpret_cast<const capnp::word*>(words), count), options);
    walk.Pointer(message.getRoot<capnp::AnyPointer>());
  } catch (const kj::Exception& error) {
    return Fail(ErrorCode::kCorrupt, error.getDescription().cStr());
  }
  std::sort(walk.leaves.begin(), walk.leaves.end(),
            [](const Leaf& a, const Leaf& b) { return a.at < b.at; });
  return std::move(walk.leaves);
}

}  // namespace warpsmith
