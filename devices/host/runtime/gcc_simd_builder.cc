#include "devices/host/runtime/gcc_simd_builder.h"

// g++'s headers need this order.
// clang-format off
#include <cfgcleanup.h>
#include <predict.h>
#include <tree-into-ssa.h>
#include <tree-vector-builder.h>
// clang-format on

namespace warpsmith::host {
namespace {

profile_probability Probability(Odds odds) {
  if (odds == Odds::kRare) return profile_probability::very_unlikely();
  return odds == Odds::kEven ? profile_probability::even()
                             : profile_probability::guessed_always().apply_scale(9, 10);
}

// GIMPLE has no operation that collects the sign bits of a vector.
tree SignBitsFunction(unsigned lanes) {
  const char* name = lanes == 8 ? "__builtin_ia32_movmskps256" : "__builtin_ia32_movmskps";
  for (unsigned code = 0;; ++code) {
    const tree function = targetm.builtin_decl(code, true);
    gcc_assert(function != error_mark_node);
    if (function != NULL_TREE && id_equal(DECL_NAME(function), name)) return function;
  }
}

tree IntegerOfSameSize(tree vector_type) {
  return build_nonstandard_integer_type(tree_to_uhwi(TYPE_SIZE(TREE_TYPE(vector_type))), false);
}

}  // namespace

unsigned VectorBytes() { return TARGET_AVX512VL ? 64 : 32; }

tree LaneType(tree scalar) {
  if (TYPE_MODE(scalar) == SFmode && SCALAR_FLOAT_TYPE_P(scalar)) return float_type_node;
  if (TYPE_MODE(scalar) == DFmode && SCALAR_FLOAT_TYPE_P(scalar)) return double_type_node;
  if (!INTEGRAL_TYPE_P(scalar) && !POINTER_TYPE_P(scalar)) return NULL_TREE;
  const unsigned bits = TYPE_PRECISION(scalar);
  if (bits == 64) return TYPE_UNSIGNED(scalar) ? long_unsigned_type_node : long_integer_type_node;
  if (bits > 32) return NULL_TREE;
  return bits == 32 && TYPE_UNSIGNED(scalar) ? unsigned_type_node : integer_type_node;
}

SimdBuilder::SimdBuilder(function* of, unsigned lanes) : function_(of), lanes_(lanes) {
  free_dominance_info(CDI_DOMINATORS);
  free_dominance_info(CDI_POST_DOMINATORS);
  first_ = block_ = NewBlock(ENTRY_BLOCK_PTR_FOR_FN(of)->count);
}

void SimdBuilder::Finish(tree result) {
  Return(result);
  basic_block entry = ENTRY_BLOCK_PTR_FOR_FN(function_);
  remove_edge(single_succ_edge(entry));
  make_single_succ_edge(entry, first_, EDGE_FALLTHRU);
  delete_unreachable_blocks();
  calculate_dominance_info(CDI_DOMINATORS);
  fix_loop_structure(nullptr);
  update_max_bb_count();
  mark_virtual_operands_for_renaming(function_);
  update_ssa(TODO_update_ssa);
}

void ClearFunction(function* of) { SimdBuilder(of, 0).Finish(SimdBuilder::Unsigned(0)); }

// ---- Statements

void SimdBuilder::Append(gimple_seq statements) {
  gimple_stmt_iterator at = gsi_last_bb(block_);
  gsi_insert_seq_after(&at, statements, GSI_NEW_STMT);
}

void SimdBuilder::Add(gimple* statement) {
  gimple_stmt_iterator at = gsi_last_bb(block_);
  gsi_insert_after(&at, statement, GSI_NEW_STMT);
}

tree SimdBuilder::Op(tree_code code, tree type, tree a, tree b, tree c) {
  gimple_seq statements = nullptr;
  const tree result = c != NULL_TREE   ? gimple_build(&statements, code, type, a, b, c)
                      : b != NULL_TREE ? gimple_build(&statements, code, type, a, b)
                                       : gimple_build(&statements, code, type, a);
  Append(statements);
  return result;
}

tree SimdBuilder::Cast(tree type, tree scalar) {
  return useless_type_conversion_p(type, TREE_TYPE(scalar)) ? scalar : Op(NOP_EXPR, type, scalar);
}

tree SimdBuilder::AtLane(tree base, int64_t stride, tree lane) {
  const tree word = build_nonstandard_integer_type(TYPE_PRECISION(TREE_TYPE(base)), true);
  return Op(PLUS_EXPR, word, Cast(word, base),
            Op(MULT_EXPR, word, Cast(word, lane), build_int_cst(word, stride)));
}

tree SimdBuilder::Call(internal_fn function, tree type, const std::vector<tree>& arguments) {
  auto_vec<tree> list;
  for (const tree argument : arguments) list.safe_push(argument);
  gcall* call = gimple_build_call_internal_vec(function, list);
  gimple_call_set_nothrow(call, true);
  if (type != NULL_TREE) gimple_call_set_lhs(call, make_ssa_name(type));
  Add(call);
  return gimple_call_lhs(call);
}

tree SimdBuilder::Memory(tree type, tree pointer, int64_t offset) {
  const tree any = build_pointer_type_for_mode(char_type_node, ptr_mode, true);
  return fold_build2(MEM_REF, build_aligned_type(type, BITS_PER_UNIT), pointer,
                     build_int_cst(any, offset));
}

tree SimdBuilder::Variable(tree initial) {
  const tree variable = create_tmp_reg(TREE_TYPE(initial));
  Write(variable, initial);
  return variable;
}

tree SimdBuilder::Read(tree place) {
  const tree value = make_ssa_name(TYPE_MAIN_VARIANT(TREE_TYPE(place)));
  Write(value, place);
  return value;
}

// ---- Control flow

basic_block SimdBuilder::NewBlock(profile_count count) const {
  basic_block block = create_empty_bb(EXIT_BLOCK_PTR_FOR_FN(function_)->prev_bb);
  add_bb_to_loop(block, loops_for_fn(function_)->tree_root);
  block->count = count;
  return block;
}

void SimdBuilder::Branch(tree condition, profile_probability probability, basic_block yes,
                         basic_block no) {
  Add(gimple_build_cond(NE_EXPR, condition, build_zero_cst(TREE_TYPE(condition)), NULL_TREE,
                        NULL_TREE));
  make_edge(block_, yes, EDGE_TRUE_VALUE)->probability = probability;
  make_edge(block_, no, EDGE_FALSE_VALUE)->probability = probability.invert();
}

void SimdBuilder::If(tree condition, Odds odds, const std::function<void()>& then,
                     const std::function<void()>& otherwise) {
  const profile_count count = block_->count;
  basic_block yes = NewBlock(count.apply_probability(Probability(odds)));
  basic_block no = otherwise ? NewBlock(count - yes->count) : nullptr;
  basic_block join = NewBlock(count);
  Branch(condition, Probability(odds), yes, otherwise ? no : join);
  const auto fill = [&](basic_block arm, const std::function<void()>& body) {
    block_ = arm;
    body();
    make_single_succ_edge(block_, join, EDGE_FALLTHRU);
  };
  fill(yes, then);
  if (otherwise) fill(no, otherwise);
  block_ = join;
}

void SimdBuilder::DoWhile(Odds odds, const std::function<tree()>& body) {
  const profile_count count = block_->count;
  basic_block header = NewBlock(odds == Odds::kLikely ? count.apply_scale(10, 1) : count);
  make_single_succ_edge(block_, header, EDGE_FALLTHRU);
  block_ = header;
  const tree again = body();
  basic_block exit = NewBlock(count);
  Branch(again, Probability(odds), header, exit);
  block_ = exit;
}

void SimdBuilder::Return(tree value) {
  Add(gimple_build_return(value));
  make_single_succ_edge(block_, EXIT_BLOCK_PTR_FOR_FN(function_), 0);
  Unreachable();
}

void SimdBuilder::Unreachable() { block_ = NewBlock(block_->count); }

// ---- Vectors

void SimdBuilder::WithLanes(unsigned lanes, const std::function<void()>& body) {
  std::swap(lanes, lanes_);
  body();
  lanes_ = lanes;
}

tree SimdBuilder::Splat(tree element, tree scalar) {
  gimple_seq statements = nullptr;
  scalar = Cast(element, scalar);
  if (!CONSTANT_CLASS_P(scalar) && TREE_CODE(scalar) != SSA_NAME) scalar = Read(scalar);
  const tree result = gimple_build_vector_from_val(&statements, VectorOf(element), scalar);
  Append(statements);
  return result;
}

tree SimdBuilder::Constant(tree element, const std::function<int64_t(unsigned)>& value) const {
  tree_vector_builder elements(VectorOf(element), lanes_, 1);
  for (unsigned lane = 0; lane < lanes_; ++lane)
    elements.quick_push(build_int_cst(element, value(lane)));
  return elements.build();
}

tree SimdBuilder::Convert(tree element, tree vector) {
  const tree from = TREE_TYPE(TREE_TYPE(vector));
  if (useless_type_conversion_p(element, from)) return vector;
  if (TYPE_MODE(element) == TYPE_MODE(from))
    return Op(VIEW_CONVERT_EXPR, VectorOf(element), vector);
  return Call(IFN_VEC_CONVERT, VectorOf(element), {vector});
}

tree SimdBuilder::Permute(tree a, tree b, const std::function<int64_t(unsigned)>& source) {
  return Op(VEC_PERM_EXPR, TREE_TYPE(a), a, b, Constant(IntegerOfSameSize(TREE_TYPE(a)), source));
}

// ---- Masks

tree SimdBuilder::ConvertMask(tree type, tree mask) {
  if (useless_type_conversion_p(type, TREE_TYPE(mask))) return mask;
  // Without mask registers, a mask's lanes are as wide as those of its operands.
  const tree from = VectorOf(IntegerOfSameSize(TREE_TYPE(mask)));
  const tree ints = Convert(IntegerOfSameSize(type), Op(VIEW_CONVERT_EXPR, from, mask));
  return Op(NE_EXPR, type, ints, build_zero_cst(TREE_TYPE(ints)));
}

tree SimdBuilder::MaskFor(tree vector_type, tree mask) {
  return ConvertMask(truth_type_for(vector_type), mask);
}

tree SimdBuilder::Compare(tree_code code, tree a, tree b) {
  return ConvertMask(mask_type(), Op(code, truth_type_for(TREE_TYPE(a)), a, b));
}

tree SimdBuilder::Select(tree mask, tree a, tree b) {
  return Op(VEC_COND_EXPR, TREE_TYPE(a), MaskFor(TREE_TYPE(a), mask), a, b);
}

tree SimdBuilder::MaskToInts(tree mask) {
  const tree ints = VectorOf(integer_type_node);
  return Select(mask, build_minus_one_cst(ints), build_zero_cst(ints));
}

tree SimdBuilder::MaskToBits(tree mask) {
  if (HasMaskRegisters())
    return Cast(unsigned_type_node,
                Op(VIEW_CONVERT_EXPR, build_nonstandard_integer_type(lanes_, true), mask));
  if (sign_bits_ == NULL_TREE) sign_bits_ = SignBitsFunction(lanes_);
  gcall* call =
      gimple_build_call(sign_bits_, 1, Op(VIEW_CONVERT_EXPR, VectorOf(float_type_node), mask));
  gimple_call_set_lhs(call, make_ssa_name(integer_type_node));
  Add(call);
  return Cast(unsigned_type_node, gimple_call_lhs(call));
}

tree SimdBuilder::BitsToMask(tree bits) {
  if (HasMaskRegisters())
    return Op(VIEW_CONVERT_EXPR, mask_type(),
              Cast(build_nonstandard_integer_type(lanes_, true), bits));
  const tree each = Constant(integer_type_node, [](unsigned lane) { return 1 << lane; });
  return NonZero(Op(BIT_AND_EXPR, TREE_TYPE(each), Splat(integer_type_node, bits), each));
}

tree SimdBuilder::LowestBit(tree bits) {
  return Cast(unsigned_type_node, Call(IFN_CTZ, integer_type_node, {bits}));
}

tree SimdBuilder::WithoutLowestBit(tree bits) {
  return Op(BIT_AND_EXPR, unsigned_type_node, bits,
            Op(MINUS_EXPR, unsigned_type_node, bits, Unsigned(1)));
}

}  // namespace warpsmith::host
