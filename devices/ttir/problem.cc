#include "devices/ttir/problem.h"

#include <fmt/format.h>

#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {

std::string Describe(const Problem& problem) {
  const char* prefix = "";
  if (problem.kind == Problem::Kind::kMalformed) prefix = "invalid Triton IR: ";
  if (problem.kind == Problem::Kind::kUnsupported) prefix = "unsupported on the host device: ";
  if (problem.line == 0) return prefix + problem.what;
  return fmt::format("{}{} (line {})", prefix, problem.what, problem.line);
}

std::string Printable(std::string_view text, size_t limit) {
  std::string result(text.substr(0, limit));
  for (char& c : result)
    if (c < ' ' || c > '~') c = '?';
  return text.size() > limit ? result + "..." : result;
}

std::string Quote(std::string_view text) { return "`" + Printable(text, 60) + "`"; }

void Refuse(Problem::Kind kind, std::string_view what) {
  throw Problem{kind, std::string(what), 0};
}

}  // namespace warpsmith::ttir
