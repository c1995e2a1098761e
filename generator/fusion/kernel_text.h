// Writes one kernel's CUDA text: statements for its values, its parameters and its launch. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "generator/fusion/groups.h"
#include "generator/fusion/program.h"

namespace warpsmith::fusion {

// Returns the text that combines two values of a reduction or scan: sum, prod, max, min, fmax or
// fmin.
std::string CombineText(const std::string& reduction, Dtype dtype, const std::string& a,
                        const std::string& b);
// Returns the value that leaves any other unchanged in such a reduction, or in argmax or argmin.
std::string IdentityText(const std::string& reduction, Dtype dtype);
// Returns the condition under which argmax or argmin prefers `value` to the earlier `best`. Both
// prefer the first NaN to every number. The arguments are names.
std::string IsBetterText(bool largest, Dtype dtype, const std::string& value,
                         const std::string& best);
// Returns a type for accumulators of a compute type that warp shuffles accept.
std::string AccumulatorType(Dtype dtype);
// Returns a call that reduces `value` over the threads of a row, which all get the result.
std::string AllReduceText(const std::string& reduction, Dtype dtype, const std::string& value,
                          int64_t threads);

// Returns the innermost loops of a window, which its text unrolls.
std::span<const Index> UnrolledLoops(const Value& window);

class KernelText {
 public:
  // `locals` are the names that the caller's own statements declare. The arguments outlive this.
  KernelText(Program& program, const Group& group, const std::vector<std::string>& locals);

  [[nodiscard]] Program& program() const { return *program_; }
  [[nodiscard]] const Values& values() const { return group_->values; }
  // Counts the statements of the first function, which is the path that the timed cases take.
  [[nodiscard]] TrafficCounter& traffic() { return traffic_; }
  // Returns a placeholder for the type of the kernel's indices. EndKernel replaces it with `int` if
  // every covered expression fits that type at all sizes in range, and otherwise with `int64_t`.
  [[nodiscard]] const std::string& index_type() const { return index_type_; }
  // IndexText covers what it prints. A caller must cover the largest value of any index arithmetic
  // that it writes itself, such as a loop's last increment or a padded grid's last position.
  void Cover(const Index& index);
  // Returns a name for a local variable.
  std::string Fresh(const std::string& wanted) {
    return *locals_.insert(names_.Fresh(wanted)).first;
  }

  // Adds `constexpr int name = value;` before the kernel's functions.
  void Constant(const std::string& name, int64_t value);
  // Adds the definition of a function after the constants so far.
  void AddHelper(const std::string& definition) { constants_ += definition; }
  void Line(const std::string& text);
  // Opens a braced scope. Bindings and emitted values last until it is closed.
  void Open(const std::string& head);
  void Else();
  void Close();
  // Emits `first` under the condition that it returns, and `second` otherwise. An empty condition
  // holds.
  void Branch(const std::function<std::string()>& first, const std::function<void()>& second);
  // Declares a loop variable of the group under its own name.
  void Declare(const std::string& variable, const std::string& text);
  void Bind(const std::string& variable, const std::string& text);
  void Define(ValueId id, const std::string& text);
  void DefineAnchor(const std::string& text);
  // Gives an operation its fast form, even if the candidate does not use fast math.
  void UseFastForm(ValueId id) { fast_forms_.insert(id); }
  // Makes a load read an array of vectors instead of memory. Within a loop over `e`, its element
  // is the one at `position + e`.
  void Stage(ValueId load, const std::string& vectors, const Index& position);
  // Makes a load read `pointer[offset]`, where the pointer holds the rest of its address.
  void Rebase(ValueId load, const std::string& pointer, const Index& offset);
  // Returns the pointer and the offset of a load in this scope.
  std::pair<std::string, Index> AddressOf(ValueId load);
  [[nodiscard]] bool IsStaged(ValueId load) const;
  [[nodiscard]] bool IsBound(const std::string& variable) const;
  [[nodiscard]] bool IsDefined(ValueId id) const;
  // Returns whether the value's variables are bound and its reductions are complete.
  [[nodiscard]] bool IsComputable(ValueId id) const;
  [[nodiscard]] bool ReductionsAreComplete(ValueId id) const;

