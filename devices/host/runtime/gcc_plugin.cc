// A plugin of g++ that compiles candidates for the host device, for the two things of CUDA that no
// header can bring about:
// - a number that does not fit the whole number it is cast to becomes the nearest that does, as on
//   a GPU. An x86 CPU gives the least integer, and no source can change what a plain (int)x means.
// - __launch_bounds__(n), whose n may hang on template parameters, is told to HostCompiler: beside
//   each function warpsmith_bound_<i> (shim/entry.h) the object gets an absolute symbol
//   warpsmith_threads_<i> of value n.
// gcc_points.cc adds race detection, gcc_memory_checks.cc checks memory accesses, and
// gcc_vectorizer.cc vectorizes kernels across their threads. With the argument `racecheck`,
// gcc_racecheck.cc replaces the first and the last of these.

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
#include <gimple-fold.h>
#include <fold-const.h>
#include <real.h>
#include <cp/cp-tree.h>
#include <attribs.h>
#include <cgraph.h>
#include <plugin-version.h>
// clang-format on

#include "devices/host/runtime/gcc_atomics.h"
#include "devices/host/runtime/gcc_memory_checks.h"
#include "devices/host/runtime/gcc_pointer_origin.h"
#include "devices/host/runtime/gcc_points.h"
#include "devices/host/runtime/gcc_racecheck.h"
#include "devices/host/runtime/gcc_vectorizer.h"
#include "devices/host/runtime/gcc_work_counts.h"

int plugin_is_GPL_compatible;

namespace {

tree PowerOfTwo(tree type, int exponent) {
  REAL_VALUE_TYPE value;
  real_2expN(&value, exponent, TYPE_MODE(type));
  return build_real(type, value);
}

// `whole` = (its type) `number`, with PTX's results: cvt.rzi to a word of 32 or 64 bits, which is
// then cut to the type. A NaN is 0, or where 64 bits are read or written, the highest bit alone.
tree Saturated(gimple_seq* out, tree whole_type, tree number) {
  const tree from = TREE_TYPE(number);
  const bool is_unsigned = TYPE_UNSIGNED(whole_type);
  const int bits = TYPE_PRECISION(whole_type) > 32 ? 64 : 32;
  const tree word = build_nonstandard_integer_type(bits, is_unsigned);
  const tree plain = gimple_build(out, FIX_TRUNC_EXPR, word, number);
  const auto choose = [&](tree_code compare, tree limit, tree otherwise, tree result) {
    const tree condition = gimple_build(out, compare, boolean_type_node, number, limit);
    return gimple_build(out, COND_EXPR, word, condition, otherwise, result);
  };
  tree result =
      choose(GE_EXPR, PowerOfTwo(from, is_unsigned ? bits : bits - 1), TYPE_MAX_VALUE(word), plain);
  if (is_unsigned) {
    result = choose(LE_EXPR, build_real(from, dconst0), build_zero_cst(word), result);
  } else {
    const tree least = fold_build1(NEGATE_EXPR, from, PowerOfTwo(from, bits - 1));
    result = choose(LE_EXPR, least, TYPE_MIN_VALUE(word), result);
  }
  const bool wide = bits == 64 || TYPE_PRECISION(from) > 32;
  const tree highest = wide_int_to_tree(word, wi::set_bit_in_zero(bits - 1, bits));
  result = choose(UNORDERED_EXPR, number, wide ? highest : build_zero_cst(word), result);
  return gimple_convert(out, whole_type, result);
}

// Its arguments stay with the function that it stands at; they are read once they are known.
tree KeepLaunchBounds(tree*, tree, tree, int, bool*) { return NULL_TREE; }
const attribute_spec kLaunchBounds = {"launch_bounds",  1,      3, true, false, false, false,
                                      KeepLaunchBounds, nullptr};
// __global__ expands to this attribute, which gcc_pointer_origin.cc reads.
const attribute_spec kGlobal = {
    "warpsmith_global", 0, 0, true, false, false, false, nullptr, nullptr};

// The kernel that warpsmith_entry<kernel>::warpsmith_thread, which `statement` calls, is for.
tree KernelOfEntry(gimple* statement) {
  const tree called = is_gimple_call(statement) ? gimple_call_fndecl(statement) : NULL_TREE;
  const tree entry = called == NULL_TREE ? NULL_TREE : DECL_CONTEXT(called);
  if (entry == NULL_TREE || TREE_CODE(entry) != RECORD_TYPE || !CLASSTYPE_TEMPLATE_INFO(entry))
    return NULL_TREE;
  tree kernel = TREE_VEC_ELT(INNERMOST_TEMPLATE_ARGS(CLASSTYPE_TI_ARGS(entry)), 0);
  while (CONVERT_EXPR_P(kernel) || TREE_CODE(kernel) == ADDR_EXPR) kernel = TREE_OPERAND(kernel, 0);
  return TREE_CODE(kernel) == FUNCTION_DECL ? kernel : NULL_TREE;
}

void TellLaunchBounds(function* of, const char* index) {
  basic_block block;
  FOR_EACH_BB_FN(block, of)
  for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
    const tree kernel = KernelOfEntry(gsi_stmt(at));
    if (kernel != NULL_TREE) NoteKernelIndex(gimple_call_fndecl(gsi_stmt(at)), index);
    const tree bounds = kernel == NULL_TREE
                            ? NULL_TREE
                            : lookup_attribute("launch_bounds", DECL_ATTRIBUTES(kernel));
    if (bounds == NULL_TREE) continue;
    const tree threads = maybe_constant_value(TREE_VALUE(TREE_VALUE(bounds)));
    if (!tree_fits_uhwi_p(threads)) continue;
    char text[80];
    const int length = snprintf(text, sizeof(text), ".set warpsmith_threads_%s, %u", index,
                                static_cast<unsigned>(tree_to_uhwi(threads)));
    symtab->finalize_toplevel_asm(build_string(length, text));
  }
}

