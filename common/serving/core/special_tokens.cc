#include "common/serving/core/special_tokens.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "common/model/candidates/reply.h"
#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

constexpr size_t kLongestTokenBytes = 64;
// These bound the lookups and the memory that a model's own text can cause.
constexpr size_t kMaxWordsPerRequest = 256;
constexpr size_t kMaxLearnedWords = size_t{1} << 16;

// Most families mark their tokens with bars, as in <|im_end|>. Llama 2, Mistral, Gemma, GLM and
// MiniMax also have these.
constexpr auto kUnbarredTokens = std::to_array<std::string_view>({"<s>",
                                                                  "</s>",
                                                                  "<unk>",
                                                                  "<pad>",
                                                                  "<bos>",
                                                                  "<eos>",
                                                                  "<start_of_turn>",
                                                                  "<end_of_turn>",
                                                                  "<sop>",
                                                                  "<eop>",
                                                                  "[gMASK]",
                                                                  "[INST]",
                                                                  "[/INST]",
                                                                  "[SYSTEM_PROMPT]",
                                                                  "[/SYSTEM_PROMPT]",
                                                                  "[AVAILABLE_TOOLS]",
                                                                  "[/AVAILABLE_TOOLS]",
                                                                  "[TOOL_CALLS]",
                                                                  "[TOOL_RESULTS]",
                                                                  "[/TOOL_RESULTS]",
                                                                  "]~b]",
                                                                  "]~!b[",
                                                                  "[e~["});
constexpr auto kMarkerTokens =
    std::to_array<std::string_view>({"<think>", "</think>", "[THINK]", "[/THINK]", "<tool_call>",
                                     "</tool_call>", "<tool_response>", "</tool_response>"});

// Returns the position of the next character with which a special token may start, or the end.
size_t FindBracket(std::string_view text, size_t at) {
  while (at < text.size() && text[at] != '<' && text[at] != '[' && text[at] != ']') ++at;
  return at;
}

// Returns the bracketed word without spaces that starts the text, or an empty one.
std::string_view BracketedWordAt(std::string_view text) {
  text = text.substr(0, kLongestTokenBytes);
  const std::string_view ends = text.starts_with('<') ? ">< \n" : "][ \n";
  const size_t end = text.starts_with(']') ? std::string_view::npos : text.find_first_of(ends, 1);
  return end != std::string_view::npos && text[end] == ends[0] ? text.substr(0, end + 1) : "";
}

bool StartsWithCommonToken(std::string_view text) {
  const std::string_view word = BracketedWordAt(text);
  return word.starts_with("<|") || word.ends_with("|>") || word.starts_with("<｜") ||
         std::ranges::any_of(kUnbarredTokens,
                             [&](std::string_view token) { return text.starts_with(token); });
}

bool IsMarkerToken(std::string_view word) { return std::ranges::count(kMarkerTokens, word) > 0; }

// Tokens in square brackets are in upper case, which spares a lookup for most array indices.
bool ResemblesToken(std::string_view word) {
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  const auto is_lower = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto lower = std::ranges::count_if(word, is_lower);
  return lower + std::ranges::count_if(word, is_upper) >= 3 && (word[0] == '<' || lower == 0) &&
         word.find_first_of("\\\",.()*+") == std::string_view::npos;
}

bool BreakInJson(const SpecialTokens& tokens, Json& json, bool keeps_markers);

// A server decodes a call's arguments for its template, so an escaped spelling counts too.
bool BreakInArguments(const SpecialTokens& tokens, Json& arguments) {
  Json decoded = arguments.is_string() ? ParseServerJson(arguments.get<std::string>()) : Json();
  if (!decoded.is_object()) return BreakInJson(tokens, arguments, false);
  if (!BreakInJson(tokens, decoded, false)) return false;
  arguments = JsonLine(decoded);
  return true;
}

// Returns whether anything changed.
bool BreakInJson(const SpecialTokens& tokens, Json& json, bool keeps_markers) {
  if (json.is_string()) {
    auto& text = json.get_ref<std::string&>();
    const size_t size = text.size();
    text = tokens.BreakInText(text, keeps_markers);
    return text.size() != size;
  }
  if (!json.is_structured() || json.contains("signature") || json.contains("encrypted_content"))
    return false;
  if (const std::string role = TextIn(json, "role"); !role.empty())
    keeps_markers = role != "user" && role != "tool";
  bool changed = false;
  for (const auto& member : json.items())
    changed |= member.key() == "arguments"
                   ? BreakInArguments(tokens, member.value())
                   : BreakInJson(tokens, member.value(), keeps_markers && member.key() != "input");
  return changed;
}

}  // namespace

std::vector<std::string> SpecialTokens::DoubtfulWords(std::string_view text) {
  std::set<std::string_view> words;
  for (size_t at = FindBracket(text, 0); at < text.size() && words.size() < kMaxWordsPerRequest;
       at = FindBracket(text, at + 1))
    if (const std::string_view word = BracketedWordAt(text.substr(at));
        ResemblesToken(word) && !StartsWithCommonToken(word) && !IsMarkerToken(word))
      words.insert(word);
  return {words.begin(), words.end()};
}

std::optional<std::string> SpecialTokens::TokenizeRequest(const Dialect& dialect,
                                                          const std::string& model,
                                                          const std::string& word) {
  if (dialect.name == "llama.cpp") return JsonLine(Json{{"content", word}});
  if (dialect.name != "vllm" && dialect.name != "sglang") return std::nullopt;
  Json request{{"prompt", word}, {"add_special_tokens", false}};
  if (!model.empty()) request["model"] = model;
  return JsonLine(request);
}

bool SpecialTokens::IsUnknown(const std::string& word) const {
  return has_tokenizer_ && !is_token_.contains(word);
}

bool SpecialTokens::Learn(const std::string& word, std::string_view response) {
  const Json json = ParseServerJson(response);
  const Json* tokens = Member(json, "tokens", Json::value_t::array);
  if (tokens == nullptr) {
    has_tokenizer_ = !is_token_.empty();
    return false;
  }
  if (is_token_.size() >= kMaxLearnedWords)
    std::erase_if(is_token_, [](const auto& learned) { return !learned.second; });
  is_token_[word] = tokens->size() == 1;
  return true;
}

std::string SpecialTokens::BreakInText(std::string_view text, bool keeps_markers) const {
  std::string broken;
  size_t copied = 0;
  for (size_t at = FindBracket(text, 0); at < text.size(); at = FindBracket(text, at + 1)) {
    const std::string_view word = BracketedWordAt(text.substr(at));
    const auto learned = is_token_.find(word);
    const bool is_token = IsMarkerToken(word) ? !keeps_markers
                                              : StartsWithCommonToken(text.substr(at)) ||
                                                    (learned != is_token_.end() && learned->second);
    if (!is_token) continue;
    broken.append(text.substr(copied, at + 1 - copied)).append(kTokenBreak);
    copied = at + 1;
  }
  return broken += text.substr(copied);
}

std::string SpecialTokens::BreakInRequest(std::string body) const {
  // Most requests spell no token, and need no parsing.
  if (body.find("\\\\u") == std::string::npos && BreakInText(body).size() == body.size())
    return body;
  Json request = ParseServerJson(body);
  bool changed = false;
  for (const char* member : {"messages", "input"})
    changed |= request.contains(member) && BreakInJson(*this, request[member], false);
  for (const char* member : {"system", "instructions", "tools"})
    changed |= request.contains(member) && BreakInJson(*this, request[member], true);
  return changed ? JsonLine(request) : std::move(body);
}

}  // namespace warpsmith