  // Each emits the statements that its result needs. All variables in it must be bound.
  std::string IndexText(const Index& index);
  // Returns the index in parentheses unless it is a single name or number.
  std::string Operand(const Index& index);
  // Returns the test that all the indices are non-negative.
  std::string ConditionText(const std::vector<Index>& non_negative);
  std::string Expression(ValueId id);
  // Returns a name or a literal for the value.
  std::string Name(ValueId id);
  // Returns the text that converts between a buffer's dtype and its compute type.
  [[nodiscard]] std::string Loaded(NodeId node, const std::string& element) const;
  [[nodiscard]] std::string Stored(NodeId node, const std::string& value) const;
  void EmitStore(const Store& store);
  // Emits the statement that adds an element to the total of a sum, prod, max or min.
  // A sum or product skips the element unless `condition` holds. An empty condition holds.
  void Accumulate(const std::string& reduction, const std::string& total, ValueId element,
                  const std::string& condition = "");
  // Does the same for a total of the element's own type, with an FMA where that is allowed.
  void AddTerm(const std::string& reduction, const std::string& total, ValueId element);

  // Returns the values that the roots need whatever their branches select, in ascending order.
  [[nodiscard]] std::vector<ValueId> Unconditional(std::span<const ValueId> roots) const;
  // Emits those of them that are computable now, so that a following loop does not repeat them.
  void Hoist(std::span<const ValueId> roots);

  // Returns the parameter for a node's buffer.
  std::string Buffer(NodeId node);

  // Moves the statements so far into a device function that has the kernel's parameters and the
  // given ones. Returns the start of a call, to which the caller appends its arguments and ");".
  std::string EndFunction(const std::string& name, const std::string& parameters,
                          const std::string& comment);
  // Returns whether the first function uses a size that is the same in all timed cases.
  [[nodiscard]] bool HasFixedSizes() const { return !fixed_sizes_.empty(); }
  // Emits a call of the first function. If `specialize` is set and the sizes are those of the timed
  // cases, it passes them as constants.
  void Call(const std::string& call, bool specialize);
  // Makes the remaining statements the kernel, and adds it and its launch to the program.
  void EndKernel(const std::string& name, const std::string& comment, LaunchSpec launch);
  // Sets the occupancy that ptxas aims at. Without it, ptxas may spill in order to fit more blocks.
  void SetBlocksPerMultiprocessor(int64_t blocks) {
    launch_bounds_ = "kThreads, " + std::to_string(blocks);
  }

 private:
  struct Scope {
    std::map<std::string, std::string> atoms;  // Variables by name, and divisions by key.
    std::map<ValueId, std::string> values;
    std::map<ValueId, std::pair<std::string, Index>> staged, rebased;
  };
  struct Parameter {
    int order = 0;
    std::string type, name, argument;
  };

  std::string AddParameter(int order, const std::string& type, const std::string& argument);
  std::string AtomText(const Atom& atom);
  std::string LoadText(ValueId load);
  std::string OperationText(ValueId id);
  // Returns the test that a value equals a position, or "" if `equality` is no such test.
  std::string PositionTestText(const Value& equality);
  [[nodiscard]] bool IsContractible(ValueId product) const;
  std::string FmaText(ValueId product, const std::string& addend);
  std::string EmitBranch(const Value& branch);
  std::string EmitWindow(const Value& window);
  std::string Assign(ValueId id, const std::string& text);

  Program* program_;
  const Group* group_;
  TrafficCounter traffic_;
  Identifiers names_;
  Identifiers shared_names_;  // The names that every function of the kernel starts with.
  std::set<std::string> locals_;
  int temporaries_ = 0;
  std::vector<size_t> uses_;
  std::set<ValueId> fast_forms_;
  std::vector<Scope> scopes_ = {{}};
  std::vector<Parameter> parameters_;
  std::map<std::string, int64_t> fixed_sizes_;  // The key is a parameter's name.
  std::string index_type_ = "@i@";
  bool wide_indices_ = false;
  std::string launch_bounds_ = "kThreads";
  std::string constants_, functions_, body_;
};

}  // namespace warpsmith::fusion
