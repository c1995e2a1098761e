#include "devices/host/runtime/gcc_racecheck.h"

#include "devices/host/runtime/gcc_accesses.h"
#include "devices/host/runtime/racecheck.h"

// g++'s headers need this order.
// clang-format off
#include <tree-pass.h>
#include <ssa.h>
#include <context.h>
#include <fold-const.h>
#include <gimple-iterator.h>
#include <gimplify.h>
#include <gimplify-me.h>
#include <tree-cfg.h>
#include <tree-into-ssa.h>
#include <varasm.h>
// clang-format on

namespace warpsmith::host {
namespace {

tree report_access = NULL_TREE;
const ggc_root_tab kRacecheckRoots[] = {
    {&report_access, 1, sizeof(tree), &gt_ggc_mx_tree_node, &gt_pch_nx_tree_node},
    LAST_GGC_ROOT_TAB};

void DeclareReportAccess(void*, void*) {
  const tree word = size_type_node;
  report_access =
      build_fn_decl("warpsmith_checked_access",
                    build_function_type_list(void_type_node, word, word, word, word, NULL_TREE));
  SET_DECL_ASSEMBLER_NAME(report_access, DECL_NAME(report_access));
}

// Returns the author's line that holds the statement or calls the inlined function around it, or 0.
unsigned AuthorsLine(gimple* statement) {
  location_t location = gimple_location(statement);
  for (tree scope = gimple_block(statement);
       !IsInCandidateSource(location) && scope != NULL_TREE && TREE_CODE(scope) == BLOCK;
       scope = BLOCK_SUPERCONTEXT(scope))
    if (inlined_function_outer_scope_p(scope)) location = BLOCK_SOURCE_LOCATION(scope);
  return IsInCandidateSource(location) ? LOCATION_LINE(location) : 0;
}

CheckedAccess KindOf(const Access& access) {
  if (access.kind == AccessKind::kAtomic) {
    const tree callee = gimple_call_fndecl(access.statement);
    const bool loads =
        callee != NULL_TREE && startswith(IDENTIFIER_POINTER(DECL_NAME(callee)), "__atomic_load");
    return loads ? CheckedAccess::kStrongRead : CheckedAccess::kStrongWrite;
  }
  if (access.kind == AccessKind::kRead)
    return access.is_volatile ? CheckedAccess::kStrongRead : CheckedAccess::kRead;
  return access.is_volatile ? CheckedAccess::kStrongWrite : CheckedAccess::kWrite;
}

bool MayTouchSharedMemory(const Access& access) {
  const PointerOrigin origin = OriginOf(access.pointer);
  return origin.unknown || origin.static_shared || origin.dynamic_shared != NULL_TREE;
}

// The call follows the statement, because the runtime looks at the value that a write has stored.
void ReportAfter(gimple* statement, CheckedAccess kind, tree address, tree bytes) {
  if (stmt_ends_bb_p(statement)) return;
  gimple_stmt_iterator at = gsi_for_stmt(statement);
  const auto value = [&](tree expression) {
    return force_gimple_operand_gsi(&at, unshare_expr(expression), true, NULL_TREE, true,
                                    GSI_SAME_STMT);
  };
  gcall* call = gimple_build_call(report_access, 4, value(address), value(bytes),
                                  Word(static_cast<uint64_t>(kind)), Word(AuthorsLine(statement)));
  gsi_insert_after(&at, call, GSI_SAME_STMT);
}

const pass_data kRacecheckPass = {
    GIMPLE_PASS, "warpsmith_racecheck", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0};

class RacecheckPass : public gimple_opt_pass {
 public:
  RacecheckPass() : gimple_opt_pass(kRacecheckPass, g) {}

  unsigned int execute(function* of) override {
    auto_vec<Access> accesses;
    auto_vec<gimple*> fences;
    basic_block block = nullptr;
    FOR_EACH_BB_FN(block, of) {
      for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
        AddAccesses(gsi_stmt(at), &accesses);
        if (gimple_call_builtin_p(gsi_stmt(at), BUILT_IN_ATOMIC_THREAD_FENCE))
          fences.safe_push(gsi_stmt(at));
      }
    }
    for (gimple* fence : fences) ReportAfter(fence, CheckedAccess::kFence, Word(0), Word(0));
    // A later call goes in front of an earlier one, so a statement's reads are reported first.
    for (const Access& access : accesses) {
      const CheckedAccess kind = KindOf(access);
      // A flag in global memory can order accesses to shared memory.
      if (!IsStrong(kind) && !MayTouchSharedMemory(access)) continue;
      const tree pointer = fold_convert(size_type_node, access.pointer);
      ReportAfter(access.statement, kind, Compute(PLUS_EXPR, pointer, access.offset), access.bytes);
    }
    mark_virtual_operands_for_renaming(of);
    return TODO_update_ssa_only_virtuals;
  }
};

}  // namespace
}  // namespace warpsmith::host

void RegisterRacecheck(const char* plugin) {
  using namespace warpsmith::host;
  register_callback(plugin, PLUGIN_REGISTER_GGC_ROOTS, nullptr,
                    const_cast<ggc_root_tab*>(kRacecheckRoots));
  register_callback(plugin, PLUGIN_ALL_IPA_PASSES_START, DeclareReportAccess, nullptr);
  // Functions are inlined at this point, and a load whose value only some threads use has moved
  // into their branch, as nvcc moves it.
  register_pass_info pass = {new RacecheckPass(), "sink", 1, PASS_POS_INSERT_AFTER};
  register_callback(plugin, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
}
