// g++'s own loop vectorizer cannot run threads in lanes, because 32-bit indices wrap and a
// grid-stride loop lies inside the loop over threads. AVX-512 gives 16 lanes and AVX2 gives 8, or
// half as many with per-thread 64-bit values. Unit strides, vector types and strides of up to 4
// become masked accesses. A gather, a libm call or a division of per-thread integers becomes a
// scalar loop over the active lanes. A fault in the vector loop names only the block.
//
// A kernel stays scalar in these cases:
// - It has a barrier, warp operation, atomic, volatile access, printf, switch or 128-bit integer,
//   or calls a __noinline__ function that accesses memory.
// - It has a local array of over 32 bytes, or one that loops of at most four iterations do not turn
//   into scalars.
// - One of its loops accesses per-thread memory, but none of it coalesced. g++ may vectorize that
//   loop within the thread if it has no calls and checks. g++ keeps the bounds check of a plain
//   local array, so fast kernels hold their elements in a `vec`.
// - It has no coalesced access, or over a seventh of its statements need the loop over lanes.
// - blockDim.x is below 4, an index is divided by a run-time value below 4, or the CPU lacks AVX2.
#include "devices/host/runtime/gcc_vectorizer.h"

#include "devices/host/runtime/gcc_work_counts.h"
// This header poisons names that the standard headers use.
#include "devices/host/runtime/gcc_simd_control.h"
#include "devices/host/runtime/gcc_simd_lowering.h"

// g++'s headers need this order.
// clang-format off
#include <attribs.h>
#include <cgraph.h>
#include <context.h>
#include <alloc-pool.h>
#include <symbol-summary.h>
#include <sreal.h>
#include <ipa-prop.h>
#include <ipa-fnsummary.h>
#include <ipa-inline.h>
#include <tree-cfgcleanup.h>
#include <tree-into-ssa.h>
#include "devices/host/runtime/gcc_pointer_origin.h"
// clang-format on

namespace warpsmith::host {
namespace {

// These limits save the compile time of kernels that would gain little.
constexpr uint64_t kMaxInlinedStatements = 4000;
constexpr int64_t kMaxLocalArrayBytes = 32;
// Running a statement lane by lane must be paid for by this many vector statements.
constexpr unsigned kPerLaneCost = 6;

const attribute_spec kVectorize = {
    "warpsmith_vectorize", 0, 0, true, false, false, false, nullptr, nullptr};

// ---- Before inlining

bool HasLargeArray(tree type) {
  if (TREE_CODE(type) == ARRAY_TYPE) return int_size_in_bytes(type) > kMaxLocalArrayBytes;
  if (!RECORD_OR_UNION_TYPE_P(type)) return false;
  for (tree field = TYPE_FIELDS(type); field != NULL_TREE; field = DECL_CHAIN(field))
    if (TREE_CODE(field) == FIELD_DECL && HasLargeArray(TREE_TYPE(field))) return true;
  return false;
}

std::string WhyCallIsScalar(tree callee) {
  const bool named = callee != NULL_TREE && DECL_NAME(callee) != NULL_TREE;
  const std::string name = named ? IDENTIFIER_POINTER(DECL_NAME(callee)) : "a function pointer";
  if (name == "warpsmith_barrier") return "it has a barrier, such as __syncthreads";
  if (name == "warpsmith_warp") return "it has a warp operation, such as a shuffle";
  if (name == "warpsmith_printf") return "it calls printf or assert";
  if (name.rfind("__atomic", 0) == 0) return "it has an atomic operation or a fence";
  return "it calls " + name + ", which has no vector form and is not inlined";
}

// Estimates a function's size with all calls inlined. Unsupported code counts as too large.
class InlinedSize {
 public:
  uint64_t Of(tree declaration) {
    // A recursive call finds the entry of its unfinished caller.
    const auto [known, added] = sizes_.try_emplace(declaration, kTooLarge);
    function* body = DECL_STRUCT_FUNCTION(declaration);
    if (!added || body == nullptr || body->cfg == nullptr) return known->second;
    unsigned int i = 0;
    tree variable = NULL_TREE;
    FOR_EACH_LOCAL_DECL(body, i, variable) {
      if (!is_global_var(variable) && HasLargeArray(TREE_TYPE(variable)))
        return Unsupported("it has a local array or vec of over 32 bytes");
    }
    uint64_t size = 0;
    basic_block block = nullptr;
    FOR_EACH_BB_FN(block, body) {
      for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
        if ((size += OfStatement(gsi_stmt(at))) >= kTooLarge) return kTooLarge;
    }
    return known->second = size;
  }

