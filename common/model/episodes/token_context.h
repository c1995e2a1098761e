// Delta coding of prompts within one episode. A prompt usually repeats the previous prompt and its
// reply, so a generation stores only the length of that common prefix and the ids after it. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Must see each of an episode's generations once, in order, through either function.
class TokenContext {
 public:
  // Replaces the whole prompt in `generation` by its delta.
  void Compress(Generation& generation);
  // Returns the whole prompt of a stored generation, or kCorrupt if it claims a longer prefix than
  // the episode has.
  [[nodiscard]] Result<std::vector<int32_t>> Expand(const Generation& generation);

 private:
  std::vector<int32_t> previous_;  // the last prompt and its reply
};

// The same for the prompt's two texts, each of which is stored only when it changes.
class PromptTexts {
 public:
  void Compress(Generation& generation);
  // Takes a stored generation. Afterwards, system() and user() are its whole texts.
  void Expand(const Generation& generation);

  [[nodiscard]] const std::string& system() const { return system_; }
  [[nodiscard]] const std::string& user() const { return user_; }

 private:
  std::string system_, user_;
};

}  // namespace warpsmith
