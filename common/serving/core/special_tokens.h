// Keeps text that spells a special token from becoming that token at a model's server.
//
// vLLM, SGLang, llama.cpp and many hosted APIs tokenize a prompt after they have applied the chat
// template, so a kernel or a log could end its message and open another. Their chat routes have no
// escape for that. A request therefore gets kTokenBreak (common/model/candidates/reply.h) inside
// each such spelling, and the reader of replies removes it again. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/serving/core/dialect.h"

namespace warpsmith {

// Knows the special tokens of common model families, and learns those of one server's tokenizer: a
// bracketed word that is a single token is an added token. Thread-compatible.
class SpecialTokens {
 public:
  // Returns the distinct bracketed words of the text about which only a tokenizer can decide.
  [[nodiscard]] static std::vector<std::string> DoubtfulWords(std::string_view text);
  // Returns the body of a request to the server's route /tokenize, if the dialect has that route.
  [[nodiscard]] static std::optional<std::string> TokenizeRequest(const Dialect& dialect,
                                                                  const std::string& model,
                                                                  const std::string& word);

  // Returns whether the server should be asked about the word.
  [[nodiscard]] bool IsUnknown(const std::string& word) const;
  // Returns false if `response`, the body from /tokenize, has no tokens. If the first response has
  // none, the server lacks the route, and no word is unknown any more.
  [[nodiscard]] bool Learn(const std::string& word, std::string_view response);

  // With `keeps_markers`, the tags of reasoning and of tool calls stay whole.
  [[nodiscard]] std::string BreakInText(std::string_view text, bool keeps_markers = false) const;
  // Returns the body of a chat request, in any API, with breaks in its conversation. System and
  // assistant messages keep their markers, and signed reasoning is not changed.
  [[nodiscard]] std::string BreakInRequest(std::string body) const;

 private:
  std::map<std::string, bool, std::less<>> is_token_;
  bool has_tokenizer_ = true;
};

}  // namespace warpsmith
