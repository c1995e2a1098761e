#include "generator/fusion/accumulators.h"

#include <fmt/format.h>

#include "generator/fusion/operations.h"

namespace warpsmith::fusion {

OnlineSoftmax PickOnlineSoftmax(const Program& program, const Group& group,
                                const std::string& scope, bool heuristic, Choices& choices) {
  if (!HasSoftmax(group) || !choices.PickFlag(scope + ".online_softmax", heuristic))
    return OnlineSoftmax::kNo;
  // The host device has only one form of `exp`.
  const bool fast = program.fast_math() ||
                    (!program.target().is_host() && choices.PickFlag(scope + ".fast_exp", true));
  return fast ? OnlineSoftmax::kWithFastExp : OnlineSoftmax::kYes;
}

Accumulators::Accumulators(KernelText& text, const RowPass& pass, Layout layout, int64_t chain,
                           OnlineSoftmax softmax, int64_t width)
    : text_(&text),
      pass_(&pass),
      layout_(layout),
      fast_exp_(softmax == OnlineSoftmax::kWithFastExp),
      width_(width) {
  // A longer sequence of float32 additions loses more precision than PyTorch's sums do.
  constexpr int64_t kLongestChain = 2048;
  for (const ValueId id : pass.reductions) {
    const Value& reduction = text.values()[id];
    Accumulator& added = accumulators_.emplace_back(id, text.values()[reduction.operands[0]].dtype);
    const bool position = reduction.name.starts_with("arg");
    const bool online = pass.rescaled_sums.contains(id);
    added.array =
        layout == Layout::kPerRow || (layout == Layout::kPerElement && !position && !online);
    added.wide = reduction.name == "sum" && added.dtype == Dtype::kFloat32 && chain > kLongestChain;
    const std::string type = added.wide ? "double" : AccumulatorType(added.dtype);
    // A finite start keeps exp(x - max) from being NaN where x is minus infinity.
    const std::string start = online ? fmt::format("std::numeric_limits<{}>::lowest()", type)
                                     : IdentityText(reduction.name, added.dtype);
    added.total =
        Declare("row_" + reduction.name.substr(position ? 3 : 0), type, start, added.array);
    if (position)
      added.extra = Declare("row_" + reduction.name, text.index_type(), "0", added.array);
    if (online) added.extra = Declare("row_sum", type, "0", added.array);
  }
}

std::string Accumulators::Declare(const std::string& name, const std::string& type,
                                  const std::string& start, bool array) {
  std::string fresh = text_->Fresh(name);
  // The host device checks the bounds of a plain array, which keeps g++ from vectorizing its loop.
  if (!array) {
    text_->Line(fmt::format("{} {} = {};", type, fresh, start));
  } else if (start == "0" || start == "0.0f") {
    text_->Line(fmt::format("vec<{}, kVec> {} = {{}};", type, fresh));
  } else {
    text_->Line(fmt::format("vec<{}, kVec> {};", type, fresh));
    text_->Line(fmt::format("for (int e = 0; e < kVec; ++e) {}[e] = {};", fresh, start));
  }
  return fresh;
}

std::string Accumulators::Exp(Dtype dtype, const std::string& argument) const {
  const char* single = fast_exp_ ? "fast_exp<true>" : "expf";
  return fmt::format("{}({})", dtype == Dtype::kFloat32 ? single : "exp", argument);
}

void Accumulators::BeginVector() {
  for (Accumulator& softmax : accumulators_)
    if (pass_->rescaled_sums.contains(softmax.id))
      // The elements that a mask skips keep this value, and add nothing.
      softmax.terms = Declare("terms", TypeName(softmax.dtype), "-INFINITY", true);
}

void Accumulators::EndVector() {
  for (const Accumulator& softmax : accumulators_)
    if (!softmax.terms.empty()) AddToSoftmax(softmax, softmax.terms + "[e]", true);
}

// The running maximum skips NaN and stays finite, so the step needs no branch. The sum records the
// special rows: it is NaN after a NaN, infinite after plus infinity, and 0 if all elements are
// minus infinity.
void Accumulators::AddToSoftmax(const Accumulator& softmax, const std::string& element,
                                bool whole_vector) {
  const char* suffix = softmax.array ? "[e]" : "";
  const std::string maximum = softmax.total + suffix;
  const std::string sum = softmax.extra + suffix;
  const std::string type = TypeName(softmax.dtype);
  const char* single = softmax.dtype == Dtype::kFloat32 ? "f" : "";
  const auto for_each = [&](const std::string& statement) {
    if (whole_vector) text_->Line("#pragma unroll");
    text_->Line((whole_vector ? "for (int e = 0; e < kVec; ++e) " : "") + statement);
  };
  const std::string earlier = text_->Fresh("earlier_max");
  text_->Line(fmt::format("const {} {} = {};", type, earlier, maximum));
  for_each(fmt::format("{0} = fmax{1}({0}, {2});", maximum, single, element));
  text_->Line(
      fmt::format("{0} = fmin{1}({0}, std::numeric_limits<{2}>::max());", maximum, single, type));
  text_->Line(fmt::format("{} *= {};", sum, Exp(softmax.dtype, earlier + " - " + maximum)));
  for_each(fmt::format("{} += {};", sum, Exp(softmax.dtype, element + " - " + maximum)));
}

void Accumulators::FinishSoftmax(const Accumulator& softmax, const RowThreads& threads) {
  const Dtype dtype = softmax.dtype;
  const char* suffix = softmax.array ? "[e]" : "";
  const char* loop = softmax.array ? "for (int e = 0; e < kVec; ++e) " : "";
  const std::string maximum = softmax.total + suffix;
  const std::string sum = softmax.extra + suffix;
  if (threads.per_row > 1) {
    const std::string own = text_->Fresh("thread_max");
    text_->Line(fmt::format("const {} {} = {};", TypeName(dtype), own, maximum));
    text_->Line(fmt::format("{} = {};", maximum, threads.AllReduce("fmax", dtype, own)));
    const std::string rescaled = fmt::format("{} * {}", sum, Exp(dtype, own + " - " + maximum));
    text_->Line(fmt::format("{} = {};", sum, threads.AllReduce("sum", dtype, rescaled)));
  }
  const std::string is_finite = fmt::format("{0} > 0 && {0} < INFINITY", sum);
  text_->Line("// The sum shows whether the true maximum is infinite or NaN.");
  text_->Line(fmt::format("{0}if (!({1})) {2} = {3} == 0 ? -INFINITY : {3};", loop, is_finite,
                          maximum, sum));
  text_->Define(softmax.id, maximum);
  for (const RescaledSum& result : pass_->rescaled_sums.at(softmax.id)) {
    std::string name = sum;
    // An element that equals an infinite maximum has the term NaN, unless the shift is finite.
    if (!result.finite_shift) {
      name = Declare("softmax_sum", TypeName(dtype), "NAN", softmax.array) + suffix;
      text_->Line(fmt::format("{}if ({}) {} = {};", loop, is_finite, name, sum));
    }
    text_->Define(result.id, name);
  }
}

void Accumulators::Update(const std::string& position, const std::string& is_new) {
  for (const Accumulator& accumulator : accumulators_) {
    const Value& reduction = text_->values()[accumulator.id];
    const std::string suffix = accumulator.array ? "[e]" : "";
    const std::string total = accumulator.total + suffix;
    if (accumulator.extra.empty()) {
      if (accumulator.wide || !is_new.empty())
        text_->Accumulate(reduction.name, total, reduction.operands[0], is_new);
      else
        text_->AddTerm(reduction.name, total, reduction.operands[0]);
      continue;
    }
    const std::string value = text_->Name(reduction.operands[0]);
    if (!accumulator.terms.empty()) {
      text_->Line(fmt::format("{}[e] = {};", accumulator.terms, value));
    } else if (reduction.name == "max") {
      AddToSoftmax(accumulator, value, false);
    } else {
      text_->Open(fmt::format(
          "if ({})", IsBetterText(reduction.name == "argmax", accumulator.dtype, value, total)));
      text_->Line(fmt::format("{}{} = {};", accumulator.extra, suffix, position));
      text_->Line(fmt::format("{} = {};", total, value));
      text_->Close();
    }
  }
}

void Accumulators::Finish(const RowThreads& threads) {
  for (const Accumulator& accumulator : accumulators_) {
    if (pass_->rescaled_sums.contains(accumulator.id)) {
      FinishSoftmax(accumulator, threads);
      continue;
    }
    const Value& reduction = text_->values()[accumulator.id];
    const Dtype dtype = accumulator.dtype;
    const std::string operation = reduction.name.substr(reduction.name.starts_with("arg") ? 3 : 0);
    const std::string suffix = layout_ == Layout::kPerRow ? "[e]" : "";
    std::string total = accumulator.total + suffix;
    const std::string extra = accumulator.extra + suffix;
    if (accumulator.array && layout_ == Layout::kPerElement) {
      // Halving the vector keeps the steps independent, so that they use SIMD too.
      for (int64_t half = width_ / 2; half > 0; half /= 2)
        text_->Line(fmt::format(
            "for (int e = 0; e < {}; ++e) {}[e] = {};", half, total,
            CombineText(operation, dtype, fmt::format("{}[e + {}]", total, half), total + "[e]")));
      total += "[0]";
    }
    if (threads.per_row > 1 && accumulator.extra.empty()) {
      text_->Line(fmt::format("{} = {};", total, threads.AllReduce(operation, dtype, total)));
    } else if (threads.per_row > 1) {
      const std::string own = text_->Fresh("thread_" + operation);
      text_->Line(fmt::format("const {} {} = {};", AccumulatorType(dtype), own, total));
      text_->Line(fmt::format("{} = {};", total, threads.AllReduce(operation, dtype, own)));
      const std::string position =
          fmt::format("{0} == {1} || {0} != {0} ? {2} : std::numeric_limits<{3}>::max()", own,
                      total, extra, text_->index_type());
      text_->Line(
          fmt::format("{} = {};", extra, threads.AllReduce("min", Dtype::kInt64, position)));
    }
    if (accumulator.wide) total = fmt::format("float({})", total);
    text_->Define(accumulator.id,
                  reduction.name.starts_with("arg") ? fmt::format("int64_t({})", extra) : total);
  }
}

}  // namespace warpsmith::fusion
