#include "devices/host/runtime/gcc_atomics.h"

// g++'s headers need this order.
// clang-format off
#define INCLUDE_SET
#define INCLUDE_STRING
#include <gcc-plugin.h>
#include <backend.h>
#include <tree.h>
#include <gimple.h>
#include <cgraph.h>
// clang-format on

namespace warpsmith::host {
namespace {

std::string NameOfFunction(const cgraph_node* node) {
  return DECL_NAME(node->decl) != NULL_TREE ? IDENTIFIER_POINTER(DECL_NAME(node->decl)) : "";
}

bool IsAtomicUpdate(const cgraph_node* node) {
  const std::string name = NameOfFunction(node);
  return fndecl_built_in_p(node->decl) && name.rfind("__atomic_", 0) == 0 &&
         name.rfind("__atomic_load", 0) != 0 && name.find("_fence") == std::string::npos;
}

// An indirect call can reach any function.
bool MayReachAtomics(cgraph_node* node, std::set<cgraph_node*>& seen) {
  node = node->ultimate_alias_target();
  if (!seen.insert(node).second) return false;
  if (IsAtomicUpdate(node) || node->indirect_calls != nullptr) return true;
  for (const cgraph_edge* edge = node->callees; edge != nullptr; edge = edge->next_callee)
    if (MayReachAtomics(edge->callee, seen)) return true;
  return false;
}

void ReportAtomics(void* /*event*/, void* /*data*/) {
  const std::string prefix = "warpsmith_bound_";  // shim/entry.h defines one for each kernel.
  for (cgraph_node* node = symtab->first_defined_function(); node != nullptr;
       node = symtab->next_defined_function(node)) {
    const std::string name = NameOfFunction(node);
    std::set<cgraph_node*> seen;
    if (name.rfind(prefix, 0) != 0 || MayReachAtomics(node, seen)) continue;
    const std::string text = ".set warpsmith_no_atomics_" + name.substr(prefix.size()) + ", 1";
    symtab->finalize_toplevel_asm(build_string(static_cast<unsigned>(text.size()), text.c_str()));
  }
}

}  // namespace

void RegisterAtomicsReport(const char* plugin) {
  register_callback(plugin, PLUGIN_ALL_IPA_PASSES_START, ReportAtomics, nullptr);
}

}  // namespace warpsmith::host
