// Records that lie whole in a row of their own table: specs, trajectories and checkpoints. A
// checksum stands beside each, for SQLite does not see a bit that flips on the disk; rows of
// earlier formats have none.
#pragma once

#include <string>
#include <string_view>

#include "common/runtime/checksum.h"
#include "common/wire/codec.h"
#include "coordinator/shell/database.h"

namespace warpsmith {

inline std::string PayloadChecksum(std::string_view payload) {
  return Xxh128Hex(payload).substr(0, 8);
}

// Of a row whose first columns are payload, checksum and run. kCorrupt names it by `what`.
template <typename Message>
Result<Message> ReadPayload(const Row& row, const std::string& what) {
  const std::string payload = row.Text(0);
  if (row.Null(1) || row.Text(1) == PayloadChecksum(payload))
    if (Result<Message> message = Decode<Message>(payload)) return message;
  return Fail(ErrorCode::kCorrupt,
              what + " of run " + row.Text(2) + " is damaged: restore the store from a backup");
}

}  // namespace warpsmith
