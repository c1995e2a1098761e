#include "devices/host/runtime/gcc_simd_lowering.h"

// g++'s headers need this order.
// clang-format off
#include <gimple-walk.h>
#include <gimplify.h>
#include <gimplify-me.h>
#include <tree-cfg.h>
#include <tree-dfa.h>
#include <tree-into-ssa.h>
#include <tree-ssa-loop-manip.h>
// clang-format on

namespace warpsmith::host {
namespace {

// The analysis is quadratic in the number of blocks.
constexpr int kMaxBlocks = 600;

bool IsShimVariable(tree variable, const char* symbol) {
  return VAR_P(variable) && is_global_var(variable) && DECL_THREAD_LOCAL_P(variable) &&
         id_equal(DECL_ASSEMBLER_NAME(variable), symbol);
}

bool IsIndexVariable(tree variable) {
  return IsThreadIndex(variable) || IsShimVariable(variable, "_ZL8blockIdx") ||
         IsShimVariable(variable, "_ZL8blockDim") || IsShimVariable(variable, "_ZL7gridDim");
}

// Returns the object of which a load reads a scalar at a constant offset, or null.
tree LoadedObject(const gimple* statement, HOST_WIDE_INT* bit_offset) {
  if (!gimple_assign_load_p(statement) || TREE_CODE(gimple_assign_lhs(statement)) != SSA_NAME)
    return NULL_TREE;
  HOST_WIDE_INT bits = 0;
  bool reverse = false;
  return get_ref_base_and_extent_hwi(gimple_assign_rhs1(statement), bit_offset, &bits, &reverse);
}

// Returns the pointer through which a load reads at a constant offset, or null.
tree LoadedPointer(const gimple* statement) {
  HOST_WIDE_INT offset = 0;
  const tree object = LoadedObject(statement, &offset);
  if (object == NULL_TREE || TREE_CODE(object) != MEM_REF) return NULL_TREE;
  return TREE_CODE(TREE_OPERAND(object, 0)) == SSA_NAME ? TREE_OPERAND(object, 0) : NULL_TREE;
}

bool IsArgumentTable(tree pointer) {
  return pointer != NULL_TREE && SSA_NAME_IS_DEFAULT_DEF(pointer) &&
         SSA_NAME_VAR(pointer) == DECL_ARGUMENTS(current_function_decl);
}

// Each lane would need its own copy of such an object.
bool IsPerThread(gimple*, tree object, tree, void*) {
  object = get_base_address(object);
  return DECL_P(object) && (IsIndexVariable(object) || auto_var_p(object));
}

bool UsesPerThreadObject(gimple* statement) {
  return walk_stmt_load_store_addr_ops(statement, nullptr, IsPerThread, IsPerThread, IsPerThread);
}

tree Compute(gimple_stmt_iterator* at, tree expression) {
  return force_gimple_operand_gsi(at, unshare_expr(expression), true, NULL_TREE, true,
                                  GSI_SAME_STMT);
}

tree Assign(gimple_stmt_iterator* at, tree type, tree value) {
  const tree name = make_ssa_name(type);
  gsi_insert_before(at, gimple_build_assign(name, value), GSI_SAME_STMT);
  return name;
}

// Returns a MEM_REF of `type` at the reference's address, or null for a bit field.
tree Flatten(gimple_stmt_iterator* at, tree reference, tree type) {
  poly_int64 size;
  poly_int64 position;
  tree offset = NULL_TREE;
  machine_mode mode = VOIDmode;
  int unused = 0;
  int reverse = 0;
  const tree base =
      get_inner_reference(reference, &size, &position, &offset, &mode, &unused, &reverse, &unused);
  if (reverse != 0 || position.to_constant() % BITS_PER_UNIT != 0 ||
      size.to_constant() != int_size_in_bytes(TREE_TYPE(reference)) * BITS_PER_UNIT ||
      contains_bitfld_component_ref_p(reference) || TREE_CODE(base) == TARGET_MEM_REF)
    return NULL_TREE;
  int64_t bytes = position.to_constant() / BITS_PER_UNIT;
  tree pointer = NULL_TREE;
  if (TREE_CODE(base) == MEM_REF) {
    pointer = TREE_OPERAND(base, 0);
    bytes += int_cst_value(TREE_OPERAND(base, 1));
  } else {
    pointer = build_fold_addr_expr(base);
  }
  if (TREE_CODE(pointer) == ADDR_EXPR) mark_addressable(TREE_OPERAND(pointer, 0));
  if (offset != NULL_TREE) pointer = Compute(at, fold_build_pointer_plus(pointer, offset));
  if (TREE_CODE(pointer) != SSA_NAME) pointer = Assign(at, TREE_TYPE(pointer), pointer);
  return SimdBuilder::Memory(type, pointer, bytes);
}

// A copy of a small struct, such as a half, becomes a load and a store of an integer.
bool LowerAggregateCopy(gimple_stmt_iterator* at, gassign* copy) {
  const HOST_WIDE_INT bytes = int_size_in_bytes(TREE_TYPE(gimple_assign_lhs(copy)));
  if (bytes != 1 && bytes != 2 && bytes != 4 && bytes != 8) return false;
  const tree word = build_nonstandard_integer_type(bytes * BITS_PER_UNIT, true);
  tree value = build_zero_cst(word);
  if (TREE_CODE(gimple_assign_rhs1(copy)) != CONSTRUCTOR) {
    const tree from = Flatten(at, gimple_assign_rhs1(copy), word);
    if (from == NULL_TREE) return false;
    value = Assign(at, word, from);
  }
  const tree to = Flatten(at, gimple_assign_lhs(copy), word);
  if (to == NULL_TREE) return false;
  gimple_assign_set_lhs(copy, to);
  gimple_assign_set_rhs_from_tree(at, value);
  return true;
}

bool LowerAssignment(gimple_stmt_iterator* at, gassign* statement) {
  const tree type = TREE_TYPE(gimple_assign_lhs(statement));
  const tree first = gimple_assign_rhs1(statement);
  if (!is_gimple_reg_type(type)) return LowerAggregateCopy(at, statement);
  if (gimple_vuse(statement) != NULL_TREE) {
    tree* reference = gimple_store_p(statement) ? gimple_assign_lhs_ptr(statement)
                                                : gimple_assign_rhs1_ptr(statement);
    const tree flat = Flatten(at, *reference, type);
    if (flat == NULL_TREE) return false;
    *reference = flat;
  } else if (TREE_CODE(first) == ADDR_EXPR && !is_gimple_min_invariant(first)) {
    const tree flat = Flatten(at, TREE_OPERAND(first, 0), char_type_node);
    if (flat == NULL_TREE) return false;
    gimple_assign_set_rhs_with_ops(at, POINTER_PLUS_EXPR, TREE_OPERAND(flat, 0),
                                   fold_convert(sizetype, TREE_OPERAND(flat, 1)));
  } else if (COMPARISON_CLASS_P(first)) {
    gimple_assign_set_rhs1(statement, Assign(at, TREE_TYPE(first), first));
  }
  return true;
}

bool LowerStatement(gimple_stmt_iterator* at) {
  gimple* statement = gsi_stmt(*at);
  if (LoadsLaunchValue(statement)) return true;
  if (gimple_has_volatile_ops(statement) || UsesPerThreadObject(statement)) return false;
  if (auto* assignment = dyn_cast<gassign*>(statement)) return LowerAssignment(at, assignment);
  if (auto* branch = dyn_cast<gcond*>(statement)) {
    const tree test = build2(gimple_cond_code(branch), boolean_type_node, gimple_cond_lhs(branch),
                             gimple_cond_rhs(branch));
    gimple_cond_set_condition(branch, NE_EXPR, Assign(at, boolean_type_node, test),
                              boolean_false_node);
    return true;
  }
  if (!is_gimple_call(statement)) return gimple_code(statement) == GIMPLE_RETURN;
  if (gimple_call_builtin_p(statement, BUILT_IN_ASSUME_ALIGNED) &&
      gimple_call_lhs(statement) != NULL_TREE) {
    gsi_replace(at, gimple_build_assign(gimple_call_lhs(statement), gimple_call_arg(statement, 0)),
                false);
    return true;
  }
  for (unsigned i = 0; i < gimple_call_num_args(statement); ++i)
    if (!is_gimple_val(gimple_call_arg(statement, i))) return false;
  return IsVectorizableCall(statement) && !gimple_store_p(statement);
}

// Returns the statement that loads the value, if the value is an integer of 16 bytes.
gimple* WideLoadOf(tree value) {
  if (TREE_CODE(value) != SSA_NAME || TYPE_MODE(TREE_TYPE(value)) != TImode) return nullptr;
  gimple* load = SSA_NAME_DEF_STMT(value);
  const bool loads = gimple_assign_single_p(load) && TREE_CODE(gimple_assign_rhs1(load)) == MEM_REF;
  return loads ? load : nullptr;
}

tree PartOf(tree whole, tree type, int64_t offset) {
  return SimdBuilder::Memory(type, unshare_expr(TREE_OPERAND(whole, 0)),
                             int_cst_value(TREE_OPERAND(whole, 1)) + offset);
}

tree LoadPart(gimple* load, tree type, int64_t offset) {
  gimple_stmt_iterator at = gsi_for_stmt(load);
  return Assign(&at, type, PartOf(gimple_assign_rhs1(load), type, offset));
}

// load_vec and store_vec copy through one wide integer, which has no vector form.
void SplitWideCopy(gimple_stmt_iterator* at) {
  gimple* statement = gsi_stmt(*at);
  if (!gimple_assign_single_p(statement)) return;
  const tree to = gimple_assign_lhs(statement);
  const tree from = gimple_assign_rhs1(statement);
  if (TREE_CODE(from) == BIT_FIELD_REF && tree_to_uhwi(TREE_OPERAND(from, 1)) == 32 &&
      tree_to_uhwi(TREE_OPERAND(from, 2)) % 32 == 0) {
    if (gimple* load = WideLoadOf(TREE_OPERAND(from, 0))) {
      const int64_t offset = tree_to_uhwi(TREE_OPERAND(from, 2)) / BITS_PER_UNIT;
      gimple_assign_set_rhs_from_tree(at, LoadPart(load, TREE_TYPE(from), offset));
      update_stmt(gsi_stmt(*at));
    }
  } else if (gimple* load = WideLoadOf(from); load != nullptr && TREE_CODE(to) == MEM_REF) {
    for (int offset = 0; offset < 16; offset += 4) {
      const tree word = LoadPart(load, unsigned_type_node, offset);
      gsi_insert_before(at, gimple_build_assign(PartOf(to, unsigned_type_node, offset), word),
                        GSI_SAME_STMT);
    }
    unlink_stmt_vdef(statement);
    gsi_replace(at, gimple_build_nop(), false);
  }
}

bool HasNoEffect(const gimple* statement) {
  return gimple_clobber_p(statement) || is_gimple_debug(statement) || gimple_nop_p(statement) ||
         gimple_code(statement) == GIMPLE_LABEL || gimple_code(statement) == GIMPLE_PREDICT;
}

bool NoteUse(gimple*, tree object, tree, void* used) {
  static_cast<std::set<tree>*>(used)->insert(get_base_address(object));
  return false;
}

// Returns the objects that the function loads from, or whose address it takes.
std::set<tree> UsedObjects(function* of) {
  std::set<tree> used;
  basic_block block = nullptr;
  FOR_EACH_BB_FN(block, of) {
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
      walk_stmt_load_store_addr_ops(gsi_stmt(at), &used, NoteUse, nullptr, NoteUse);
  }
  return used;
}

// Splitting a struct into scalars can leave an unused copy of it behind.
bool IsDeadStore(const gimple* statement, const std::set<tree>& used) {
  if (!is_gimple_assign(statement) || !gimple_store_p(statement) ||
      gimple_has_volatile_ops(statement))
    return false;
  const tree object = get_base_address(gimple_assign_lhs(statement));
  return auto_var_p(object) && used.count(object) == 0;
}

bool LowerBlock(basic_block block, const std::set<tree>& used) {
  if ((block->flags & BB_IRREDUCIBLE_LOOP) != 0) return false;
  for (gphi_iterator at = gsi_start_phis(block); !gsi_end_p(at); gsi_next(&at))
    if (UsesPerThreadObject(at.phi())) return false;
  for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at);) {
    if (HasNoEffect(gsi_stmt(at)) || IsDeadStore(gsi_stmt(at), used)) {
      unlink_stmt_vdef(gsi_stmt(at));
      gsi_remove(&at, true);
      continue;
    }
    if (!LowerStatement(&at)) return false;
    update_stmt(gsi_stmt(at));
    gsi_next(&at);
  }
  return true;
}

}  // namespace

