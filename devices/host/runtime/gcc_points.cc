// Puts points of preemption into a candidate's scalar code once it is optimised, so that they do
// not change the code that is timed. A point whose gate is shut costs a comparison and a branch not
// taken. What was found is told to HostCompiler as the absolute symbol warpsmith_found (protocol.h:
// Trait).
//
// A point precedes each store to a location that was just loaded. The method misses these races:
// - The load and the store share no pointer or variable within one function.
// - The race begins after a store's first 2,048 executions in a launch.
// - A race between blocks does not involve the first block to reach one of the first three points.
// - The kernel has over 16 KiB of local arrays and no barrier, so its threads do not fit on fibers.
// - A block depends on earlier blocks, and the kernel has a fence, a volatile load or an atomic
//   whose result it uses. Such blocks keep their order.
// - A memory fence is missing. The CPU orders stores anyway.

#include "devices/host/runtime/gcc_points.h"

#include "devices/host/runtime/gcc_vectorizer.h"
#include "devices/host/runtime/protocol.h"

// g++'s headers need this order.
// clang-format off
#define INCLUDE_MAP
#define INCLUDE_VECTOR
#include <gcc-plugin.h>
#include <backend.h>
#include <rtl.h>
#include <tree.h>
#include <gimple.h>
#include <tree-pass.h>
#include <ssa.h>
#include <context.h>
#include <cfganal.h>
#include <cgraph.h>
#include <fold-const.h>
#include <gimple-iterator.h>
#include <gimplify.h>
#include <gimplify-me.h>
#include <internal-fn.h>
#include <output.h>
#include <tree-into-ssa.h>
#include <tree-ssa-address.h>
// clang-format on

namespace {

using namespace warpsmith::host;

constexpr uint64_t kSmallFrameBytes = 16 * 1024;  // of all functions' variables together
constexpr size_t kLookedBack = 16;                // keeps an enormous unroll linear

uint32_t updates = 0, waits = 0;
uint64_t frame_bytes = 0;
bool signals = false;

// Of one of the compiler's own functions; else "".
const char* BuiltInName(gimple* statement) {
  if (is_gimple_call(statement) && gimple_call_internal_p(statement))
    return internal_fn_name(gimple_call_internal_fn(statement));
  if (!gimple_call_builtin_p(statement, BUILT_IN_NORMAL)) return "";
  return IDENTIFIER_POINTER(DECL_NAME(gimple_call_fndecl(statement)));
}

bool Calls(gimple* statement, const char* part) {
  return strcasestr(BuiltInName(statement), part) != nullptr;
}

// A volatile load, a fence, or an atomic whose result is used.
bool MayWait(gimple* statement) {
  if (gimple_assign_load_p(statement)) return gimple_has_volatile_ops(statement);
  return Calls(statement, "atomic_") &&
         (gimple_call_lhs(statement) != NULL_TREE || Calls(statement, "fence"));
}

// Returns whether the statement is an atomic, a fence or a volatile store that another block sees.
bool MaySignal(gimple* statement) {
  if (Calls(statement, "atomic_")) return !Calls(statement, "atomic_load");
  if (gimple_clobber_p(statement) || !gimple_store_p(statement) ||
      !gimple_has_volatile_ops(statement))
    return false;
  const tree base = get_base_address(gimple_get_lhs(statement));
  return !DECL_P(base) || is_global_var(base);
}

// Of a call that is given a pointer. Other atomics than these overwrite nothing unseen.
bool MayStore(gimple* call) {
  if (Calls(call, "atomic_")) return Calls(call, "atomic_exchange") || Calls(call, "atomic_store");
  return gimple_vdef(call) != NULL_TREE;
}

// The variable or pointer that a reference or an address starts from; null for a thread's own.
tree RootOf(tree place) {
  for (size_t sums = 0;;) {
    if (TREE_CODE(place) == SSA_NAME) {
      gimple* made = SSA_NAME_DEF_STMT(place);
      const tree_code by = is_gimple_assign(made) ? gimple_assign_rhs_code(made) : ERROR_MARK;
      if ((by != POINTER_PLUS_EXPR && by != ADDR_EXPR) || ++sums > kLookedBack) return place;
      place = gimple_assign_rhs1(made);
    } else if (REFERENCE_CLASS_P(place) || TREE_CODE(place) == ADDR_EXPR) {
      place = TREE_OPERAND(place, 0);
    } else {
      const bool shared = VAR_P(place) && is_global_var(place) && DECL_NAME(place) != NULL_TREE &&
                          !id_equal(DECL_NAME(place), "threadIdx");
      return shared ? place : NULL_TREE;
    }
  }
}

tree AddressOf(tree place) {
  if (const tree root = RootOf(place); VAR_P(root))
    return build_int_cst(ptr_type_node,
                         DECL_THREAD_LOCAL_P(root) ? kASharedVariable : kADeviceVariable);
  const tree base = get_base_address(place);
  if (TREE_CODE(base) == TARGET_MEM_REF)
    return unshare_expr(tree_mem_ref_addr(ptr_type_node, base));
  return unshare_expr(TREE_CODE(base) == MEM_REF ? build_fold_addr_expr(base) : base);
}

tree Words(const char* text) {
  return build_tree_list(NULL_TREE, build_string(strlen(text) + 1, text));
}

// The call lies out of line, steps over the red zone and changes no register (point.S).
void InsertPoint(gimple_stmt_iterator* at, uint32_t gate, tree address) {
  char text[320];
  snprintf(text, sizeof(text),
           "cmpl $0, warpsmith_gates+%u; jg 1f; 2:\n"
           ".subsection 1; 1: leaq -128(%%%%rsp), %%%%rsp; pushq %%0\n"
           "pushq $%u; call warpsmith_point; leaq 144(%%%%rsp), %%%%rsp; jmp 2b; .previous",
           4 * gate, gate);
  address = force_gimple_operand_gsi(at, address, true, NULL_TREE, true, GSI_SAME_STMT);
  vec<tree, va_gc>*inputs = nullptr, *clobbers = nullptr;
  vec_safe_push(inputs, build_tree_list(Words("re"), address));
  for (const char* lost :
       {"memory", "st", "st(1)", "st(2)", "st(3)", "st(4)", "st(5)", "st(6)", "st(7)"})
    vec_safe_push(clobbers, Words(lost));
  gasm* point = gimple_build_asm_vec(text, inputs, nullptr, clobbers, nullptr);
  gimple_asm_set_volatile(point, true);
  gsi_insert_before(at, point, GSI_SAME_STMT);
}

void CountFrame(function* of) {
  unsigned int i;
  tree variable;
  FOR_EACH_LOCAL_DECL(of, i, variable)
  if (!is_global_var(variable) && tree_fits_uhwi_p(DECL_SIZE_UNIT(variable)))
    frame_bytes += tree_to_uhwi(DECL_SIZE_UNIT(variable));
}

const pass_data kPointsPass = {
    GIMPLE_PASS, "warpsmith_points", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0};

class PointsPass : public gimple_opt_pass {
 public:
  explicit PointsPass(gcc::context* context) : gimple_opt_pass(kPointsPass, context) {}

