#include "devices/host/runtime/gcc_accesses.h"

// g++'s headers need this order.
// clang-format off
#include <ssa.h>
#include <fold-const.h>
// clang-format on

namespace warpsmith::host {
namespace {

void AddReference(gimple* statement, tree reference, AccessKind kind, vec<Access>* accesses) {
  if (reference == NULL_TREE || !(REFERENCE_CLASS_P(reference) || VAR_P(reference))) return;
  tree object = reference;
  while (handled_component_p(object)) object = TREE_OPERAND(object, 0);
  const bool dereferences = TREE_CODE(object) == MEM_REF;
  if (!dereferences && !IsSharedVariable(object)) return;
  poly_int64 size;
  poly_int64 position;
  tree variable_offset = NULL_TREE;
  machine_mode mode = VOIDmode;
  int unused[3] = {};
  const tree base = get_inner_reference(reference, &size, &position, &variable_offset, &mode,
                                        &unused[0], &unused[1], &unused[2]);
  if (size.to_constant() <= 0) return;
  tree offset = Word(position.to_constant() >> LOG2_BITS_PER_UNIT);
  if (variable_offset != NULL_TREE)
    offset = Compute(PLUS_EXPR, fold_convert(size_type_node, variable_offset), offset);
  if (TREE_CODE(base) == MEM_REF)
    offset = Compute(PLUS_EXPR, offset, fold_convert(size_type_node, TREE_OPERAND(base, 1)));
  accesses->safe_push({statement, kind,
                       dereferences ? TREE_OPERAND(object, 0) : build_fold_addr_expr(object),
                       offset, Word(CEIL(size.to_constant(), BITS_PER_UNIT)),
                       dereferences ? object : NULL_TREE, TREE_THIS_VOLATILE(reference) != 0});
}

// Adds the accesses of memcpy, memmove, memset and the atomics.
void AddBuiltInAccesses(gimple* call, vec<Access>* accesses) {
  const auto add = [&](unsigned argument, AccessKind kind, tree bytes) {
    accesses->safe_push({call, kind, gimple_call_arg(call, argument), Word(0),
                         fold_convert(size_type_node, bytes)});
  };
  if (gimple_call_internal_p(call, IFN_ATOMIC_COMPARE_EXCHANGE))
    return add(0, AccessKind::kAtomic, Word(tree_to_uhwi(gimple_call_arg(call, 3)) & 0xff));
  if (!gimple_call_builtin_p(call, BUILT_IN_NORMAL)) return;
  const built_in_function code = DECL_FUNCTION_CODE(gimple_call_fndecl(call));
  const bool copies = code == BUILT_IN_MEMCPY || code == BUILT_IN_MEMMOVE;
  if (copies || code == BUILT_IN_MEMSET) add(0, AccessKind::kWrite, gimple_call_arg(call, 2));
  if (copies) add(1, AccessKind::kRead, gimple_call_arg(call, 2));
  // The name of an atomic ends in its size: __atomic_fetch_add_4.
  const char* name = IDENTIFIER_POINTER(DECL_NAME(gimple_call_fndecl(call)));
  if (!startswith(name, "__atomic_")) return;
  const uint64_t bytes = strtoul(strrchr(name, '_') + 1, nullptr, 10);
  if (bytes > 0) add(0, AccessKind::kAtomic, Word(bytes));
}

}  // namespace

tree Word(uint64_t value) { return build_int_cstu(size_type_node, value); }

tree Compute(tree_code code, tree a, tree b) {
  const bool truth = TREE_CODE_CLASS(code) == tcc_comparison || code == TRUTH_AND_EXPR;
  return fold_build2(code, truth ? boolean_type_node : TREE_TYPE(a), a, b);
}

void AddAccesses(gimple* statement, vec<Access>* accesses) {
  if (gimple_vuse(statement) == NULL_TREE || gimple_clobber_p(statement) ||
      IsInEntryCode(gimple_location(statement)))
    return;
  AddReference(statement, gimple_get_lhs(statement), AccessKind::kWrite, accesses);
  if (gimple_assign_single_p(statement))
    AddReference(statement, gimple_assign_rhs1(statement), AccessKind::kRead, accesses);
  if (!is_gimple_call(statement)) return;
  for (unsigned i = 0; i < gimple_call_num_args(statement); ++i)
    AddReference(statement, gimple_call_arg(statement, i), AccessKind::kRead, accesses);
  AddBuiltInAccesses(statement, accesses);
}

}  // namespace warpsmith::host
