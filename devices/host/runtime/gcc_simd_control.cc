#include "devices/host/runtime/gcc_simd_control.h"

#include "devices/host/runtime/gcc_simd_statements.h"

// g++'s headers need this order.
// clang-format off
#include <tree-dfa.h>
#include <tree-eh.h>
// clang-format on

namespace warpsmith::host {
namespace {

// A region of this many statements runs even with an empty mask, which saves a branch.
constexpr unsigned kMaxUnguardedStatements = 24;
// With a smaller divisor, the passes have so few lanes that scalar code is faster.
constexpr int kMinDivisor = 4;
constexpr int kPrefetchIterations = 4;
// A loop with more accesses already keeps enough cache misses in flight.
constexpr size_t kMaxPrefetches = 8;

bool IsHeader(basic_block block) { return block->loop_father->header == block; }

bool IsBackEdge(edge way) {
  return IsHeader(way->dest) && way->src == way->dest->loop_father->latch;
}

std::vector<edge> EdgesFrom(basic_block block) {
  if (block->succs == nullptr) return {};
  return {block->succs->begin(), block->succs->end()};
}

// A grid-stride loop jumps kilobytes between iterations, which the CPU's prefetchers do not follow.
std::vector<const gimple*> PrefetchedAccesses(const ThreadAnalysis& analysis,
                                              const class loop* cycle) {
  std::vector<const gimple*> accesses;
  if (cycle->inner != nullptr) return accesses;
  for (basic_block block : analysis.blocks()) {
    if (block->loop_father != cycle) continue;
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
      if (AccessOf(gsi_stmt(at)) != NULL_TREE &&
          analysis.MethodOf(gsi_stmt(at)) == Method::kContiguous)
        accesses.push_back(gsi_stmt(at));
  }
  if (accesses.size() > kMaxPrefetches) accesses.clear();
  return accesses;
}

// ---- The nesting of blocks

struct Region {
  std::vector<basic_block> nested;
  // For a loop's header, these blocks follow the loop.
  std::vector<basic_block> after_loop;
  // Every lane that finishes the parent arrives here.
  bool keeps_mask = false;
  // The region may run with an empty mask, and has this many statements.
  bool harmless = true;
  unsigned statements = 0;
};

class RegionTree {
 public:
  explicit RegionTree(const ThreadAnalysis& analysis) : analysis_(analysis) {
    const std::vector<basic_block>& blocks = analysis.blocks();
    for (size_t i = 1; i < blocks.size(); ++i) Attach(blocks[i]);
    Visit(blocks[0]);
  }

  const Region& operator[](basic_block block) const { return regions_.at(block); }

 private:
  void Attach(basic_block block) {
    basic_block parent = get_immediate_dominator(CDI_DOMINATORS, block);
    if (IsFaultBlock(block)) {
      regions_[parent].nested.insert(regions_[parent].nested.begin(), block);
      return;
    }
    const class loop* left = nullptr;
    for (const class loop* cycle = parent->loop_father; !flow_bb_inside_loop_p(cycle, block);
         cycle = loop_outer(cycle))
      left = cycle;
    (left != nullptr ? regions_[left->header].after_loop : regions_[parent].nested)
        .push_back(block);
  }

  // Returns the blocks that the region's lanes enter outside it. A back edge leaves the region.
  std::set<basic_block> Visit(basic_block block) {
    Region& region = regions_[block];
    Measure(block, region);
    std::set<basic_block> targets;
    for (edge out : EdgesFrom(block)) targets.insert(out->dest);
    const auto visit_all = [&](const std::vector<basic_block>& children) {
      for (basic_block child : children) {
        targets.erase(child);
        Region& inner = regions_[child];
        inner.keeps_mask = targets.empty();
        targets.merge(Visit(child));
        region.harmless &= inner.harmless;
        region.statements += inner.statements;
      }
    };
    visit_all(region.nested);
    if (IsHeader(block)) targets.erase(block);
    visit_all(region.after_loop);
    return targets;
  }

