#include "common/model/candidates/same_kernel.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <string>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/model/candidates/candidate.h"

namespace warpsmith {
namespace {

// Python files embed CUDA source, so `#` may also start a directive.
bool StartsDirective(std::string_view text) {
  constexpr std::array kDirectives = {"#if",    "#el",      "#endif", "#define",
                                      "#undef", "#include", "#pragma"};
  return std::ranges::any_of(kDirectives, [&](const char* one) { return text.starts_with(one); });
}

// Returns the length of the comment that starts `text`, or 0. In Python, `//` is a division.
size_t LengthOfIgnoredComment(std::string_view text, bool is_python) {
  if (text.starts_with(is_python ? "#" : "//") && !StartsDirective(text))
    return std::min(text.find('\n'), text.size());
  if (!text.starts_with("/*")) return 0;
  const size_t word = std::min(text.find_first_not_of(" \t\r\n*", 2), text.size());
  if (text.substr(word).starts_with("warpsmith")) return 0;
  const size_t end = text.find("*/", 2);
  return end == std::string_view::npos ? text.size() : end + 2;
}

}  // namespace

std::string SignificantText(std::string_view source, std::string_view space) {
  const bool is_python = IsPython(source);
  std::string text;
  std::string indentation = "\n";  // It is empty once its line has had a significant character.
  while (!source.empty()) {
    const size_t comment = LengthOfIgnoredComment(source, is_python);
    const char next = source[0];
    source.remove_prefix(std::max<size_t>(comment, 1));
    if (comment > 0) continue;
    if (std::isspace(static_cast<unsigned char>(next)) == 0) {
      if (is_python) text += indentation;
      text += next;
      indentation.clear();
      continue;
    }
    if (!text.empty() && IsWordCharacter(text.back())) text += space;
    if (next == '\n')
      indentation = "\n";
    else if (!indentation.empty())
      indentation += next;
  }
  return text;
}

uint64_t KernelDigest(std::string_view source) {
  uint64_t digest = 0;
  for (const char next : SignificantText(source))
    digest = MixSeed({digest, static_cast<unsigned char>(next)});
  return digest;
}

bool IsSameKernel(std::string_view a, std::string_view b) {
  return SignificantText(a) == SignificantText(b);
}

}  // namespace warpsmith
