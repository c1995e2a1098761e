#include "devices/host/runtime/gcc_simd_statements.h"

// g++'s headers need this order.
// clang-format off
#include <gimplify.h>
// clang-format on

namespace warpsmith::host {
namespace {

// A stack array through which scalar code reads and writes the lanes of a vector.
class LaneArray {
 public:
  LaneArray(SimdBuilder& builder, tree vector) : b_(builder), type_(TREE_TYPE(vector)) {
    array_ = create_tmp_var(build_array_type_nelts(TREE_TYPE(type_), builder.lanes()));
    TREE_ADDRESSABLE(array_) = 1;
    b_.Write(Whole(), vector);
  }

  tree Whole() const { return SimdBuilder::Memory(type_, build_fold_addr_expr(array_), 0); }
  tree At(tree lane) const {
    return build4(ARRAY_REF, TREE_TYPE(type_), array_, lane, NULL_TREE, NULL_TREE);
  }

 private:
  SimdBuilder& b_;
  tree type_;
  tree array_;
};

// The mask must not be empty.
void ForEachLane(SimdBuilder& builder, tree mask, const std::function<void(tree)>& body) {
  const tree remaining = builder.Variable(builder.MaskToBits(mask));
  builder.DoWhile(Odds::kLikely, [&] {
    const tree bits = builder.Read(remaining);
    body(builder.LowestBit(bits));
    const tree rest = builder.WithoutLowestBit(bits);
    builder.Write(remaining, rest);
    return rest;
  });
}

bool IsBoolean(tree type) {
  return INTEGRAL_TYPE_P(type) && TYPE_PRECISION(type) == 1 && TYPE_UNSIGNED(type);
}

bool IsMask(tree value) { return VECTOR_BOOLEAN_TYPE_P(TREE_TYPE(value)); }

tree ReplaceName(tree* operand, int* descend, void* replace) {
  if (TREE_CODE(*operand) == SSA_NAME) {
    *operand = (*static_cast<const std::function<tree(tree)>*>(replace))(*operand);
    *descend = 0;
  }
  return NULL_TREE;
}

}  // namespace

void StatementEmitter::Emit(gimple* statement, tree mask) {
  switch (analysis_.MethodOf(statement)) {
    case Method::kVector: return Define(gimple_get_lhs(statement), Vector(statement));
    case Method::kContiguous: return Contiguous(statement, mask);
    case Method::kStrided: return Strided(statement, mask);
    case Method::kGrouped:
      if (analysis_.GroupOf(statement).leader == statement)
        Group(analysis_.GroupOf(statement), mask);
      return;
    case Method::kPerLane: return PerLane(statement, mask);
    default:
      if (const tree result = Copy(statement, [&](tree name) { return Base(name); }))
        Define(gimple_get_lhs(statement), result);
  }
}

// ---- Operands

tree StatementEmitter::Base(tree operand) const {
  if (TREE_CODE(operand) != SSA_NAME) return unshare_expr(operand);
  if (!SSA_NAME_IS_DEFAULT_DEF(operand)) return values_.at(operand);
  const bool initialized = TREE_CODE(SSA_NAME_VAR(operand)) == PARM_DECL;
  return initialized ? operand : build_zero_cst(TREE_TYPE(operand));
}

tree StatementEmitter::AffineLanes(tree operand, unsigned first_lane) {
  const tree element = LaneType(TREE_TYPE(operand));
  const tree bases = b_.Splat(element, Base(operand));
  const uint64_t stride = analysis_.ShapeOf(operand).stride;
  if (stride == 0) return bases;
  const tree steps =
      b_.Constant(element, [&](unsigned lane) { return (first_lane + lane) * stride; });
  return b_.Op(PLUS_EXPR, TREE_TYPE(bases), bases, steps);
}

tree StatementEmitter::Lanes(tree operand) {
  if (!analysis_.ShapeOf(operand).varying) return AffineLanes(operand, 0);
  const tree value = values_.at(operand);
  if (!IsMask(value)) return value;
  const tree ints = b_.VectorOf(integer_type_node);
  return b_.Select(value, build_one_cst(ints), build_zero_cst(ints));
}

tree StatementEmitter::Mask(tree boolean) {
  const bool is_mask = analysis_.ShapeOf(boolean).varying && IsMask(values_.at(boolean));
  return is_mask ? values_.at(boolean) : b_.NonZero(Lanes(boolean));
}

// Wraps the lanes to the precision of `type`.
tree StatementEmitter::Narrow(tree type, tree lanes) {
  if (!INTEGRAL_TYPE_P(type) || TYPE_PRECISION(type) >= 32) return lanes;
  const tree ints = TREE_TYPE(lanes);
  if (TYPE_UNSIGNED(type)) {
    const tree low_bits = build_int_cst(integer_type_node, (1U << TYPE_PRECISION(type)) - 1);
    return b_.Op(BIT_AND_EXPR, ints, lanes, b_.Splat(integer_type_node, low_bits));
  }
  const tree shift = build_int_cst(integer_type_node, 32 - TYPE_PRECISION(type));
  return b_.Op(RSHIFT_EXPR, ints, b_.Op(LSHIFT_EXPR, ints, lanes, shift), shift);
}

// ---- Arithmetic

// Emits a scalar statement with other operands. Returns its result, or null.
tree StatementEmitter::Copy(gimple* statement, const std::function<tree(tree)>& replace) {
  gimple* copy = gimple_copy(statement);
  gimple_set_vuse(copy, NULL_TREE);
  gimple_set_vdef(copy, NULL_TREE);
  const tree old_result = gimple_get_lhs(statement);
  const bool has_result = old_result != NULL_TREE && TREE_CODE(old_result) == SSA_NAME;
  if (has_result) gimple_set_lhs(copy, make_ssa_name(TREE_TYPE(old_result)));
  for (unsigned i = has_result ? 1 : 0; i < gimple_num_ops(copy); ++i)
    walk_tree(gimple_op_ptr(copy, i), ReplaceName, const_cast<std::function<tree(tree)>*>(&replace),
              nullptr);
  b_.Add(copy);
  if (is_gimple_call(copy) && gimple_call_noreturn_p(copy)) b_.Unreachable();
  return has_result ? gimple_get_lhs(copy) : NULL_TREE;
}

tree StatementEmitter::Vector(gimple* statement) {
  const tree type = TREE_TYPE(gimple_get_lhs(statement));
  const tree element = LaneType(type);
  const std::vector<tree> operands = OperandsOf(statement);
  if (is_gimple_call(statement)) {
    std::vector<tree> arguments;
    for (const tree operand : operands) arguments.push_back(Lanes(operand));
    return b_.Call(VectorFunctionOf(statement), b_.VectorOf(element), arguments);
  }
  const tree_code code = gimple_assign_rhs_code(statement);
  if (TREE_CODE_CLASS(code) == tcc_comparison) return Comparison(code, operands[0], operands[1]);
  if (IsBoolean(type) && code == BIT_NOT_EXPR)
    return b_.Op(code, b_.mask_type(), Mask(operands[0]));
  if (IsBoolean(type) && (code == BIT_AND_EXPR || code == BIT_IOR_EXPR || code == BIT_XOR_EXPR))
    return b_.Op(code, b_.mask_type(), Mask(operands[0]), Mask(operands[1]));
  switch (code) {
    case COND_EXPR: return b_.Select(Mask(operands[0]), Lanes(operands[1]), Lanes(operands[2]));
    case VIEW_CONVERT_EXPR:
      return Narrow(type, b_.Op(code, b_.VectorOf(element), Lanes(operands[0])));
    case SSA_NAME:
    case NOP_EXPR:
    case CONVERT_EXPR:
    case FLOAT_EXPR:
    case FIX_TRUNC_EXPR: return Narrow(type, b_.Convert(element, Lanes(operands[0])));
    default: return Narrow(type, Arithmetic(statement));
  }
}

tree StatementEmitter::Comparison(tree_code code, tree first, tree second) {
  if (code == NE_EXPR && IsBoolean(TREE_TYPE(first)) && integer_zerop(second)) return Mask(first);
  const tree element = LaneType(TREE_TYPE(first));
  if (int_size_in_bytes(element) * b_.lanes() <= VectorBytes())
    return b_.Compare(code, Lanes(first), Lanes(second));
  // Two affine indices of 64 bits are compared in halves, so that they do not limit the lanes.
  const unsigned half = b_.lanes() / 2;
  tree masks[2];
  b_.WithLanes(half, [&] {
    for (unsigned i = 0; i < 2; ++i)
      masks[i] = b_.Op(code, truth_type_for(b_.VectorOf(element)), AffineLanes(first, i * half),
                       AffineLanes(second, i * half));
  });
  return b_.Op(VEC_PACK_TRUNC_EXPR, b_.mask_type(), masks[0], masks[1]);
}

tree StatementEmitter::Arithmetic(gimple* statement) {
  const tree element = LaneType(TREE_TYPE(gimple_assign_lhs(statement)));
  const tree vector = b_.VectorOf(element);
  const tree first = Lanes(gimple_assign_rhs1(statement));
  const tree second = gimple_assign_rhs2(statement);
  tree_code code = gimple_assign_rhs_code(statement);
  if (code == ABSU_EXPR) return b_.Convert(element, b_.Op(ABS_EXPR, TREE_TYPE(first), first));
  if (second == NULL_TREE) return b_.Op(code, vector, first);
  if (code == LSHIFT_EXPR || code == RSHIFT_EXPR) {
    // A scalar shift uses only the low bits of its count.
    const tree low_bits = build_int_cst(integer_type_node, TYPE_PRECISION(element) - 1);
    const tree count = analysis_.ShapeOf(second).uniform()
                           ? b_.Op(BIT_AND_EXPR, integer_type_node,
                                   b_.Cast(integer_type_node, Base(second)), low_bits)
                           : b_.Op(BIT_AND_EXPR, vector, b_.Convert(element, Lanes(second)),
                                   b_.Splat(element, low_bits));
    return b_.Op(code, vector, first, count);
  }
  if (code == POINTER_PLUS_EXPR) code = PLUS_EXPR;
  if (code == POINTER_DIFF_EXPR) code = MINUS_EXPR;
  return b_.Op(code, vector, b_.Convert(element, first), b_.Convert(element, Lanes(second)));
}

void StatementEmitter::PerLane(gimple* statement, tree mask) {
  std::map<tree, LaneArray> arrays;
  for (const tree operand : OperandsOf(statement))
    if (analysis_.ShapeOf(operand).varying) arrays.try_emplace(operand, b_, Lanes(operand));
  const tree result = gimple_store_p(statement) ? NULL_TREE : gimple_get_lhs(statement);
  const tree element = result == NULL_TREE ? NULL_TREE : LaneType(TREE_TYPE(result));
  if (result != NULL_TREE) arrays.try_emplace(result, b_, build_zero_cst(b_.VectorOf(element)));
  ForEachLane(b_, mask, [&](tree lane) {
    const tree value = Copy(statement, [&](tree name) {
      const Shape shape = analysis_.ShapeOf(name);
      if (shape.uniform()) return Base(name);
      return b_.Cast(TREE_TYPE(name), shape.varying ? b_.Read(arrays.at(name).At(lane))
                                                    : b_.AtLane(Base(name), shape.stride, lane));
    });
    if (result != NULL_TREE) b_.Write(arrays.at(result).At(lane), b_.Cast(element, value));
  });
  if (result != NULL_TREE) Define(result, b_.Read(arrays.at(result).Whole()));
}

// ---- Memory

void StatementEmitter::Contiguous(gimple* statement, tree mask) {
  const tree access = AccessOf(statement);
  const int64_t stride = analysis_.ShapeOf(TREE_OPERAND(access, 0)).stride;
  const unsigned last = b_.lanes() - 1;
  const auto by_address = [&](tree lanes) {
    if (stride > 0) return lanes;
    return b_.Permute(lanes, lanes, [&](unsigned lane) { return last - lane; });
  };
  const int64_t offset = stride > 0 ? 0 : stride * last;
  if (stride < 0) mask = b_.NonZero(by_address(b_.MaskToInts(mask)));
  if (gimple_store_p(statement))
    Move(access, offset, mask, by_address(Lanes(gimple_assign_rhs1(statement))));
  else
    Define(gimple_assign_lhs(statement), by_address(Move(access, offset, mask, NULL_TREE)));
}

// The masks leave out the elements between the lanes' own, which may lie beyond a buffer.
void StatementEmitter::Strided(gimple* load, tree mask) {
  const tree access = AccessOf(load);
  const int64_t bytes = int_size_in_bytes(TREE_TYPE(access));
  const unsigned step = analysis_.ShapeOf(TREE_OPERAND(access, 0)).stride / bytes;
  const unsigned lanes = b_.lanes();
  const tree ints = b_.MaskToInts(mask);
  tree result = NULL_TREE;
  for (unsigned part = 0; part < step; ++part) {
    const tree spread = b_.Permute(ints, build_zero_cst(TREE_TYPE(ints)), [&](unsigned i) {
      const unsigned element = part * lanes + i;
      return element % step == 0 ? element / step : lanes;
    });
    const tree loaded = Move(access, part * lanes * bytes, b_.NonZero(spread), NULL_TREE);
    // The first permutation takes the lanes of two parts, and each later one adds a part.
    result = part == 0 ? loaded : b_.Permute(result, loaded, [&](unsigned lane) {
      if (lane * step / lanes == part) return lanes + lane * step % lanes;
      return part == 1 ? lane * step % lanes : lane;
    });
  }
  Define(gimple_assign_lhs(load), result);
}

// Each round of two-vector permutations moves one bit between the field's and the lane's number.
void StatementEmitter::Group(const AccessGroup& group, tree mask) {
  const tree access = AccessOf(group.fields[0]);
  const unsigned count = group.fields.size();
  const unsigned lanes = b_.lanes();
  const tree ints = b_.MaskToInts(mask);
  const auto move = [&](unsigned part, tree value) {
    const tree spread =
        b_.Permute(ints, ints, [&](unsigned i) { return (part * lanes + i) / count; });
    return Move(access, part * lanes * int_size_in_bytes(TREE_TYPE(access)), b_.NonZero(spread),
                value);
  };
  const bool stores = gimple_store_p(group.leader);
  std::vector<tree> vectors;
  for (unsigned i = 0; i < count; ++i)
    vectors.push_back(stores ? Lanes(gimple_assign_rhs1(group.fields[i])) : move(i, NULL_TREE));
  for (unsigned round = 1; round < count; round *= 2) {
    const std::vector<tree> in = vectors;
    for (unsigned pair = 0; pair < count / 2; ++pair) {
      for (unsigned odd = 0; odd < 2; ++odd) {
        if (stores)
          vectors[2 * pair + odd] = b_.Permute(in[pair], in[pair + count / 2], [&](unsigned i) {
            return (odd * lanes + i) / 2 + i % 2 * lanes;
          });
        else
          vectors[pair + odd * count / 2] =
              b_.Permute(in[2 * pair], in[2 * pair + 1], [&](unsigned i) { return 2 * i + odd; });
      }
    }
  }
  for (unsigned i = 0; i < count; ++i) {
    if (stores)
      move(i, vectors[i]);
    else
      Define(gimple_assign_lhs(group.fields[i]), vectors[i]);
  }
}

tree StatementEmitter::Move(tree access, int64_t offset, tree mask, tree value) {
  const tree type = TREE_TYPE(access);
  const int64_t bytes = int_size_in_bytes(type);
  const tree element =
      bytes >= 4 ? LaneType(type)
                 : build_nonstandard_integer_type(bytes * BITS_PER_UNIT, TYPE_UNSIGNED(type));
  const tree vector = b_.VectorOf(element);
  const tree address = b_.Op(POINTER_PLUS_EXPR, ptr_type_node, Base(TREE_OPERAND(access, 0)),
                             size_int(int_cst_value(TREE_OPERAND(access, 1)) + offset));
  const bool loads = value == NULL_TREE;
  if (!loads) value = b_.Convert(element, value);
  // This argument gives the access its alias set and its alignment in bits.
  const tree alignment = build_int_cst(TREE_TYPE(TREE_OPERAND(access, 1)), BITS_PER_UNIT);
  tree result = NULL_TREE;
  if (bytes < 4 && (!b_.HasMaskRegisters() || bytes * b_.lanes() < 16))
    result = MoveByLane(vector, address, mask, value);
  else if (loads)
    result = b_.Call(IFN_MASK_LOAD, vector, {address, alignment, b_.MaskFor(vector, mask)});
  else
    b_.Call(IFN_MASK_STORE, NULL_TREE, {address, alignment, b_.MaskFor(vector, mask), value});
  return loads ? b_.Convert(LaneType(type), result) : NULL_TREE;
}

// Only AVX-512 can mask elements of one or two bytes, in vectors of at least 16 bytes.
tree StatementEmitter::MoveByLane(tree vector_type, tree address, tree mask, tree value) {
  const bool loads = value == NULL_TREE;
  const tree element = TREE_TYPE(vector_type);
  const tree lanes = b_.Variable(loads ? build_zero_cst(vector_type) : value);
  const auto move = [&](tree ours, tree memory) {
    b_.Write(loads ? ours : memory, b_.Read(loads ? memory : ours));
  };
  const auto each_lane = [&] {
    const LaneArray array(b_, b_.Read(lanes));
    ForEachLane(b_, mask, [&](tree lane) {
      const tree pointer =
          b_.Cast(ptr_type_node, b_.AtLane(address, int_size_in_bytes(element), lane));
      move(array.At(lane), SimdBuilder::Memory(element, pointer, 0));
    });
    b_.Write(lanes, b_.Read(array.Whole()));
  };
  const tree all = SimdBuilder::Unsigned((1U << b_.lanes()) - 1);
  b_.If(
      b_.Test(EQ_EXPR, b_.MaskToBits(mask), all), Odds::kLikely,
      [&] { move(lanes, SimdBuilder::Memory(vector_type, address, 0)); },
      [&] { b_.If(b_.Any(mask), Odds::kLikely, each_lane); });
  return b_.Read(lanes);
}

}  // namespace warpsmith::host
