// An access needs its type's alignment, up to 16 bytes. Every array and struct variable starts at
// the alignment of the widest access that fits it, because kernels rely on that on a GPU. The shim
// checks atomics, load_vec, store_vec and copy_async itself.
//
// The checks have these limits:
// - g++ does not vectorize a loop that contains a check.
// - A pointer that changes its type through a union or memcpy may go unchecked.
// - A pointer to dynamic shared memory that passes through memory, an integer or a call that is not
//   inlined is checked only in the 100 KiB after the start of that memory.
#include "devices/host/runtime/gcc_memory_checks.h"

#include "devices/host/runtime/gcc_accesses.h"

// g++'s headers need this order.
// clang-format off
#include <tree-pass.h>
#include <ssa.h>
#include <context.h>
#include <cfghooks.h>
#include <cfgloop.h>
#include <cgraph.h>
#include <fold-const.h>
#include <gimple-iterator.h>
#include <gimplify.h>
#include <gimplify-me.h>
#include <tree-into-ssa.h>
#include <varasm.h>
// clang-format on

namespace warpsmith::host {
namespace {

// The alignments, one bit each, that a pointer cast in the source can violate.
unsigned alignments_at_risk = 0;
bool has_dynamic_shared = false;

// Declarations of the runtime's symbols. g++'s garbage collector must know of them.
enum Symbol { kMisaligned, kOutOfRange, kSharedStart, kSharedBytes, kSymbolCount };
tree symbols[kSymbolCount];
const ggc_root_tab kGarbageCollectorRoots[] = {
    {&symbols[0], kSymbolCount, sizeof(tree), &gt_ggc_mx_tree_node, &gt_pch_nx_tree_node},
    LAST_GGC_ROOT_TAB};

// ---- The whole source

unsigned AlignmentOfPointee(tree type) {
  if (!POINTER_TYPE_P(type)) return 1;
  return MIN(TYPE_ALIGN_UNIT(strip_array_types(TREE_TYPE(type))), kWidestAccess);
}

// A cast from float* to float4* can violate the alignments 8 and 16, but not 4.
tree NoteCast(tree* node, int*, void*) {
  const tree cast = *node;
  if (!CONVERT_EXPR_P(cast) && TREE_CODE(cast) != VIEW_CONVERT_EXPR) return NULL_TREE;
  const tree from = TREE_TYPE(TREE_OPERAND(cast, 0));
  if (from == NULL_TREE || TREE_TYPE(cast) == NULL_TREE || TREE_CODE(from) == NULLPTR_TYPE)
    return NULL_TREE;
  const unsigned given = MAX(AlignmentOfPointee(from), 1U);
  for (unsigned wanted = AlignmentOfPointee(TREE_TYPE(cast)); wanted > given; wanted /= 2)
    alignments_at_risk |= wanted;
  return NULL_TREE;
}

void NoteCasts(void* parsed, void*) {
  const auto function = static_cast<tree>(parsed);
  if (IsInCandidateSource(function))
    walk_tree_without_duplicates(&DECL_SAVED_TREE(function), NoteCast, nullptr);
}

// Kernels read `half h[4]` as one uint2. That works on a GPU, where the array is in registers or
// at the start of its memory, so every variable is aligned for the widest access that fits it.
void AlignForVectorAccess(tree variable) {
  if (!VAR_P(variable) || DECL_EXTERNAL(variable) || !AGGREGATE_TYPE_P(TREE_TYPE(variable)) ||
      !tree_fits_uhwi_p(DECL_SIZE_UNIT(variable)))
    return;
  unsigned alignment = kWidestAccess;
  while (alignment > tree_to_uhwi(DECL_SIZE_UNIT(variable))) alignment /= 2;
  if (alignment <= DECL_ALIGN_UNIT(variable)) return;
  SET_DECL_ALIGN(variable, alignment * BITS_PER_UNIT);
  DECL_USER_ALIGN(variable) = 1;
}

tree DeclareReport(const char* name) {
  const tree word = size_type_node;
  const tree function =
      build_fn_decl(name, build_function_type_list(void_type_node, word, word, word, NULL_TREE));
  SET_DECL_ASSEMBLER_NAME(function, DECL_NAME(function));
  TREE_THIS_VOLATILE(function) = 1;  // It does not return.
  return function;
}

tree DeclareVariable(const char* name, tree type) {
  const tree variable = build_decl(BUILTINS_LOCATION, VAR_DECL, get_identifier(name), type);
  SET_DECL_ASSEMBLER_NAME(variable, DECL_NAME(variable));
  DECL_EXTERNAL(variable) = TREE_PUBLIC(variable) = TREE_ADDRESSABLE(variable) = 1;
  return variable;
}

void PrepareSource(void*, void*) {
  varpool_node* node = nullptr;
  FOR_EACH_VARIABLE(node) {
    has_dynamic_shared |= IsDynamicShared(node->decl);
    AlignForVectorAccess(node->decl);
  }
  symbols[kMisaligned] = DeclareReport("warpsmith_misaligned");
  symbols[kOutOfRange] = DeclareReport("warpsmith_shared_out_of_range");
  symbols[kSharedBytes] = DeclareVariable("warpsmith_dynamic_shared_bytes", size_type_node);
}

// The linker places every undefined thread-local variable at the start of dynamic shared memory.
tree DynamicSharedStart() {
  if (symbols[kSharedStart] == NULL_TREE) {
    symbols[kSharedStart] =
        DeclareVariable("warpsmith_dynamic_shared", build_array_type(char_type_node, NULL_TREE));
    // A shared library (in_process.cc) is too large for the loader's static thread-local storage.
    set_decl_tls_model(symbols[kSharedStart],
                       flag_pic ? TLS_MODEL_GLOBAL_DYNAMIC : TLS_MODEL_LOCAL_EXEC);
  }
  return symbols[kSharedStart];
}

// ---- The checks

// Inserts `if (failed) report(place, bytes, kind);` before the access. The arguments are integers,
// because race detection takes a pointer argument for a store.
void InsertCheck(const Access& access, tree failed, Symbol report, tree place, tree bytes) {
  gimple_stmt_iterator at = gsi_for_stmt(access.statement);
  const auto value = [&](tree expression) {
    return force_gimple_operand_gsi(&at, unshare_expr(expression), true, NULL_TREE, true,
                                    GSI_SAME_STMT);
  };
  gcall* call = gimple_build_call(symbols[report], 3, value(place), value(bytes),
                                  Word(static_cast<uint64_t>(access.kind)));
  gimple_call_set_ctrl_altering(call, true);
  gimple_set_location(call, gimple_location(access.statement));
  gcond* branch =
      gimple_build_cond(NE_EXPR, value(failed), boolean_false_node, NULL_TREE, NULL_TREE);
  gsi_insert_before(&at, branch, GSI_SAME_STMT);

  edge passes = split_block(gimple_bb(branch), branch);
  basic_block fault = create_empty_bb(passes->src);
  add_bb_to_loop(fault, current_loops->tree_root);
  fault->count = profile_count::zero();
  make_edge(passes->src, fault, EDGE_TRUE_VALUE)->probability = profile_probability::never();
  passes->flags = EDGE_FALSE_VALUE;
  passes->probability = profile_probability::always();
  at = gsi_start_bb(fault);
  gsi_insert_after(&at, call, GSI_NEW_STMT);
}

// Returns the largest alignment among the scalars of a type.
unsigned ScalarAlignment(tree type) {
  type = strip_array_types(type);
  if (!RECORD_OR_UNION_TYPE_P(type))
    return MIN(TYPE_ALIGN_UNIT(type), TYPE_ALIGN_UNIT(TYPE_MAIN_VARIANT(type)));
  if (!TYPE_USER_ALIGN(type)) return TYPE_ALIGN_UNIT(type);
  unsigned largest = 1;
  for (tree field = TYPE_FIELDS(type); field != NULL_TREE; field = DECL_CHAIN(field))
    if (TREE_CODE(field) == FIELD_DECL) largest = MAX(largest, ScalarAlignment(TREE_TYPE(field)));
  return MIN(largest, TYPE_ALIGN_UNIT(type));
}

enum class Stage { kBeforeOptimization, kAfterInlining };

// Vector types are checked before g++ splits their accesses into scalars. All else is checked
// after inlining, when most pointers can be traced to their origin.
class MemoryCheckPass : public gimple_opt_pass {
 public:
  MemoryCheckPass(const pass_data& data, Stage stage) : gimple_opt_pass(data, g), stage_(stage) {}