  // Returns why the function cannot be vectorized, or "".
  std::string Obstacle(tree declaration) {
    if (Of(declaration) > kMaxInlinedStatements)
      return unsupported_.empty() ? "it is recursive, or too large after inlining" : unsupported_;
    return reads_thread_index_ ? "" : "it does not use threadIdx";
  }

 private:
  static constexpr uint64_t kTooLarge = kMaxInlinedStatements + 1;

  uint64_t Unsupported(const std::string& why) {
    if (unsupported_.empty()) unsupported_ = why;
    return kTooLarge;
  }

  uint64_t OfStatement(const gimple* statement) {
    if (gimple_clobber_p(statement)) return 0;
    if (gimple_code(statement) == GIMPLE_ASM || gimple_has_volatile_ops(statement))
      return Unsupported("it has a volatile access");
    if (gimple_assign_load_p(statement))
      reads_thread_index_ |= IsThreadIndex(get_base_address(gimple_assign_rhs1(statement)));
    if (!is_gimple_call(statement)) return 1;
    const tree callee = gimple_call_fndecl(statement);
    // The compiler may still turn these calls into plain assignments.
    for (const built_in_function copy : {BUILT_IN_MEMCPY, BUILT_IN_MEMSET})
      if (gimple_call_builtin_p(statement, copy)) return 1;
    if (callee != NULL_TREE && DECL_STRUCT_FUNCTION(callee) != nullptr && !DECL_UNINLINABLE(callee))
      return Of(callee);
    return IsVectorizableCall(statement) ? 1 : Unsupported(WhyCallIsScalar(callee));
  }

  std::map<tree, uint64_t> sizes_;
  bool reads_thread_index_ = false;
  std::string unsupported_;
};

// ---- After inlining

// Counts the statements of one loop without its inner loops, or those outside all loops.
struct LoopProfile {
  unsigned vector = 0;
  unsigned per_lane = 0;
  unsigned coalesced_accesses = 0;
  unsigned scattered_accesses = 0;
  unsigned strided_accesses = 0;
  unsigned stores = 0;

