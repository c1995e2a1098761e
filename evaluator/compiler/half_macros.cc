#include "evaluator/compiler/half_macros.h"

#include <algorithm>
#include <array>

#include "common/model/candidates/lexer.h"

namespace warpsmith {

std::vector<std::string> HalfMacrosOf(std::string_view source, const CompilerOptions& options) {
  // These are in COMMON_NVCC_FLAGS of torch/utils/cpp_extension.py.
  std::vector<std::string> macros = {"__CUDA_NO_HALF_OPERATORS__", "__CUDA_NO_HALF_CONVERSIONS__",
                                     "__CUDA_NO_BFLOAT16_CONVERSIONS__",
                                     "__CUDA_NO_HALF2_OPERATORS__"};
  std::erase_if(macros, [&](const std::string& macro) {
    return std::ranges::count(options.undefined, macro) > 0 ||
           source.find("undef " + macro) != std::string_view::npos;
  });
  return macros;
}

bool UsesCudaHalfTypes(std::string_view source) {
  constexpr std::array<std::string_view, 5> kParts = {"__half", "half2", "2half", "nv_bfloat16",
                                                      "2bfloat16"};
  TokenStore store;
  return std::ranges::any_of(Lex(source, store), [&](const SourceToken& token) {
    return token.Is("half") || std::ranges::any_of(kParts, [&](std::string_view part) {
             return token.text.find(part) != std::string_view::npos;
           });
  });
}

}  // namespace warpsmith
