#include "devices/host/runtime/gcc_simd_analysis.h"

#include "devices/host/runtime/gcc_simd_lowering.h"

// g++'s headers need this order.
// clang-format off
#include <builtins.h>
#include <cfganal.h>
// clang-format on

namespace warpsmith::host {
namespace {

constexpr Shape kVarying = {true};
// With a larger stride or a smaller constant divisor, a speculation would often fail.
constexpr int64_t kMaxExtendedStride = 1 << 16;
constexpr int kMinConstantDivisor = 8;
// A strided load takes this many masked loads at most.
constexpr int64_t kMaxLoadStride = 4;

bool IsIndexType(tree type) {
  return (INTEGRAL_TYPE_P(type) || POINTER_TYPE_P(type)) &&
         (TYPE_PRECISION(type) == 32 || TYPE_PRECISION(type) == 64);
}

// Both blocks dominate the same statement, so one dominates the other.
basic_block Innermost(basic_block a, basic_block b) {
  if (a == nullptr || b == nullptr) return a != nullptr ? a : b;
  return dominated_by_p(CDI_DOMINATORS, a, b) ? a : b;
}

bool HasVectorForm(const gimple* statement) {
  if (gimple_get_lhs(statement) == NULL_TREE) return false;
  for (const tree operand : OperandsOf(statement))
    if (LaneType(TREE_TYPE(operand)) == NULL_TREE) return false;
  if (is_gimple_call(statement)) return VectorFunctionOf(statement) != IFN_LAST;
  const tree_code code = gimple_assign_rhs_code(statement);
  const tree type = TREE_TYPE(gimple_assign_lhs(statement));
  switch (code) {
    case SSA_NAME:
    case NOP_EXPR:
    case CONVERT_EXPR:
    case FLOAT_EXPR:
    case FIX_TRUNC_EXPR:
    case VIEW_CONVERT_EXPR:
    case COND_EXPR:
    case PLUS_EXPR:
    case MINUS_EXPR:
    case MULT_EXPR:
    case RDIV_EXPR:
    case POINTER_PLUS_EXPR:
    case POINTER_DIFF_EXPR:
    case NEGATE_EXPR:
    case ABS_EXPR:
    case BIT_AND_EXPR:
    case BIT_IOR_EXPR:
    case BIT_XOR_EXPR:
    case BIT_NOT_EXPR:
    case LSHIFT_EXPR:
    case RSHIFT_EXPR: return true;
    case ABSU_EXPR:
    case MIN_EXPR:
    case MAX_EXPR: return INTEGRAL_TYPE_P(type);
    // An inactive lane must not trap.
    case TRUNC_DIV_EXPR:
    case TRUNC_MOD_EXPR:
      return TREE_CODE(gimple_assign_rhs2(statement)) == INTEGER_CST &&
             tree_int_cst_sgn(gimple_assign_rhs2(statement)) > 0;
    default: return TREE_CODE_CLASS(code) == tcc_comparison;
  }
}

int64_t OffsetOf(tree access) { return int_cst_value(TREE_OPERAND(access, 1)); }

}  // namespace

tree AccessOf(const gimple* statement) {
  if (gimple_store_p(statement)) return gimple_get_lhs(statement);
  const bool loads = gimple_assign_load_p(statement) && !LoadsLaunchValue(statement) &&
                     TREE_CODE(gimple_assign_rhs1(statement)) == MEM_REF;
  return loads ? gimple_assign_rhs1(statement) : NULL_TREE;
}

std::vector<tree> OperandsOf(const gimple* statement) {
  std::vector<tree> operands;
  if (const tree access = AccessOf(statement)) {
    operands.push_back(TREE_OPERAND(access, 0));
    if (gimple_store_p(statement)) operands.push_back(gimple_assign_rhs1(statement));
  } else if (is_gimple_call(statement)) {
    for (unsigned i = 0; i < gimple_call_num_args(statement); ++i)
      operands.push_back(gimple_call_arg(statement, i));
  } else if (gimple_assign_rhs_code(statement) == CONSTRUCTOR) {
    const tree list = gimple_assign_rhs1(statement);
    for (unsigned i = 0; i < CONSTRUCTOR_NELTS(list); ++i)
      operands.push_back(CONSTRUCTOR_ELT(list, i)->value);
  } else {
    for (unsigned i = 1; i < gimple_num_ops(statement); ++i) {
      const tree operand = gimple_op(statement, i);
      operands.push_back(handled_component_p(operand) ? TREE_OPERAND(operand, 0) : operand);
    }
  }
  return operands;
}

tree DivisorOf(const gimple* statement) {
  const tree_code code = gimple_assign_rhs_code(statement);
  const tree type = TREE_TYPE(gimple_assign_lhs(statement));
  const tree second = gimple_assign_rhs2(statement);
  if (code == TRUNC_DIV_EXPR || code == TRUNC_MOD_EXPR) return second;
  if ((code != RSHIFT_EXPR && code != BIT_AND_EXPR) || !tree_fits_shwi_p(second)) return NULL_TREE;
  const uint64_t constant = tree_to_shwi(second);
  const uint64_t shift = code == RSHIFT_EXPR ? constant : exact_log2(constant + 1);
  if (shift >= TYPE_PRECISION(type) - 1U) return NULL_TREE;
  return build_int_cstu(type, uint64_t{1} << shift);
}

bool IsRemainder(const gimple* statement) {
  const tree_code code = gimple_assign_rhs_code(statement);
  return code == TRUNC_MOD_EXPR || code == BIT_AND_EXPR;
}

internal_fn VectorFunctionOf(const gimple* call) {
  const tree type = TREE_TYPE(gimple_call_lhs(call));
  if (!gimple_call_builtin_p(call, BUILT_IN_NORMAL) || !SCALAR_FLOAT_TYPE_P(type) ||
      LaneType(type) == NULL_TREE)
    return IFN_LAST;
  const internal_fn function = associated_internal_fn(gimple_call_fndecl(call));
  const tree vector = build_vector_type(LaneType(type), VectorBytes() / int_size_in_bytes(type));
  // These functions are exact, so every instruction for them gives the same bits.
  for (const internal_fn exact :
       {IFN_SQRT, IFN_FMA, IFN_COPYSIGN, IFN_FLOOR, IFN_CEIL, IFN_TRUNC, IFN_RINT, IFN_NEARBYINT})
    if (function == exact && direct_internal_fn_supported_p(function, vector, OPTIMIZE_FOR_SPEED))
      return function;
  return IFN_LAST;
}

bool IsFaultBlock(basic_block block) {
  return block->index != EXIT_BLOCK && EDGE_COUNT(block->succs) == 0 && single_pred_p(block);
}

tree ConditionOf(basic_block block) {
  return EDGE_COUNT(block->succs) == 2 ? gimple_cond_lhs(gsi_stmt(gsi_last_bb(block))) : NULL_TREE;
}

std::vector<gphi*> PhisOf(basic_block block) {
  std::vector<gphi*> phis;
  for (gphi_iterator at = gsi_start_phis(block); !gsi_end_p(at); gsi_next(&at))
    if (!virtual_operand_p(gimple_phi_result(at.phi()))) phis.push_back(at.phi());
  return phis;
}

ThreadAnalysis::ThreadAnalysis(function* of) {
  calculate_dominance_info(CDI_DOMINATORS);
  std::vector<int> order(n_basic_blocks_for_fn(of));
  order.resize(pre_and_rev_post_order_compute(nullptr, order.data(), false));
  for (const int index : order) blocks_.push_back(BASIC_BLOCK_FOR_FN(of, index));
  // Phi nodes start as their first argument and can only become varying, so this ends.
  for (bool changed = true; changed;) {
    changed = false;
    for (basic_block block : blocks_) changed |= Visit(block);
    changed |= MarkDivergentLoops();
  }
  for (basic_block block : blocks_)
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
      if (AccessOf(gsi_stmt(at)) != NULL_TREE && MethodOf(gsi_stmt(at)) == Method::kPerLane)
        FindGroup(gsi_stmt(at));
  for (auto& [statement, method] : methods_) {
    const tree access = AccessOf(statement);
    if (method != Method::kPerLane || access == NULL_TREE || gimple_store_p(statement)) continue;
    const Shape pointer = ShapeOf(TREE_OPERAND(access, 0));
    const int64_t bytes = int_size_in_bytes(TREE_TYPE(access));
    if (LaneType(TREE_TYPE(access)) != NULL_TREE && pointer.stride > bytes &&
        pointer.stride % bytes == 0 && pointer.stride <= kMaxLoadStride * bytes)
      method = Method::kStrided;
  }
}

// ---- Values

Shape ThreadAnalysis::ShapeOf(tree operand) const {
  const auto found = shapes_.find(operand);
  return found == shapes_.end() ? Shape() : found->second;
}

bool ThreadAnalysis::SetShape(tree name, Shape shape) {
  const auto [found, added] = shapes_.try_emplace(name, shape);
  Shape& known = found->second;
  const bool changed = added || known.varying != shape.varying || known.stride != shape.stride ||
                       known.speculation != shape.speculation;
  known = shape;
  return changed;
}

bool ThreadAnalysis::Visit(basic_block block) {
  bool changed = false;
  for (gphi* phi : PhisOf(block)) changed |= SetShape(gimple_phi_result(phi), PhiShape(phi));
  for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
    const gimple* statement = gsi_stmt(at);
    if (!is_gimple_assign(statement) && !is_gimple_call(statement)) continue;
    Shape shape;
    methods_[statement] = Classify(statement, &shape);
    const tree result = gimple_get_lhs(statement);
    if (result != NULL_TREE && TREE_CODE(result) == SSA_NAME) changed |= SetShape(result, shape);
  }
  if (Diverges(block) && divergent_branches_.insert(block).second) {
    MarkJoins({EDGE_SUCC(block, 0)->dest, EDGE_SUCC(block, 1)->dest});
    changed = true;
  }
  return changed;
}

