#include "common/model/episodes/token_context.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith {

void TokenContext::Compress(Generation& generation) {
  std::vector<int32_t> whole = std::move(generation.prompt);
  const auto differs = std::ranges::mismatch(whole, previous_).in1;
  generation.prompt_shared = static_cast<uint32_t>(differs - whole.begin());
  generation.prompt.assign(differs, whole.end());
  previous_ = std::move(whole);
  previous_.insert(previous_.end(), generation.ids.begin(), generation.ids.end());
}

Result<std::vector<int32_t>> TokenContext::Expand(const Generation& generation) {
  if (generation.prompt_shared > previous_.size()) {
    const size_t known = previous_.size();
    previous_.clear();  // A later prompt must not build on ids that this one would have replaced.
    return Fail(ErrorCode::kCorrupt, fmt::format("a prompt shares {} ids with a context of {}",
                                                 generation.prompt_shared, known));
  }
  previous_.resize(generation.prompt_shared);
  previous_.insert(previous_.end(), generation.prompt.begin(), generation.prompt.end());
  std::vector<int32_t> whole = previous_;
  previous_.insert(previous_.end(), generation.ids.begin(), generation.ids.end());
  return whole;
}

void PromptTexts::Compress(Generation& generation) {
  if (generation.system == system_) generation.system.clear();
  if (generation.user == user_) generation.user.clear();
  Expand(generation);
}

void PromptTexts::Expand(const Generation& generation) {
  if (!generation.system.empty()) system_ = generation.system;
  if (!generation.user.empty()) user_ = generation.user;
}

}  // namespace warpsmith
