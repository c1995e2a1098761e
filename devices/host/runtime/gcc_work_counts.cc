// Masked lanes count, and so do the polynomials of the math functions. Triton kernels are
// interpreted, so a profile has their times but no counts.
#include "devices/host/runtime/gcc_work_counts.h"

#include <array>
#include <map>

#include "devices/host/runtime/protocol.h"

// g++'s headers need this order.
// clang-format off
#include <gcc-plugin.h>
#include <backend.h>
#include <tree.h>
#include <gimple.h>
#include <tree-pass.h>
#include <ssa.h>
#include <context.h>
#include <gimple-iterator.h>
#include <internal-fn.h>
#include <output.h>
#include <stringpool.h>
#include <tree-into-ssa.h>
// clang-format on

namespace warpsmith::host {
namespace {

using WorkCounts = std::array<uint64_t, kWorkCounters>;

// The keys are the UIDs of the warpsmith_entry types.
std::multimap<unsigned, std::string> kernel_indices;
std::map<unsigned, std::string> scalar_reasons;

uint64_t BytesOfValue(tree value) {
  const int64_t bytes = int_size_in_bytes(TREE_TYPE(value));
  return bytes > 0 ? bytes : 0;
}

void AddFlops(tree result, uint64_t per_lane, WorkCounts& counts) {
  if (result == NULL_TREE || !FLOAT_TYPE_P(TREE_TYPE(result))) return;
  const tree type = TREE_TYPE(result);
  if (VECTOR_TYPE_P(type))
    counts[kVectorFlops] += per_lane * TYPE_VECTOR_SUBPARTS(type).to_constant();
  else
    counts[kScalarFlops] += per_lane;
}

void CountAssignment(const gimple* statement, WorkCounts& counts) {
  const tree result = gimple_assign_lhs(statement);
  if (gimple_store_p(statement)) counts[kAccessedBytes] += BytesOfValue(result);
  if (gimple_assign_load_p(statement)) counts[kAccessedBytes] += BytesOfValue(result);
  const tree_code code = gimple_assign_rhs_code(statement);
  for (const tree_code arithmetic :
       {PLUS_EXPR, MINUS_EXPR, MULT_EXPR, RDIV_EXPR, MIN_EXPR, MAX_EXPR})
    if (code == arithmetic) AddFlops(result, 1, counts);
}

bool IsFusedMultiplyAdd(const gimple* call) {
  switch (gimple_call_combined_fn(call)) {
    case CFN_BUILT_IN_FMA:
    case CFN_BUILT_IN_FMAF:
    case CFN_FMA:
    case CFN_FMS:
    case CFN_FNMA:
    case CFN_FNMS: return true;
    default: return false;
  }
}

// A masked load or store is a call with a vector result or argument.
void CountCall(const gimple* call, WorkCounts& counts) {
  const tree result = gimple_call_lhs(call);
  if (gimple_vuse(call) == NULL_TREE || IsFusedMultiplyAdd(call))
    return AddFlops(result, IsFusedMultiplyAdd(call) ? 2 : 1, counts);
  uint64_t bytes = 0;
  for (unsigned i = 0; i <= gimple_call_num_args(call); ++i) {
    const tree value = i == 0 ? result : gimple_call_arg(call, i - 1);
    if (value != NULL_TREE && VECTOR_TYPE_P(TREE_TYPE(value)))
      bytes = MAX(bytes, BytesOfValue(value));
  }
  counts[kAccessedBytes] += bytes;
}

tree DeclareCounters() {
  const tree name = get_identifier("warpsmith_work");
  const tree counters = build_decl(UNKNOWN_LOCATION, VAR_DECL, name,
                                   build_array_type_nelts(uint64_type_node, kWorkCounters));
  TREE_PUBLIC(counters) = DECL_EXTERNAL(counters) = DECL_ARTIFICIAL(counters) = 1;
  SET_DECL_ASSEMBLER_NAME(counters, name);
  return counters;
}

void AddToCounter(tree counters, size_t index, uint64_t amount, gimple_stmt_iterator* at) {
  const auto element = [&] {
    return build4(ARRAY_REF, uint64_type_node, counters, size_int(index), NULL_TREE, NULL_TREE);
  };
  const tree before = make_ssa_name(uint64_type_node), after = make_ssa_name(uint64_type_node);
  for (gimple* statement :
       {gimple_build_assign(before, element()),
        gimple_build_assign(after, PLUS_EXPR, before, build_int_cstu(uint64_type_node, amount)),
        gimple_build_assign(element(), after)})
    gsi_insert_before(at, statement, GSI_SAME_STMT);
}

class CountingPass : public gimple_opt_pass {
 public:
  CountingPass()
      : gimple_opt_pass(
            {GIMPLE_PASS, "warpsmith_count", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0}, g) {}

  unsigned int execute(function* of) override {
    const tree counters = DeclareCounters();
    basic_block block = nullptr;
    FOR_EACH_BB_FN(block, of) {
      WorkCounts counts = {};
      for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
        const gimple* statement = gsi_stmt(at);
        if (is_gimple_call(statement)) CountCall(statement, counts);
        if (is_gimple_assign(statement) && !gimple_clobber_p(statement))
          CountAssignment(statement, counts);
      }
      gimple_stmt_iterator start = gsi_after_labels(block);
      for (size_t index = 0; index < counts.size(); ++index)
        if (counts[index] > 0) AddToCounter(counters, index, counts[index], &start);
    }
    mark_virtual_operands_for_renaming(of);
    return TODO_update_ssa_only_virtuals;
  }
};

void WriteScalarReasons(void*, void*) {
  if (asm_out_file == nullptr) return;
  for (const auto& [entry, index] : kernel_indices) {
    const auto reason = scalar_reasons.find(entry);
    if (reason == scalar_reasons.end()) continue;
    const std::string symbol = "warpsmith_why_scalar_" + index;
    fprintf(asm_out_file, ".section .rodata\n%s:\n", symbol.c_str());
    for (const unsigned char byte : reason->second) fprintf(asm_out_file, ".byte %u\n", byte);
    fprintf(asm_out_file, ".size %s, %zu\n", symbol.c_str(), reason->second.size());
  }
}

}  // namespace
}  // namespace warpsmith::host

void NoteKernelIndex(tree function, const char* index) {
  warpsmith::host::kernel_indices.emplace(TYPE_UID(DECL_CONTEXT(function)), index);
}

void NoteWhyScalar(tree function, const std::string& why) {
  warpsmith::host::scalar_reasons.emplace(TYPE_UID(DECL_CONTEXT(function)), why);
}

void RegisterWorkCounts(const char* plugin) {
  using namespace warpsmith::host;
  register_pass_info pass{new CountingPass(), "optimized", 1, PASS_POS_INSERT_AFTER};
  register_callback(plugin, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
  register_callback(plugin, PLUGIN_FINISH_UNIT, WriteScalarReasons, nullptr);
}