  // Verification never runs vector code.
  bool gate(function* of) override { return !IsVectorEntry(of->decl); }

  unsigned int execute(function* of) override {
    CountFrame(of);
    const uint32_t before = updates + waits;
    loads_.clear();
    calculate_dominance_info(CDI_DOMINATORS);
    std::vector<int> order(n_basic_blocks_for_fn(of));
    order.resize(pre_and_rev_post_order_compute(nullptr, order.data(), false));
    for (const int index : order)
      for (auto at = gsi_start_bb(BASIC_BLOCK_FOR_FN(of, index)); !gsi_end_p(at); gsi_next(&at))
        Visit(&at);
    if (updates + waits == before) return 0;
    mark_virtual_operands_for_renaming(of);
    return TODO_update_ssa_only_virtuals;
  }

 private:
  void Visit(gimple_stmt_iterator* at) {
    gimple* statement = gsi_stmt(*at);
    signals = signals || MaySignal(statement);
    if (MayWait(statement)) {
      ++waits;
      InsertPoint(at, kWaitGate, null_pointer_node);
    }
    if (gimple_clobber_p(statement)) return;
    std::vector<tree> loaded, stored;
    if (gimple_store_p(statement)) stored.push_back(gimple_get_lhs(statement));
    if (gimple_assign_load_p(statement)) loaded.push_back(gimple_assign_rhs1(statement));
    for (unsigned i = 0; is_gimple_call(statement) && i < gimple_call_num_args(statement); ++i) {
      const tree argument = gimple_call_arg(statement, i);
      if (!POINTER_TYPE_P(TREE_TYPE(argument))) continue;
      if (gimple_call_lhs(statement) != NULL_TREE) loaded.push_back(argument);
      if (MayStore(statement)) stored.push_back(argument);
    }
    for (const tree place : stored)
      if (WasLoaded(RootOf(place), gimple_bb(statement)))
        InsertPoint(at, 1 + updates++ % (kGates - 1), AddressOf(place));
    for (const tree place : loaded) loads_[RootOf(place)].push_back(gimple_bb(statement));
  }

  // On every way that leads here.
  bool WasLoaded(tree root, basic_block here) {
    if (root == NULL_TREE) return false;
    const std::vector<basic_block>& blocks = loads_[root];
    for (size_t i = 0; i < blocks.size() && i < kLookedBack; ++i)
      if (dominated_by_p(CDI_DOMINATORS, here, blocks[blocks.size() - 1 - i])) return true;
    return false;
  }

  std::map<tree, std::vector<basic_block>> loads_;  // by their root
};

void TellTraits(void*, void*) {
  if (asm_out_file == nullptr) return;
  fprintf(asm_out_file, ".set warpsmith_found, %u\n",
          (updates > 0 ? kUpdates : 0u) | (waits == 0 ? kNeverWaits : 0u) |
              (signals ? kSignals : 0u) | (frame_bytes <= kSmallFrameBytes ? kSmallFrames : 0u));
}

}  // namespace

void RegisterPreemptionPoints(const char* plugin) {
  register_pass_info pass{new PointsPass(g), "optimized", 1, PASS_POS_INSERT_AFTER};
  register_callback(plugin, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
  register_callback(plugin, PLUGIN_FINISH_UNIT, TellTraits, nullptr);
}
