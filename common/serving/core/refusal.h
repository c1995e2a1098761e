// Reads the error bodies of model servers. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/serving/core/dialect.h"

namespace warpsmith {

// Returns the server's message, or "" if the body has none. The body may be an object or, as
// Gemini's is, a list. A list of validation errors, as Mistral sends, is joined with its fields.
[[nodiscard]] std::string RefusalText(std::string_view body);

// Returns whether SGLang refused an adapter that it does not hold. Such refusals have status 400.
[[nodiscard]] bool IsUnknownAdapter(std::string_view body);

// Returns whether vLLM refused a request because a trainer has paused it with `mode=wait` or
// `mode=abort`. Warpsmith's own pauses queue new requests instead.
[[nodiscard]] bool IsPausedRefusal(int status, std::string_view body);

// Returns whether the account's credit or daily quota is exhausted, so that a retry is pointless.
[[nodiscard]] bool IsOutOfQuota(std::string_view body);

// Returns whether the prompt and the token limit exceed the model's context.
[[nodiscard]] bool IsContextOverflow(std::string_view body);

// Returns whether the provider's content filter rejected the prompt.
[[nodiscard]] bool IsContentRefusal(std::string_view body);

// Returns whether the request alone exceeds a rate limit, so that no wait can help it.
[[nodiscard]] bool ExceedsRateLimitAlone(std::string_view body);

// Returns the HTTP status that corresponds to an error object inside a response with status 200.
[[nodiscard]] int StatusOfErrorObject(std::string_view error);

enum class StreamSupport : uint8_t { kWithUsage, kWithoutUsage, kNone };
// Returns the most that the server can support, if it answers a streamed request in this way.
[[nodiscard]] StreamSupport StreamSupportShownBy(int status, std::string_view body);

// Returns whether SGLang has loaded new weights, but still has the KV cache of the old ones.
[[nodiscard]] bool IsUnflushedCache(std::string_view body);

// If `message` rejects one of the dialect's optional fields or the tools, returns a sentence that
// names the remedy. Otherwise returns "".
[[nodiscard]] std::string RejectedFieldAdvice(const Dialect& dialect, std::string_view message);

}  // namespace warpsmith