  // g++ may vectorize a loop in which each thread walks through its own memory.
  bool SuitsScalarCode() const {
    return strided_accesses > 0 || (coalesced_accesses == 0 && scattered_accesses + stores > 0);
  }
};

// Returns why the vector loop would be slower than the scalar one, or null.
const char* WhyUnprofitable(const ThreadAnalysis& analysis) {
  constexpr const char* kUncoalesced =
      "adjacent threads do not access adjacent elements: make threadIdx.x the contiguous index";
  constexpr const char* kPerLane =
      "too many of its statements are gathers, libm calls or divisions of per-thread integers: "
      "derive row indices from blockIdx";
  std::map<const class loop*, LoopProfile> profiles;
  for (basic_block block : analysis.blocks()) {
    if (EDGE_COUNT(block->succs) == 0) continue;
    LoopProfile& profile = profiles[block->loop_father];
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
      const gimple* statement = gsi_stmt(at);
      if (!is_gimple_assign(statement) && !is_gimple_call(statement)) continue;
      const Method method = analysis.MethodOf(statement);
      ++(method == Method::kPerLane ? profile.per_lane : profile.vector);
      const tree access = AccessOf(statement);
      if (access == NULL_TREE) continue;
      profile.stores += gimple_store_p(statement);
      profile.coalesced_accesses += method == Method::kContiguous || method == Method::kGrouped;
      if (method != Method::kPerLane) continue;
      ++profile.scattered_accesses;
      profile.strided_accesses += analysis.ShapeOf(TREE_OPERAND(access, 0)).stride != 0;
    }
  }
  LoopProfile total;
  for (const auto& [cycle, profile] : profiles) {
    if (loop_outer(cycle) != nullptr && profile.SuitsScalarCode())
      return "it has a loop in which adjacent threads do not access adjacent elements";
    if (loop_outer(cycle) != nullptr && profile.vector < kPerLaneCost * profile.per_lane)
      return kPerLane;
    total.vector += profile.vector;
    total.per_lane += profile.per_lane;
    total.coalesced_accesses += profile.coalesced_accesses;
  }
  if (total.coalesced_accesses == 0) return kUncoalesced;
  return total.vector >= kPerLaneCost * total.per_lane ? nullptr : kPerLane;
}

// Returns the operands and results that the new code holds in vectors.
std::vector<tree> VectorValues(const ThreadAnalysis& analysis, basic_block block) {
  std::vector<tree> values;
  const auto add_if_varying = [&](tree value) {
    if (analysis.ShapeOf(value).varying) values.push_back(value);
  };
  for (gphi* phi : PhisOf(block)) add_if_varying(gimple_phi_result(phi));
  for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
    const gimple* statement = gsi_stmt(at);
    if (!is_gimple_assign(statement) && !is_gimple_call(statement)) continue;
    add_if_varying(gimple_get_lhs(statement));
    const Method method = analysis.MethodOf(statement);
    if (method == Method::kContiguous || method == Method::kGrouped || method == Method::kStrided)
      values.push_back(AccessOf(statement));
    const bool compares = is_gimple_assign(statement) &&
                          TREE_CODE_CLASS(gimple_assign_rhs_code(statement)) == tcc_comparison;
    if (method == Method::kVector && !compares)
      for (const tree operand : OperandsOf(statement)) values.push_back(operand);
  }
  return values;
}

// Returns how many threads fit so that each value is one vector, or 0 if a value has no vector.
unsigned ChooseLanes(const ThreadAnalysis& analysis) {
  int64_t widest = 4;
  for (basic_block block : analysis.blocks()) {
    for (const tree value : VectorValues(analysis, block)) {
      const tree element = LaneType(TREE_TYPE(value));
      if (element == NULL_TREE) return 0;
      widest = MAX(widest, int_size_in_bytes(element));
    }
  }
  return VectorBytes() / widest;
}

// ---- Passes

// Inlines all calls into each vector entry, or drops an unsuitable kernel before g++ spends time on
// a copy of it. The attribute `flatten` alone misses callees that g++ has not yet optimized, and
// those that it has cloned.
class InlinePass : public simple_ipa_opt_pass {
 public:
  InlinePass()
      : simple_ipa_opt_pass(
            {SIMPLE_IPA_PASS, "warpsmith_inline", OPTGROUP_NONE, TV_NONE, 0, 0, 0, 0, 0}, g) {}

  unsigned int execute(function*) override {
    cgraph_node* node = nullptr;
    FOR_EACH_FUNCTION_WITH_GIMPLE_BODY(node) {
      if (!IsVectorEntry(node->decl)) continue;
      push_cfun(DECL_STRUCT_FUNCTION(node->decl));
      if (const std::string obstacle = InlinedSize().Obstacle(node->decl); obstacle.empty()) {
        InlineAllCalls(node->decl);
      } else {
        NoteWhyScalar(node->decl, obstacle);
        ClearFunction(cfun);
      }
      cleanup_tree_cfg(TODO_update_ssa);
      if (need_ssa_update_p(cfun)) update_ssa(TODO_update_ssa);
      free_dominance_info(CDI_DOMINATORS);
      cgraph_edge::rebuild_edges();
      compute_fn_summary(node, true);
      pop_cfun();
    }
    return 0;
  }