  void Measure(basic_block block, Region& region) const {
    region.harmless = !IsHeader(block) && EDGE_COUNT(block->succs) > 0;
    for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at)) {
      gimple* statement = gsi_stmt(at);
      if (!is_gimple_assign(statement) && !is_gimple_call(statement)) continue;
      ++region.statements;
      const Method method = analysis_.MethodOf(statement);
      region.harmless &= method == Method::kVector || method == Method::kLaunchValue ||
                         method == Method::kThreadX ||
                         (method == Method::kScalar && is_gimple_assign(statement) &&
                          AccessOf(statement) == NULL_TREE && !gimple_could_trap_p(statement));
    }
    // An affine phi node takes its base from the edge that ran, so that edge needs a lane.
    for (edge out : EdgesFrom(block)) {
      region.harmless &= !IsBackEdge(out);
      for (gphi* phi : PhisOf(out->dest))
        region.harmless &= analysis_.ShapeOf(gimple_phi_result(phi)).varying;
    }
  }

  const ThreadAnalysis& analysis_;
  std::map<basic_block, Region> regions_;
};

// ---- Speculation

// Emits the speculations of one pass, and narrows the pass's mask where they fail.
class Speculator {
 public:
  struct Division {
    tree dividend;
    tree divisor;
    tree quotient;
    tree remainder;
  };

  Speculator(SimdBuilder& builder, tree mask)
      : b_(builder), mask_(builder.Variable(mask)), deferred_(builder.Variable(b_.Unsigned(0))) {}

  tree mask() { return b_.Read(mask_); }
  tree deferred_bits() { return b_.Read(deferred_); }

  // Returns the base of the widened value.
  tree Extend(tree type, tree base, int64_t stride) {
    const tree narrow = TREE_TYPE(base);
    const tree limit = int_const_binop(
        MINUS_EXPR,
        stride > 0 ? TYPE_MAX_VALUE(LaneType(narrow)) : TYPE_MIN_VALUE(LaneType(narrow)),
        build_int_cst(LaneType(narrow), stride * (b_.lanes() - 1)));
    const tree wraps =
        b_.Test(stride > 0 ? GT_EXPR : LT_EXPR, base, wide_int_to_tree(narrow, wi::to_wide(limit)));
    const tree result = b_.Variable(b_.Cast(type, base));
    b_.If(wraps, Odds::kRare, [&] {
      const tree bits = b_.MaskToBits(mask());
      const tree lane = b_.LowestBit(bits);
      const tree value = b_.Cast(type, b_.Cast(narrow, b_.AtLane(base, stride, lane)));
      b_.Write(result, b_.Cast(type, b_.AtLane(value, -stride, lane)));
      Defer(bits, b_.WithoutLowestBit(bits));
    });
    return b_.Read(result);
  }

  // Divides the first active lane, and keeps the lanes that have its quotient. A shift or a mask
  // sets `floors`. `on_failure` runs where lanes are deferred.
  Division Divide(tree base, tree divisor, bool floors, const std::function<void()>& on_failure) {
    const tree type = TREE_TYPE(base);
    const tree word = unsigned_type_for(LaneType(type));
    const tree bits = b_.MaskToBits(mask());
    const tree lane = b_.LowestBit(bits);
    const tree value = b_.Cast(type, b_.AtLane(base, 1, lane));
    const tree quotient = floors ? b_.Op(RSHIFT_EXPR, type, value, b_.Unsigned(tree_log2(divisor)))
                                 : b_.Op(TRUNC_DIV_EXPR, type, value, divisor);
    const tree remainder =
        b_.Op(MINUS_EXPR, type, value, b_.Op(MULT_EXPR, type, quotient, divisor));
    tree agreeing = b_.Cast(word, b_.Op(MINUS_EXPR, type, divisor, remainder));
    if (!floors) {
      // The quotients of negative or wrapping numbers follow another pattern.
      const tree highest = b_.Op(MINUS_EXPR, word, b_.Cast(word, TYPE_MAX_VALUE(LaneType(type))),
                                 build_int_cst(word, b_.lanes()));
      const tree regular =
          b_.Op(BIT_AND_EXPR, boolean_type_node, b_.Test(LE_EXPR, b_.Cast(word, value), highest),
                b_.Test(GT_EXPR, divisor, build_zero_cst(type)));
      agreeing = b_.Op(COND_EXPR, word, regular, agreeing, build_one_cst(word));
    }
    const tree following = b_.Op(MINUS_EXPR, unsigned_type_node, b_.Unsigned(b_.lanes()), lane);
    b_.If(b_.Test(LT_EXPR, agreeing, b_.Cast(word, following)), Odds::kRare, [&] {
      on_failure();
      const tree end =
          b_.Op(PLUS_EXPR, unsigned_type_node, lane, b_.Cast(unsigned_type_node, agreeing));
      const tree beyond = b_.Op(LSHIFT_EXPR, unsigned_type_node, b_.Unsigned(~0U), end);
      Defer(bits, b_.Op(BIT_AND_EXPR, unsigned_type_node, bits, beyond));
    });
    return {base, divisor, quotient, b_.Cast(type, b_.AtLane(remainder, -1, lane))};
  }