const pass_data kPass = {GIMPLE_PASS, "warpsmith", OPTGROUP_NONE, TV_NONE, PROP_ssa, 0, 0, 0, 0};

class CandidatePass : public gimple_opt_pass {
 public:
  explicit CandidatePass(gcc::context* context) : gimple_opt_pass(kPass, context) {}

  unsigned int execute(function* of) override {
    constexpr char kBound[] = "warpsmith_bound_";
    const char* name = DECL_NAME(of->decl) ? IDENTIFIER_POINTER(DECL_NAME(of->decl)) : "";
    if (strncmp(name, kBound, sizeof(kBound) - 1) == 0)
      TellLaunchBounds(of, name + sizeof(kBound) - 1);
    if (!warpsmith::host::IsInCandidateSource(of->decl)) return 0;
    basic_block block;
    FOR_EACH_BB_FN(block, of)
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
      gimple* statement = gsi_stmt(at);
      if (!is_gimple_assign(statement) || gimple_assign_rhs_code(statement) != FIX_TRUNC_EXPR)
        continue;
      const tree type = TREE_TYPE(gimple_assign_lhs(statement));
      const tree number = gimple_assign_rhs1(statement);
      if (!INTEGRAL_TYPE_P(type) || TYPE_PRECISION(type) > 64 ||
          !SCALAR_FLOAT_TYPE_P(TREE_TYPE(number)))
        continue;
      gimple_seq before = nullptr;
      const tree result = Saturated(&before, type, number);
      gsi_insert_seq_before(&at, before, GSI_SAME_STMT);
      gimple_assign_set_rhs_from_tree(&at, result);
      update_stmt(gsi_stmt(at));
    }
    return 0;
  }
};

}  // namespace

int plugin_init(plugin_name_args* plugin, plugin_gcc_version* version) {
  if (!plugin_default_version_check(version, &gcc_version)) return 1;
  register_pass_info pass;
  pass.pass = new CandidatePass(g);
  pass.reference_pass_name = "ssa";
  pass.ref_pass_instance_number = 1;
  pass.pos_op = PASS_POS_INSERT_AFTER;
  register_callback(plugin->base_name, PLUGIN_PASS_MANAGER_SETUP, nullptr, &pass);
  register_callback(
      plugin->base_name, PLUGIN_ATTRIBUTES,
      [](void*, void*) {
        register_attribute(&kLaunchBounds);
        register_attribute(&kGlobal);
      },
      nullptr);
  RegisterMemoryChecks(plugin->base_name);
  if (plugin->argc == 1 && strcmp(plugin->argv[0].key, "racecheck") == 0) {
    RegisterRacecheck(plugin->base_name);
    return 0;
  }
  warpsmith::host::RegisterAtomicsReport(plugin->base_name);
  RegisterVectorizer(plugin->base_name);
  if (plugin->argc == 1 && strcmp(plugin->argv[0].key, "count") == 0)
    RegisterWorkCounts(plugin->base_name);
  // The only other argument is `in_process`, which the Python package passes for a verified kernel.
  if (plugin->argc == 0) RegisterPreemptionPoints(plugin->base_name);
  return 0;
}
