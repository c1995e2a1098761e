// Continues a reply of a trained model on another replica of vLLM. Pure.
//
// The next replica gets the prompt and the sampled tokens as ids, through the Completions API. Each
// token keeps the log-probability and the version of the replica that sampled it. That API has no
// parser, and a part may end inside a character, so the server decodes the whole reply at the end.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/serving/core/dialect.h"

namespace warpsmith {

// Returns false if only the Chat API can finish the reply, because the request has tools or an
// operator's field that depends on the reply's start.
[[nodiscard]] bool CanContinueElsewhere(const ModelRequest& request);

// Returns vLLM's name for a request with this `ModelRequest::id`.
[[nodiscard]] std::string EngineRequestId(ModelApi api, const std::string& id);

class MovedReply {
 public:
  // Adds the next part, whose tokens have these versions. Returns false, and adds nothing, unless
  // the part has exact tokens and follows the earlier ones.
  [[nodiscard]] bool Append(const ModelReply& part, std::span<const VersionSpan> versions);
  [[nodiscard]] bool empty() const { return reply_.ids.empty(); }
  [[nodiscard]] const std::vector<VersionSpan>& versions() const { return versions_; }

  // Returns the body for the Completions API. `request` is the one for the whole reply.
  [[nodiscard]] std::string ContinuationRequest(const Dialect& dialect,
                                                const ModelRequest& request) const;
  // These two follow the last part. The first returns the body for /detokenize, and the second
  // takes its response, or returns nothing if that has no text.
  [[nodiscard]] std::string DetokenizeRequest() const;
  [[nodiscard]] std::optional<ModelReply> Whole(std::string_view detokenized) const;

 private:
  [[nodiscard]] std::vector<int32_t> Context() const;

  ModelReply reply_;
  std::vector<VersionSpan> versions_;
  bool began_with_reasoning_ = false;
};

}  // namespace warpsmith
