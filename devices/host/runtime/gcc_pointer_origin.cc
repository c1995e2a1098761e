#include "devices/host/runtime/gcc_pointer_origin.h"

// g++'s headers need this order.
// clang-format off
#include <ssa.h>
#include <attribs.h>
#include <fold-const.h>
// clang-format on

namespace warpsmith::host {
namespace {

// A longer trace ends as unknown, which keeps compile time linear in the size of a kernel.
constexpr unsigned kMaxTraceSteps = 64;
constexpr int kMaxOffsetDepth = 4;

bool IsInFile(location_t location, const char* suffix) {
  const char* file = LOCATION_FILE(location);
  if (file == nullptr || strlen(file) < strlen(suffix)) return false;
  return strcmp(file + strlen(file) - strlen(suffix), suffix) == 0;
}

// Returns a lower bound. Before constant propagation, only the definition shows a factor.
unsigned TrailingZeros(tree offset, int depth = 0) {
  const unsigned known = tree_ctz(offset);
  if (TREE_CODE(offset) != SSA_NAME || depth == kMaxOffsetDepth) return known;
  const gimple* definition = SSA_NAME_DEF_STMT(offset);
  if (!is_gimple_assign(definition)) return known;
  const tree_code code = gimple_assign_rhs_code(definition);
  if (code != MULT_EXPR && code != NEGATE_EXPR && !CONVERT_EXPR_CODE_P(code)) return known;
  const tree first = gimple_assign_rhs1(definition);
  if (!INTEGRAL_TYPE_P(TREE_TYPE(first))) return known;
  unsigned zeros = TrailingZeros(first, depth + 1);
  if (code == MULT_EXPR) zeros += TrailingZeros(gimple_assign_rhs2(definition), depth + 1);
  return MAX(known, zeros);
}

class OriginTracer {
 public:
  PointerOrigin Trace(tree pointer) {
    Follow(pointer);
    for (unsigned i = 0; i < pointers_.length(); ++i) Visit(pointers_[i]);
    return origin_;
  }

 private:
  void Follow(tree pointer) {
    if (pointers_.length() == kMaxTraceSteps)
      SetUnknown();
    else if (!pointers_.contains(pointer))
      pointers_.safe_push(pointer);
  }

  void SetUnknown() {
    origin_.unknown = true;
    origin_.alignment = 1;
  }

  void AddOffset(tree offset) {
    const unsigned zeros = MIN(TrailingZeros(offset), 16U);
    origin_.alignment = MIN(origin_.alignment, 1U << zeros);
  }

  void Visit(tree pointer) {
    if (TREE_CODE(pointer) == ADDR_EXPR) return VisitObject(TREE_OPERAND(pointer, 0));
    if (TREE_CODE(pointer) != SSA_NAME || !POINTER_TYPE_P(TREE_TYPE(pointer))) return SetUnknown();
    gimple* definition = SSA_NAME_DEF_STMT(pointer);
    if (IsKernelArgument(pointer)) {
      origin_.other = true;
    } else if (gimple_code(definition) == GIMPLE_PHI) {
      for (unsigned i = 0; i < gimple_phi_num_args(definition); ++i)
        Follow(gimple_phi_arg_def(definition, i));
    } else if (gimple_call_builtin_p(definition, BUILT_IN_ASSUME_ALIGNED)) {
      Follow(gimple_call_arg(definition, 0));
    } else if (is_gimple_assign(definition)) {
      Follow(gimple_assign_rhs1(definition));  // A load or an integer ends as unknown.
      if (gimple_assign_rhs_code(definition) == POINTER_PLUS_EXPR)
        AddOffset(gimple_assign_rhs2(definition));
      else if (gimple_num_ops(definition) > 2)
        SetUnknown();
    } else {
      SetUnknown();
    }
  }

  void VisitObject(tree object) {
    poly_int64 size;
    poly_int64 position;
    tree offset = NULL_TREE;
    machine_mode mode = VOIDmode;
    int unused[3] = {};
    const tree base = get_inner_reference(object, &size, &position, &offset, &mode, &unused[0],
                                          &unused[1], &unused[2]);
    AddOffset(size_int(position.to_constant() / BITS_PER_UNIT));
    if (offset != NULL_TREE) AddOffset(offset);
    if (TREE_CODE(base) == MEM_REF) {
      AddOffset(fold_convert(sizetype, TREE_OPERAND(base, 1)));
      Follow(TREE_OPERAND(base, 0));
    } else if (IsDynamicShared(base)) {
      origin_.dynamic_shared = base;
    } else if (DECL_P(base)) {
      (is_global_var(base) ? origin_.other : origin_.local) = true;
      origin_.static_shared |= IsSharedVariable(base);
      AddOffset(size_int(DECL_ALIGN_UNIT(base)));
    } else {
      SetUnknown();
    }
  }

  static bool IsKernelArgument(tree pointer) {
    const gimple* definition = SSA_NAME_DEF_STMT(pointer);
    if (!SSA_NAME_IS_DEFAULT_DEF(pointer))
      return gimple_assign_load_p(definition) && IsInEntryCode(gimple_location(definition));
    return lookup_attribute("warpsmith_global", DECL_ATTRIBUTES(current_function_decl)) !=
               NULL_TREE ||
           IsInEntryCode(DECL_SOURCE_LOCATION(current_function_decl));
  }

  PointerOrigin origin_;
  auto_vec<tree, kMaxTraceSteps> pointers_;
};

}  // namespace

PointerOrigin OriginOf(tree pointer) { return OriginTracer().Trace(pointer); }

// The built-in variables, such as threadIdx, are thread-local too.
bool IsSharedVariable(tree variable) {
  return VAR_P(variable) && DECL_THREAD_LOCAL_P(variable) &&
         !IsInFile(DECL_SOURCE_LOCATION(variable), "/types.h");
}

bool IsDynamicShared(tree variable) {
  return VAR_P(variable) && DECL_EXTERNAL(variable) && DECL_THREAD_LOCAL_P(variable);
}

bool IsInEntryCode(location_t location) { return IsInFile(location, "/entry.h"); }

bool IsInCandidateSource(location_t location) { return IsInFile(location, ".cu"); }

bool IsInCandidateSource(tree function) {
  return IsInCandidateSource(DECL_SOURCE_LOCATION(function));
}

}  // namespace warpsmith::host
