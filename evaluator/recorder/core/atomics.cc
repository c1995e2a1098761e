#include "evaluator/recorder/core/atomics.h"

#include <algorithm>
#include <array>

#include "common/model/candidates/lexer.h"

namespace warpsmith {
namespace {

bool IsAtomicFunction(std::string_view name) {
  constexpr auto kOperations = std::to_array<std::string_view>(
      {"Add", "And", "CAS", "Dec", "Exch", "Inc", "Max", "Min", "Or", "Sub", "Xor"});
  if (name.starts_with("__nv_atomic_") || name == "reduce_update_async") return true;
  if (!name.starts_with("atomic")) return false;
  name.remove_prefix(std::string_view("atomic").size());
  for (const std::string_view scope : {"_block", "_system"})
    if (name.ends_with(scope)) name.remove_suffix(scope.size());
  return std::ranges::count(kOperations, name) > 0;
}

bool HasAtomicInstruction(std::string_view ptx) {
  return std::ranges::any_of(std::array{"atom.", "red.", "cp.reduce."}, [&](std::string_view name) {
    return ptx.find(name) != std::string_view::npos;
  });
}

}  // namespace

bool CudaMayUseAtomics(std::string_view cuda) {
  TokenStore store;
  const Tokens tokens = Lex(cuda, store);
  bool in_assembly = false;
  for (size_t i = 0; i + 1 < tokens.size(); ++i) {
    const SourceToken &token = tokens[i], &next = tokens[i + 1];
    in_assembly = (in_assembly && !token.Is(";")) || token.Is("asm") || token.Is("__asm__");
    if (in_assembly && token.kind == TokenKind::kString && HasAtomicInstruction(token.text))
      return true;
    if (!token.is_word()) continue;
    if (IsAtomicFunction(token.text) ||
        ((token.Is("atomic") || token.Is("atomic_ref")) && next.Is("<")) ||
        ((token.Is("cutlass") || token.Is("cute") || token.Is("ptx")) && next.Is("::")) ||
        (token.Is("namespace") && (next.Is("cutlass") || next.Is("cute"))))
      return true;
  }
  return false;
}

bool TritonMayUseAtomics(std::string_view ir) {
  return std::ranges::any_of(
      std::array{"tt.atomic_rmw ", "tt.atomic_cas ", "tt.descriptor_reduce "},
      [&](std::string_view name) { return ir.find(name) != std::string_view::npos; });
}

}  // namespace warpsmith