bool IsThreadIndex(tree variable) { return IsShimVariable(variable, "_ZL9threadIdx"); }

bool LoadsLaunchValue(const gimple* statement) {
  if (const tree pointer = LoadedPointer(statement))
    return IsArgumentTable(pointer) || IsArgumentTable(LoadedPointer(SSA_NAME_DEF_STMT(pointer)));
  HOST_WIDE_INT offset = 0;
  const tree object = LoadedObject(statement, &offset);
  if (object == NULL_TREE || !IsIndexVariable(object)) return false;
  // Through a stored pointer, a thread could read threadIdx.x without naming it.
  const tree type = TREE_TYPE(gimple_assign_lhs(statement));
  return !TREE_ADDRESSABLE(object) && INTEGRAL_TYPE_P(type) && TYPE_PRECISION(type) == 32 &&
         offset % 32 == 0;
}

bool LoadsThreadX(const gimple* statement) {
  HOST_WIDE_INT offset = 0;
  const tree object = LoadedObject(statement, &offset);
  return object != NULL_TREE && IsThreadIndex(object) && offset == 0;
}

bool IsVectorizableCall(const gimple* call) {
  if (gimple_call_internal_p(call, IFN_UBSAN_BOUNDS)) return true;
  if (!gimple_call_internal_p(call) && gimple_call_fndecl(call) == NULL_TREE) return false;
  if ((gimple_call_flags(call) & ECF_CONST) != 0) return true;
  // A function of the candidate's could read threadIdx before it ends the process.
  return gimple_call_noreturn_p(call) && DECL_EXTERNAL(gimple_call_fndecl(call));
}

void PrepareSmallArrays(function* of) {
  basic_block block = nullptr;
  FOR_EACH_BB_FN(block, of) {
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
      SplitWideCopy(&at);
  }
  mark_virtual_operands_for_renaming(of);
  // g++ completely unrolls a loop that has fewer iterations than this field.
  for (class loop* cycle : loops_list(of, LI_ONLY_INNERMOST)) cycle->unroll = 5;
}

bool LowerForVectorization(function* of) {
  if (n_basic_blocks_for_fn(of) > kMaxBlocks) return false;
  mark_irreducible_loops();
  const std::set<tree> used = UsedObjects(of);
  basic_block block = nullptr;
  FOR_EACH_BB_FN(block, of) {
    if (!LowerBlock(block, used)) return false;
  }
  split_critical_edges();
  mark_virtual_operands_for_renaming(of);
  update_ssa(TODO_update_ssa_only_virtuals);
  rewrite_into_loop_closed_ssa(nullptr, TODO_update_ssa);
  return true;
}

}  // namespace warpsmith::host
