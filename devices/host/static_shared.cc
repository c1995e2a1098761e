#include "devices/host/static_shared.h"

#include <elf.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <set>

#include "devices/host/runtime/primitives.h"

namespace warpsmith {
namespace {

struct SymbolUse {
  uint64_t offset = 0;
  const ObjectSymbol* symbol = nullptr;
};

// The keys are the indices of the sections that hold the uses.
std::map<uint32_t, std::vector<SymbolUse>> UsesBySection(const ObjectFile& object) {
  std::map<uint32_t, std::vector<SymbolUse>> uses;
  for (const ObjectSection& section : object.sections) {
    if (section.type != SHT_RELA) continue;
    for (size_t at = 0; at + sizeof(Elf64_Rela) <= section.data.size(); at += sizeof(Elf64_Rela)) {
      Elf64_Rela relocation{};
      std::memcpy(&relocation, section.data.data() + at, sizeof relocation);
      const uint64_t index = ELF64_R_SYM(relocation.r_info);  // `symbols` lacks the null symbol.
      if (index > 0 && index <= object.symbols.size())
        uses[section.info].push_back({relocation.r_offset, &object.symbols[index - 1]});
    }
  }
  return uses;
}

}  // namespace

bool IsSharedVariable(const ObjectSymbol& symbol) {
  return symbol.type == STT_TLS && symbol.name != "_ZL9threadIdx" &&
         symbol.name != "_ZL8blockIdx" && symbol.name != "_ZL8blockDim" &&
         symbol.name != "_ZL7gridDim";
}

std::vector<uint64_t> StaticSharedBytesByKernel(const ObjectFile& object, size_t kernels) {
  std::vector<uint64_t> bytes(kernels);
  const auto table = std::ranges::find(object.symbols, "warpsmith_kernels", &ObjectSymbol::name);
  if (table == object.symbols.end()) return bytes;
  auto uses = UsesBySection(object);
  for (size_t kernel = 0; kernel < kernels; ++kernel) {
    std::vector<const ObjectSymbol*> pending;
    for (const auto& [offset, symbol] : uses[table->section])
      if (offset >= table->value && (offset - table->value) / sizeof(warpsmith_kernel) == kernel)
        pending.push_back(symbol);
    std::set<const ObjectSymbol*> seen;
    while (!pending.empty()) {
      const ObjectSymbol* const symbol = pending.back();
      pending.pop_back();
      if (!seen.insert(symbol).second || symbol->section >= object.sections.size()) continue;
      if (IsSharedVariable(*symbol)) bytes[kernel] += symbol->size;
      if ((object.sections[symbol->section].flags & SHF_EXECINSTR) != 0)
        for (const SymbolUse& use : uses[symbol->section]) pending.push_back(use.symbol);
    }
  }
  return bytes;
}

}  // namespace warpsmith
