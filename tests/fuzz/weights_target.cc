// What comes to the port where a learner serves weights: no answer, or a chunk of files that are
// served, no longer than was asked for.
#include <string_view>

#include "common/base/check.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "learner/shell/publisher.h"
#include "tests/fuzz/target.h"

namespace warpsmith {
namespace {

struct Served {
  Served() {
    for (const char* name : {"a", "b"})
      CHECK(WriteFileAtomically(folder.path() / name, std::string(50'000, 'w')).has_value(),
            "a temporary file");
    table.Put(RunId(1), {1, 1}, PublishedWeights::Open(folder.path()).value());
  }
  TempDirectory folder = *TempDirectory::Make("fuzz-weights");
  ManualClock clock;
  WeightsTable table{clock};
};

void Try(std::string_view bytes) {
  static Served served;
  const auto request = Decode<WeightsRequest>(bytes);
  const auto* wanted = request ? std::get_if<ChunkRequest>(&*request) : nullptr;
  if (wanted == nullptr) return;
  const auto [reply, attachment] = AnswerChunkRequest(served.table, *wanted);
  if (std::holds_alternative<Chunk>(reply))
    CHECK(attachment.view.size() <= wanted->bytes, "no more than was asked for");
}

}  // namespace
}  // namespace warpsmith

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  warpsmith::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
