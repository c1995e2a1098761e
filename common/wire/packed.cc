#include "common/wire/packed.h"

#include <capnp/serialize-packed.h>
#include <kj/exception.h>
#include <kj/io.h>

namespace warpsmith {

// The record, with our header, is the one segment of a message.
std::string Pack(const std::string& record) {
  const kj::ArrayPtr<const capnp::word> segment(reinterpret_cast<const capnp::word*>(record.data()),
                                                record.size() / sizeof(capnp::word));
  kj::VectorOutputStream out(record.size());
  capnp::writePackedMessage(out, kj::arrayPtr(&segment, 1));
  const auto bytes = out.getArray().asChars();
  return {bytes.begin(), bytes.size()};
}

// A message of one segment begins with four zeros, so its first tag with four bits that are not
// set.
bool IsPacked(std::string_view bytes) { return !bytes.empty() && (bytes[0] & 0x0f) == 0; }

Result<std::string> Unpack(std::string_view& bytes, size_t most_bytes) {
  try {
    kj::ArrayInputStream in(kj::arrayPtr(bytes.data(), bytes.size()).asBytes());
    capnp::PackedMessageReader message(in,
                                       {.traversalLimitInWords = most_bytes / sizeof(capnp::word)});
    const auto record = message.getSegment(0).asChars();
    bytes.remove_prefix(bytes.size() - in.tryGetReadBuffer().size());
    return std::string(record.begin(), record.size());
  } catch (const kj::Exception& error) {
    return Fail(ErrorCode::kCorrupt, error.getDescription().cStr());
  }
}

}  // namespace warpsmith