 private:
  void Defer(tree active_bits, tree bits) {
    b_.Write(deferred_, b_.Op(BIT_IOR_EXPR, unsigned_type_node, deferred_bits(), bits));
    b_.Write(mask_, b_.BitsToMask(b_.Op(BIT_XOR_EXPR, unsigned_type_node, active_bits, bits)));
  }

  SimdBuilder& b_;
  tree mask_;
  tree deferred_;
};

// ---- Blocks and edges

class ControlEmitter {
 public:
  ControlEmitter(function* of, const ThreadAnalysis& analysis, unsigned lanes)
      : analysis_(analysis), regions_(analysis), b_(of, lanes), values_(analysis, b_) {}

  void EmitRow(tree threads) {
    for (basic_block block : analysis_.blocks())
      for (gimple_stmt_iterator at = gsi_start_bb(block); !gsi_end_p(at); gsi_next(&at))
        if (is_gimple_assign(gsi_stmt(at)) &&
            analysis_.MethodOf(gsi_stmt(at)) == Method::kLaunchValue)
          values_.Emit(gsi_stmt(at), NULL_TREE);
    const tree next = b_.Variable(b_.Unsigned(0));
    b_.DoWhile(Odds::kLikely, [&] {
      first_thread_ = b_.Read(next);
      has_stored_ = b_.Variable(boolean_false_node);
      const tree indices = b_.Op(PLUS_EXPR, b_.VectorOf(integer_type_node),
                                 b_.Splat(integer_type_node, first_thread_),
                                 b_.Constant(integer_type_node, [](unsigned i) { return i; }));
      EmitBlock(analysis_.blocks()[0],
                b_.Compare(LT_EXPR, indices, b_.Splat(integer_type_node, threads)));
      const tree end = b_.Op(PLUS_EXPR, unsigned_type_node, first_thread_, b_.Unsigned(b_.lanes()));
      b_.Write(next, end);
      return b_.Test(LT_EXPR, end, threads);
    });
    b_.Finish(threads);
  }

 private:
  // Collects the lanes that arrive at a block, and the values of its phi nodes.
  struct Arrival {
    tree mask = NULL_TREE;
    std::vector<tree> phis;
    // The first edge needs no blend, unless it is in more loops of the new code than this.
    unsigned depth = 0;
    bool has_edge = false;
    // For a loop's header, this boolean says whether a lane took the back edge.
    tree repeats = NULL_TREE;
  };

  bool IsVarying(gphi* phi) const { return analysis_.ShapeOf(gimple_phi_result(phi)).varying; }

  void AwaitArrivals(const std::vector<basic_block>& blocks) {
    for (basic_block block : blocks) {
      Arrival& arrival =
          arrivals_[block] = {b_.Variable(build_zero_cst(b_.mask_type())), {}, depth_};
      for (gphi* phi : PhisOf(block)) {
        const tree type = TREE_TYPE(gimple_phi_result(phi));
        arrival.phis.push_back(
            b_.Variable(build_zero_cst(IsVarying(phi) ? b_.VectorOf(LaneType(type)) : type)));
      }
    }
  }

  void TakeEdge(edge way, tree mask) {
    if (way->dest->index == EXIT_BLOCK) return;
    Arrival& arrival = arrivals_.at(way->dest);
    b_.Write(arrival.mask, b_.Op(BIT_IOR_EXPR, b_.mask_type(), b_.Read(arrival.mask), mask));
    if (IsBackEdge(way)) b_.Write(arrival.repeats, boolean_true_node);
    const bool blends = std::exchange(arrival.has_edge, true) || depth_ != arrival.depth;
    auto variable = arrival.phis.begin();
    for (gphi* phi : PhisOf(way->dest)) {
      const tree argument = gimple_phi_arg_def(phi, way->dest_idx);
      tree value = IsVarying(phi) ? values_.Lanes(argument) : values_.Base(argument);
      if (IsVarying(phi) && blends) value = b_.Select(mask, value, b_.Read(*variable));
      b_.Write(*variable++, value);
    }
  }