 private:
  static void InlineAllCalls(tree entry) {
    const tree attributes = DECL_ATTRIBUTES(entry);
    DECL_ATTRIBUTES(entry) = tree_cons(get_identifier("flatten"), NULL_TREE, attributes);
    early_inliner(cfun);
    DECL_ATTRIBUTES(entry) = attributes;
    cleanup_tree_cfg(TODO_update_ssa);
    if (need_ssa_update_p(cfun)) update_ssa(TODO_update_ssa);
    PrepareSmallArrays(cfun);
    // The memory checks recognize a kernel's argument by the location of its load.
    basic_block block = nullptr;
    FOR_EACH_BB_FN(block, cfun) {
      for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
        if (LoadsLaunchValue(gsi_stmt(at)))
          gimple_set_location(gsi_stmt(at), DECL_SOURCE_LOCATION(entry));
    }
  }
};

class VectorizePass : public gimple_opt_pass {
 public:
  VectorizePass()
      : gimple_opt_pass(
            {GIMPLE_PASS, "warpsmith_simd", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0}, g) {}

  bool gate(function* of) override { return IsVectorEntry(of->decl); }

  unsigned int execute(function* of) override {
    loop_optimizer_init(LOOPS_NORMAL);
    const bool lowered = LowerForVectorization(of);
    loop_optimizer_finalize();
    const char* obstacle =
        lowered ? Vectorize(of)
                : "it has a switch, too many branches, or a local array that stays in memory "
                  "because its loop has over 4 iterations: use scalar variables";
    if (obstacle != nullptr) {
      NoteWhyScalar(of->decl, obstacle);
      ClearFunction(of);
    }
    return TODO_cleanup_cfg | TODO_remove_unused_locals;
  }

 private:
  // Returns why the function stays scalar, or null.
  static const char* Vectorize(function* of) {
    const ThreadAnalysis analysis(of);
    if (const char* why = WhyUnprofitable(analysis)) return why;
    const unsigned lanes = ChooseLanes(analysis);
    if (lanes == 0) return "it has per-thread values of a type without a vector form";
    EmitVectorLoop(of, analysis, lanes);
    return nullptr;
  }
};

// These passes would duplicate the blocks of the scalar code, repeat its warnings, or spend time
// on vector code that they cannot improve.
void SkipUselessPass(void* runs, void*) {
  static const std::set<std::string> kSkipped = {
      "einline", "threadfull",    "vrp",     "cselim",        "cdce",   "isolate-paths", "reassoc",
      "pre",     "loop",          "no_loop", "slsr",          "strlen", "wrestrict",     "waccess",
      "uninit",  "post_ipa_warn", "bswap",   "store-merging", "gcse2",  "cprop",         "rtl pre"};
  if (current_function_decl != NULL_TREE && IsVectorEntry(current_function_decl) &&
      kSkipped.count(current_pass->name) != 0)
    *static_cast<bool*>(runs) = false;
}

}  // namespace
}  // namespace warpsmith::host

bool IsVectorEntry(tree function) {
  // The location keeps a candidate from putting the attribute on its own functions.
  return lookup_attribute("warpsmith_vectorize", DECL_ATTRIBUTES(function)) != NULL_TREE &&
         warpsmith::host::IsInEntryCode(DECL_SOURCE_LOCATION(function));
}

void RegisterVectorizer(const char* plugin) {
  using namespace warpsmith::host;
  register_callback(
      plugin, PLUGIN_ATTRIBUTES, [](void*, void*) { register_attribute(&kVectorize); }, nullptr);
  register_callback(plugin, PLUGIN_OVERRIDE_GATE, SkipUselessPass, nullptr);
  register_pass_info passes[] = {
      {new InlinePass(), "opt_local_passes", 1, PASS_POS_INSERT_AFTER},
      // Short loops are unrolled here, structs are split, and the memory checks are in place.
      {new VectorizePass(), "sra", 1, PASS_POS_INSERT_AFTER}};
  for (register_pass_info& pass : passes)
    register_callback(plugin, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
}
