#include "generator/fusion/accumulators.h"

#include <fmt/format.h>

#include "generator/fusion/operations.h"

namespace warpsmith::fusion {

Accumulators::Accumulators(KernelText& text, const RowPass& pass, Layout layout, int64_t chain,
                           int64_t width)
    : text_(&text), pass_(&pass), layout_(layout), width_(width) {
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
  const char* single = text_->program().fast_math() ? "fast_exp" : "expf";
  return fmt::format("{}({})", dtype == Dtype::kFloat32 ? single : "exp", argument);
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
    const std::string extra = accumulator.extra + suffix;
    const std::string value = text_->Name(reduction.operands[0]);
    text_->Open(fmt::format(
        "if ({})", IsBetterText(reduction.name.ends_with("max"), accumulator.dtype, value, total)));
    const bool online = reduction.name == "max";
    if (online)
      text_->Line(fmt::format("{} *= {};", extra,
                              Exp(accumulator.dtype, fmt::format("{} - {}", total, value))));
    else
      text_->Line(fmt::format("{} = {};", extra, position));
    text_->Line(fmt::format("{} = {};", total, value));
    text_->Close();
    if (online)
      text_->Line(fmt::format("{} += {};", extra,
                              Exp(accumulator.dtype, fmt::format("{} - {}", value, total))));
  }
}

void Accumulators::Finish(int64_t threads) {
  for (const Accumulator& accumulator : accumulators_) {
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
    if (threads > 1 && accumulator.extra.empty()) {
      text_->Line(fmt::format("{} = {};", total, AllReduceText(operation, dtype, total, threads)));
    } else if (threads > 1) {
      const std::string own = text_->Fresh("thread_" + operation);
      text_->Line(fmt::format("const {} {} = {};", AccumulatorType(dtype), own, total));
      text_->Line(fmt::format("{} = {};", total, AllReduceText(operation, dtype, own, threads)));
      const std::string shared =
          reduction.name == "max"
              ? AllReduceText(
                    "sum", dtype,
                    fmt::format("{} * {}", extra, Exp(dtype, fmt::format("{} - {}", own, total))),
                    threads)
              : AllReduceText(
                    "min", Dtype::kInt64,
                    fmt::format("{0} == {1} || {0} != {0} ? {2} : std::numeric_limits<{3}>::max()",
                                own, total, extra, text_->index_type()),
                    threads);
      text_->Line(fmt::format("{} = {};", extra, shared));
    }
    // The finite start hides a row in which every element is minus infinity.
    if (pass_->rescaled_sums.contains(accumulator.id))
      text_->Line(fmt::format("{0}if ({1} == 0) {{ {2} = -INFINITY; {1} = NAN; }}",
                              suffix.empty() ? "" : "for (int e = 0; e < kVec; ++e) ", extra,
                              total));
    if (accumulator.wide) total = fmt::format("float({})", total);
    text_->Define(accumulator.id,
                  reduction.name.starts_with("arg") ? fmt::format("int64_t({})", extra) : total);
    if (const auto sum = pass_->rescaled_sums.find(accumulator.id);
        sum != pass_->rescaled_sums.end())
      text_->Define(sum->second, extra);
  }
}

}  // namespace warpsmith::fusion
