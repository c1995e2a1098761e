#include "learner/engine/sample_encoding.h"

#include <array>
#include <bit>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"

namespace warpsmith {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr size_t kReplyRecordBytes = (2 * sizeof(double)) + (3 * sizeof(int32_t));

template <typename T>
void AppendBytes(std::string& record, std::span<const T> values) {
  record.append(reinterpret_cast<const char*>(values.data()), values.size_bytes());
}

std::string EncodeSequence(const TokenSequence& sequence) {
  std::string record;
  for (const TokenSample& sample : sequence.samples) {
    AppendBytes<double>(record, std::array{sample.advantage, sample.target});
    AppendBytes<int32_t>(
        record, std::array{static_cast<int32_t>(sample.start), static_cast<int32_t>(sample.length),
                           sample.fresh ? 1 : 0});
  }
  AppendBytes<int32_t>(record, sequence.Ids());
  for (const TokenSample& sample : sequence.samples) {
    CHECK(sample.log_probs.empty() || sample.log_probs.size() == sample.length,
          "the coordinator accepts only generations with one log-probability per id");
    AppendBytes(record, sample.log_probs);
    if (sample.log_probs.empty()) record.append(sample.length * sizeof(float), '\0');
  }
  return record;
}

}  // namespace

HttpUpload StreamSequences(nlohmann::json request, std::span<const TokenSequence> sequences) {
  nlohmann::json& shapes = request["sequences"] = nlohmann::json::array();
  uint64_t bytes = 0;
  for (const TokenSequence& sequence : sequences) {
    size_t reply_tokens = 0;
    for (const TokenSample& sample : sequence.samples) reply_tokens += sample.length;
    shapes.push_back({sequence.episode, sequence.size(), sequence.samples.size(), reply_tokens});
    bytes += (sequence.samples.size() * kReplyRecordBytes) + (sequence.size() * sizeof(int32_t)) +
             (reply_tokens * sizeof(float));
  }
  std::string line = request.dump() + '\n';
  bytes += line.size();
  return {
      .content_type = "application/x-warpsmith-sequences",
      .bytes = bytes,
      .read = [sequences, part = std::move(line), sent = size_t{0}](std::span<char> to) mutable {
        if (sent == part.size() && !sequences.empty()) {
          part = EncodeSequence(sequences.front());
          sequences = sequences.subspan(1);
          sent = 0;
        }
        const size_t count = part.copy(to.data(), to.size(), sent);
        sent += count;
        return count;
      }};
}

}  // namespace warpsmith