  unsigned int execute(function* of) override {
    unsigned int i = 0;
    tree variable = NULL_TREE;
    FOR_EACH_LOCAL_DECL(of, i, variable) {
      if (TREE_ADDRESSABLE(variable) && !is_global_var(variable)) AlignForVectorAccess(variable);
    }
    auto_vec<Access> accesses;
    basic_block block = nullptr;
    FOR_EACH_BB_FN(block, of) {
      // Splitting a block from its end takes linear time.
      for (gimple_stmt_iterator at = gsi_last_bb(block); !gsi_end_p(at); gsi_prev(&at))
        AddAccesses(gsi_stmt(at), &accesses);
    }
    const int blocks = n_basic_blocks_for_fn(of);
    free_dominance_info(CDI_DOMINATORS);
    shared_bytes_ = NULL_TREE;
    for (const Access& access : accesses) {
      if (access.dereference != NULL_TREE) CheckAlignment(access);
      if (has_dynamic_shared && stage_ == Stage::kAfterInlining) CheckSharedRange(access);
    }
    if (n_basic_blocks_for_fn(of) == blocks) return 0;
    if (shared_bytes_ != NULL_TREE)
      gsi_insert_on_edge_immediate(single_succ_edge(ENTRY_BLOCK_PTR_FOR_FN(of)),
                                   SSA_NAME_DEF_STMT(shared_bytes_));
    loops_state_set(LOOPS_NEED_FIXUP);
    mark_virtual_operands_for_renaming(of);
    return TODO_update_ssa_only_virtuals | TODO_cleanup_cfg;
  }

