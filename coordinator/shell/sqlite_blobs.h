// Encoded records in the store. What in them is long (sources, logs, tokens) is kept once in
// `blobs`, compressed, whatever the number of records that hold it, and goes with the last of them.
// A record too short for any such part is packed. The caller holds the transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "coordinator/shell/database.h"

namespace warpsmith {

// From this length on a text or a list lies in `blobs`.
constexpr size_t kLeastBlobBytes = 4096;

// `place`: of a step in its episode, of a result in its list; kBodyPlace: the list itself.
constexpr int64_t kBodyPlace = -1;
Status WriteRecord(Database& database, uint64_t job, int64_t place, const std::string& record);
// kNotFound: there is none.
Result<std::string> ReadRecord(Database& database, uint64_t job, int64_t place);
Status DeleteRecord(Database& database, uint64_t job, int64_t place);
// All of the jobs from `first` to `last`.
Status DeleteRecords(Database& database, uint64_t first, uint64_t last);
// One record that a disk has damaged must not hide all others, nor keep a run from its end: it is
// logged, and fine.
Status UnlessBroken(const Status& read);

}  // namespace warpsmith