Shape ThreadAnalysis::PhiShape(gphi* phi) const {
  basic_block block = gimple_bb(phi);
  if (IsFaultBlock(block)) return ShapeOf(gimple_phi_arg_def(phi, 0));
  if (divergent_joins_.count(block) != 0 || ShapeOf(gimple_phi_result(phi)).varying)
    return kVarying;
  Shape result;
  bool first = true;
  for (unsigned i = 0; i < gimple_phi_num_args(phi); ++i) {
    const tree argument = gimple_phi_arg_def(phi, i);
    const bool pending = TREE_CODE(argument) == SSA_NAME && !SSA_NAME_IS_DEFAULT_DEF(argument) &&
                         shapes_.count(argument) == 0;
    if (pending) continue;
    const Shape shape = ShapeOf(argument);
    if (shape.varying || (!first && shape.stride != result.stride)) return kVarying;
    // Outside a speculation's region, lanes arrive from several passes with different bases.
    basic_block region = shape.speculation;
    if (region != nullptr && (region == block || !dominated_by_p(CDI_DOMINATORS, block, region) ||
                              !flow_bb_inside_loop_p(region->loop_father, block)))
      return kVarying;
    result = {false, shape.stride, Innermost(result.speculation, region)};
    first = false;
  }
  return result;
}