  // Returns the scalar condition under which all lanes take the edge, or null.
  tree UniformCondition(edge way) {
    const tree condition = ConditionOf(way->src);
    if (condition == NULL_TREE || !analysis_.ShapeOf(condition).uniform()) return NULL_TREE;
    return b_.Test((way->flags & EDGE_TRUE_VALUE) != 0 ? NE_EXPR : EQ_EXPR, values_.Base(condition),
                   boolean_false_node);
  }

  void TakeEdges(basic_block block, tree mask) {
    const tree condition = ConditionOf(block);
    for (edge out : EdgesFrom(block)) {
      if (condition == NULL_TREE) {
        TakeEdge(out, mask);
      } else if (!analysis_.ShapeOf(condition).uniform()) {
        tree taken = values_.Mask(condition);
        if ((out->flags & EDGE_FALSE_VALUE) != 0)
          taken = b_.Op(BIT_NOT_EXPR, b_.mask_type(), taken);
        TakeEdge(out, b_.Op(BIT_AND_EXPR, b_.mask_type(), mask, taken));
      } else if (loop_exit_edge_p(block->loop_father, out) && !IsFaultBlock(out->dest)) {
        b_.If(UniformCondition(out), Odds::kRare, [&] { TakeEdge(out, mask); });
      } else {
        TakeEdge(out, mask);  // Only EmitNested reads the result, under the same condition.
      }
    }
  }

  void EmitNested(basic_block block, tree parent_mask, bool after_loop) {
    const Region& region = regions_[block];
    const Odds odds = IsFaultBlock(block) ? Odds::kRare : Odds::kLikely;
    const auto emit = [&](tree mask) {
      if (IsHeader(block))
        EmitLoop(block, mask);
      else
        EmitBlock(block, mask);
    };
    if (region.keeps_mask) return emit(parent_mask);
    if (single_pred_p(block) && !after_loop)
      if (const tree condition = UniformCondition(single_pred_edge(block)))
        return b_.If(condition, odds, [&] { emit(parent_mask); });
    const tree mask = b_.Read(arrivals_.at(block).mask);
    if (region.harmless && region.statements <= kMaxUnguardedStatements) return emit(mask);
    b_.If(b_.Any(mask), odds, [&] { emit(mask); });
  }

  void EmitLoop(basic_block header, tree mask) {
    AwaitArrivals(regions_[header].after_loop);
    for (const gimple* access : PrefetchedAccesses(analysis_, header->loop_father))
      previous_addresses_[access] = b_.Variable(size_zero_node);
    Arrival& arrival = arrivals_.at(header);
    arrival.depth = ++depth_;
    b_.DoWhile(Odds::kLikely, [&] {
      const tree active = analysis_.IsDivergent(header->loop_father) ? b_.Read(arrival.mask) : mask;
      b_.Write(arrival.mask, build_zero_cst(b_.mask_type()));
      arrival.has_edge = false;
      arrival.repeats = b_.Variable(boolean_false_node);
      EmitBlock(header, active);
      return b_.Read(arrival.repeats);
    });
    --depth_;
    for (basic_block block : regions_[header].after_loop) EmitNested(block, mask, true);
  }

  void EmitBlock(basic_block block, tree mask) {
    size_t i = 0;
    for (gphi* phi : PhisOf(block))
      values_.Define(gimple_phi_result(phi), b_.Read(arrivals_.at(block).phis[i++]));
    const size_t divisions = divisions_.size();
    EmitFrom(gsi_start_bb(block), mask, nullptr);
    divisions_.resize(divisions);
  }