 private:
  void CheckAlignment(const Access& access) const {
    tree& type = TREE_TYPE(access.dereference);
    // A GPU accesses an alignas(32) type in parts of 16 bytes, so g++ must not assume more.
    if (TYPE_ALIGN_UNIT(type) > kWidestAccess)
      type = build_aligned_type(type, kWidestAccess * BITS_PER_UNIT);
    if (alignments_at_risk == 0) return;
    const unsigned of_scalars = ScalarAlignment(type);
    const bool early = stage_ == Stage::kBeforeOptimization;
    if (early && TYPE_ALIGN_UNIT(type) == of_scalars) return;
    const unsigned alignment = early ? TYPE_ALIGN_UNIT(type) : of_scalars;
    if ((alignments_at_risk & alignment) == 0) return;

    const PointerOrigin origin = OriginOf(access.pointer);
    const tree offset = fold_convert(size_type_node, TREE_OPERAND(access.dereference, 1));
    if (origin.alignment >= alignment && TREE_INT_CST_LOW(offset) % alignment == 0) return;
    // A GPU keeps local arrays in registers, which have no alignment.
    if (origin.local && !origin.other && !origin.unknown && origin.dynamic_shared == NULL_TREE)
      return;
    const tree address = Compute(PLUS_EXPR, fold_convert(size_type_node, access.pointer), offset);
    const tree remainder = Compute(BIT_AND_EXPR, address, Word(alignment - 1));
    InsertCheck(access, Compute(NE_EXPR, remainder, Word(0)), kMisaligned, address,
                Word(alignment));
  }

  void CheckSharedRange(const Access& access) {
    const PointerOrigin origin = OriginOf(access.pointer);
    if (origin.dynamic_shared == NULL_TREE && !origin.unknown) return;
    if (shared_bytes_ == NULL_TREE) {
      shared_bytes_ = make_ssa_name(size_type_node);
      gimple_build_assign(shared_bytes_, symbols[kSharedBytes]);
    }
    const tree start = build_fold_addr_expr(
        origin.dynamic_shared != NULL_TREE ? origin.dynamic_shared : DynamicSharedStart());
    const tree offset = Compute(PLUS_EXPR,
                                Compute(MINUS_EXPR, fold_convert(size_type_node, access.pointer),
                                        fold_convert(size_type_node, start)),
                                access.offset);
    // The first offset at which the access does not fit.
    const tree last_byte = Compute(MINUS_EXPR, access.bytes, Word(1));
    const tree limit = Compute(MINUS_EXPR, Compute(MAX_EXPR, shared_bytes_, last_byte), last_byte);
    // A pointer that may refer to other memory fails only in the unused part of the reservation.
    const tree outside = origin.local || origin.other || origin.unknown
                             ? Compute(LT_EXPR, Compute(MINUS_EXPR, offset, limit),
                                       Compute(MINUS_EXPR, Word(kReservedSharedBytes), limit))
                             : Compute(GE_EXPR, offset, limit);
    InsertCheck(access, Compute(TRUTH_AND_EXPR, outside, Compute(NE_EXPR, access.bytes, Word(0))),
                kOutOfRange, offset, access.bytes);
  }

  Stage stage_;
  // The launch's size of dynamic shared memory, loaded once at the function's entry.
  tree shared_bytes_ = NULL_TREE;
};

const pass_data kVectorPass = {
    GIMPLE_PASS, "warpsmith_vectors", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0};
const pass_data kScalarPass = {
    GIMPLE_PASS, "warpsmith_scalars", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0};

}  // namespace
}  // namespace warpsmith::host

void RegisterMemoryChecks(const char* plugin) {
  using namespace warpsmith::host;
  register_callback(plugin, PLUGIN_REGISTER_GGC_ROOTS, nullptr,
                    const_cast<ggc_root_tab*>(kGarbageCollectorRoots));
  register_callback(plugin, PLUGIN_PRE_GENERICIZE, NoteCasts, nullptr);
  register_callback(plugin, PLUGIN_ALL_IPA_PASSES_START, PrepareSource, nullptr);
  register_pass_info passes[] = {
      {new MemoryCheckPass(kVectorPass, Stage::kBeforeOptimization), "ssa", 1,
       PASS_POS_INSERT_AFTER},
      // Constant propagation has just run here, and no loop is unrolled or vectorized yet.
      {new MemoryCheckPass(kScalarPass, Stage::kAfterInlining), "cunrolli", 1,
       PASS_POS_INSERT_BEFORE}};
  for (register_pass_info& pass : passes)
    register_callback(plugin, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
}