Method ThreadAnalysis::Classify(const gimple* statement, Shape* result) const {
  if (LoadsThreadX(statement)) {
    result->stride = 1;
    return Method::kThreadX;
  }
  if (LoadsLaunchValue(statement)) return Method::kLaunchValue;
  bool uniform = true;
  bool varying = false;
  for (const tree operand : OperandsOf(statement)) {
    const Shape shape = ShapeOf(operand);
    uniform &= shape.uniform();
    varying |= shape.varying;
    result->speculation = Innermost(result->speculation, shape.speculation);
  }
  if (uniform) return Method::kScalar;
  if (AccessOf(statement) != NULL_TREE) return ClassifyAccess(statement, result);
  if (Method method = Method::kScalar; !varying && IsAffine(statement, &method, result)) {
    if (method != Method::kScalar) result->speculation = gimple_bb(statement);
    return method;
  }
  *result = kVarying;
  return HasVectorForm(statement) ? Method::kVector : Method::kPerLane;
}

Method ThreadAnalysis::ClassifyAccess(const gimple* statement, Shape* result) const {
  *result = kVarying;
  const tree access = AccessOf(statement);
  const int64_t stride = ShapeOf(TREE_OPERAND(access, 0)).stride;
  const int64_t bytes = int_size_in_bytes(TREE_TYPE(access));
  const bool contiguous = stride == bytes || stride == -bytes;
  return contiguous && LaneType(TREE_TYPE(access)) != NULL_TREE ? Method::kContiguous
                                                                : Method::kPerLane;
}

// The operands are affine, and not all uniform. Strides are unsigned here, because they wrap.
bool ThreadAnalysis::IsAffine(const gimple* statement, Method* method, Shape* result) const {
  if (!is_gimple_assign(statement)) return false;
  const tree type = TREE_TYPE(gimple_assign_lhs(statement));
  const tree first = gimple_assign_rhs1(statement);
  const tree second = gimple_assign_rhs2(statement);
  if (!IsIndexType(type) || !IsIndexType(TREE_TYPE(first))) return false;
  const uint64_t a = ShapeOf(first).stride;
  const uint64_t b = ShapeOf(second).stride;
  const bool by_constant = second != NULL_TREE && TREE_CODE(second) == INTEGER_CST;
  const uint64_t constant = by_constant ? TREE_INT_CST_LOW(second) : 0;
  const auto with_stride = [&](uint64_t stride) {
    result->stride = sext_hwi(stride, TYPE_PRECISION(type));
    return true;
  };
  switch (gimple_assign_rhs_code(statement)) {
    case SSA_NAME: return with_stride(a);
    case PLUS_EXPR:
    case POINTER_PLUS_EXPR: return with_stride(a + b);
    case MINUS_EXPR:
    case POINTER_DIFF_EXPR: return with_stride(a - b);
    case NEGATE_EXPR:
    case BIT_NOT_EXPR: return with_stride(-a);
    case MULT_EXPR: return by_constant && with_stride(a * constant);
    case LSHIFT_EXPR:
      return by_constant && constant < TYPE_PRECISION(type) && with_stride(a << constant);
    case NOP_EXPR:
    case CONVERT_EXPR:
      if (TYPE_PRECISION(type) <= TYPE_PRECISION(TREE_TYPE(first))) return with_stride(a);
      *method = Method::kExtension;
      return absu_hwi(a) <= kMaxExtendedStride && with_stride(a);
    case BIT_AND_EXPR:
      // An alignment check reads only the bits below the stride.
      if (by_constant && constant < least_bit_hwi(a)) return with_stride(0);
      break;
    default: break;
  }
  const tree divisor = DivisorOf(statement);
  if (divisor == NULL_TREE || a != 1 || b != 0 ||
      (by_constant && compare_tree_int(divisor, kMinConstantDivisor) < 0))
    return false;
  *method = Method::kDivision;
  return with_stride(IsRemainder(statement) ? 1 : 0);
}