  // Emits the rest of a block and the blocks nested in it. `speculator` is null unless a pass can
  // still defer lanes, which ends with its first store.
  void EmitFrom(gimple_stmt_iterator at, tree mask, Speculator* speculator) {
    basic_block block = gsi_bb(at);
    for (; !gsi_end_p(at); gsi_next(&at)) {
      gimple* statement = gsi_stmt(at);
      if (!is_gimple_assign(statement) && !is_gimple_call(statement)) continue;
      const Method method = analysis_.MethodOf(statement);
      const tree result = gimple_get_lhs(statement);
      if (method == Method::kExtension || method == Method::kDivision) {
        if (speculator == nullptr) return EmitPasses(at, mask);
        values_.Define(result, Speculate(statement, *speculator));
        mask = speculator->mask();
      } else if (method == Method::kThreadX) {
        values_.Define(result, b_.Cast(TREE_TYPE(result), first_thread_));
      } else if (method != Method::kLaunchValue) {
        if (previous_addresses_.count(statement) != 0) Prefetch(statement);
        values_.Emit(statement, mask);
      }
      if (gimple_store_p(statement)) {
        b_.Write(has_stored_, boolean_true_node);
        speculator = nullptr;
      }
    }
    AwaitArrivals(regions_[block].nested);
    TakeEdges(block, mask);
    for (basic_block child : regions_[block].nested) EmitNested(child, mask, false);
  }

  // Extrapolates the address from those of this iteration and the previous one.
  void Prefetch(const gimple* access) {
    const tree variable = previous_addresses_.at(access);
    const tree address = b_.Cast(sizetype, values_.Base(TREE_OPERAND(AccessOf(access), 0)));
    const tree previous = b_.Read(variable);
    b_.Write(variable, address);
    b_.If(b_.Test(NE_EXPR, previous, size_zero_node), Odds::kLikely, [&] {
      const tree step = b_.Op(MINUS_EXPR, sizetype, address, previous);
      const tree ahead = b_.Op(MULT_EXPR, sizetype, step, size_int(kPrefetchIterations));
      b_.Add(gimple_build_call(builtin_decl_explicit(BUILT_IN_PREFETCH), 1,
                               b_.Cast(ptr_type_node, b_.Op(PLUS_EXPR, sizetype, address, ahead))));
    });
  }

  void EmitPasses(gimple_stmt_iterator at, tree mask) {
    const tree remaining = b_.Variable(mask);
    ++depth_;
    b_.DoWhile(Odds::kRare, [&] {
      Speculator speculator(b_, b_.Read(remaining));
      EmitFrom(at, speculator.mask(), &speculator);
      const tree deferred = speculator.deferred_bits();
      b_.Write(remaining, b_.BitsToMask(deferred));
      return deferred;
    });
    --depth_;
  }

  tree Speculate(gimple* statement, Speculator& speculator) {
    const tree operand = gimple_assign_rhs1(statement);
    const tree base = values_.Base(operand);
    if (analysis_.MethodOf(statement) == Method::kExtension)
      return speculator.Extend(TREE_TYPE(gimple_assign_lhs(statement)), base,
                               analysis_.ShapeOf(operand).stride);
    const tree_code code = gimple_assign_rhs_code(statement);
    const bool floors = code == RSHIFT_EXPR || code == BIT_AND_EXPR;
    const tree divisor = values_.Base(DivisorOf(statement));
    const auto part = [&](const Speculator::Division& division) {
      return IsRemainder(statement) ? division.remainder : division.quotient;
    };
    for (const Speculator::Division& known : divisions_)
      if (!floors && known.dividend == base && operand_equal_p(known.divisor, divisor))
        return part(known);
    const Speculator::Division division = speculator.Divide(base, divisor, floors, [&] {
      const tree small = b_.Test(LT_EXPR, divisor, build_int_cst(TREE_TYPE(divisor), kMinDivisor));
      // Threads that have stored nothing can start again in scalar code.
      b_.If(b_.Test(GT_EXPR, small, b_.Read(has_stored_)), Odds::kRare,
            [&] { b_.Return(first_thread_); });
    });
    if (!floors) divisions_.push_back(division);
    return part(division);
  }

  const ThreadAnalysis& analysis_;
  const RegionTree regions_;
  SimdBuilder b_;
  StatementEmitter values_;
  std::map<basic_block, Arrival> arrivals_;
  // The divisions of the enclosing blocks, which `i / n` and `i % n` share.
  std::vector<Speculator::Division> divisions_;
  std::map<const gimple*, tree> previous_addresses_;
  unsigned depth_ = 0;
  tree first_thread_ = NULL_TREE;
  tree has_stored_ = NULL_TREE;
};

}  // namespace

void EmitVectorLoop(function* of, const ThreadAnalysis& analysis, unsigned lanes) {
  const tree threads = get_or_create_ssa_default_def(of, DECL_CHAIN(DECL_ARGUMENTS(of->decl)));
  ControlEmitter(of, analysis, lanes).EmitRow(threads);
}

}  // namespace warpsmith::host