// ---- Control flow

// A branch on a speculated value is uniform in one pass, but the passes may disagree.
bool ThreadAnalysis::Diverges(basic_block block) const {
  const tree condition = ConditionOf(block);
  if (condition == NULL_TREE || IsFaultBlock(EDGE_SUCC(block, 0)->dest) ||
      IsFaultBlock(EDGE_SUCC(block, 1)->dest))
    return false;
  return !ShapeOf(condition).uniform() || ShapeOf(condition).speculation != nullptr;
}

// Marks each block in which forward paths from two of the starts meet.
void ThreadAnalysis::MarkJoins(const std::vector<basic_block>& starts) {
  std::vector<basic_block> origins(last_basic_block_for_fn(cfun));
  for (basic_block start : starts) origins[start->index] = start;
  for (basic_block block : blocks_) {
    basic_block& origin = origins[block->index];
    if (origin != nullptr) continue;
    for (edge in : *block->preds) {
      basic_block from = origins[in->src->index];
      const bool backward =
          block->loop_father->header == block && in->src == block->loop_father->latch;
      if (from == nullptr || from == origin || backward) continue;
      if (origin != nullptr) divergent_joins_.insert(block);
      origin = origin == nullptr ? from : block;
    }
  }
}

bool ThreadAnalysis::MarkDivergentLoops() {
  bool changed = false;
  for (const class loop* cycle : loops_list(cfun, 0)) {
    std::vector<basic_block> exits;
    bool divergent = false;
    for (edge exit : get_loop_exit_edges(cycle)) {
      if (IsFaultBlock(exit->dest)) continue;
      exits.push_back(exit->dest);
      divergent |= Diverges(exit->src) || exit->src->loop_father != cycle ||
                   !dominated_by_p(CDI_DOMINATORS, cycle->latch, exit->src);
    }
    if (!divergent || !divergent_loops_.insert(cycle).second) continue;
    divergent_joins_.insert(exits.begin(), exits.end());
    MarkJoins(exits);
    changed = true;
  }
  return changed;
}

// ---- Groups of accesses

void ThreadAnalysis::FindGroup(gimple* first) {
  const tree pointer = TREE_OPERAND(AccessOf(first), 0);
  const tree type = TREE_TYPE(AccessOf(first));
  const int64_t bytes = int_size_in_bytes(type);
  const int64_t stride = ShapeOf(pointer).stride;
  if (LaneType(type) == NULL_TREE || (stride != 2 * bytes && stride != 4 * bytes)) return;
  const bool stores = gimple_store_p(first);
  std::map<int64_t, gimple*> fields;
  AccessGroup group;
  for (gimple_stmt_iterator at = gsi_for_stmt(first);
       static_cast<int64_t>(fields.size()) * bytes < stride; gsi_next(&at)) {
    if (gsi_end_p(at)) return;
    gimple* statement = gsi_stmt(at);
    const tree access = AccessOf(statement);
    if (access == NULL_TREE) continue;
    const bool member = gimple_store_p(statement) == stores && TREE_OPERAND(access, 0) == pointer &&
                        types_compatible_p(TREE_TYPE(access), type) &&
                        MethodOf(statement) == Method::kPerLane &&
                        fields.try_emplace(OffsetOf(access), statement).second;
    // Only loads may pass each other.
    if (!member && (stores || gimple_store_p(statement))) return;
    group.leader = stores ? statement : first;
  }
  for (const auto& [offset, field] : fields) {
    if (offset != fields.begin()->first + static_cast<int64_t>(group.fields.size()) * bytes) return;
    group.fields.push_back(field);
  }
  for (gimple* field : group.fields) {
    methods_[field] = Method::kGrouped;
    groups_[field] = group;
  }
}

}  // namespace warpsmith::host
