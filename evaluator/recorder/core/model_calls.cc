#include "evaluator/recorder/core/model_calls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/model/tasks/plan.h"
#include "common/wire/json.h"
#include "evaluator/recorder/core/buffer_references.h"

namespace warpsmith {
namespace {

template <typename Visit>
void ForEachBufferOf(ModelCall& call, const Visit& visit) {
  for (ResolvedLaunch& step : call.steps)
    ForEachBufferReference(step, [&](int32_t& buffer, int64_t /*offset*/) { visit(buffer); });
  for (BufferView& result : call.results) visit(result.buffer);
}

// Exchanges each of the call's argument buffers with the one in `arguments`.
void MoveArguments(ModelCall& call, const std::vector<int32_t>& arguments) {
  std::map<int32_t, int32_t> moved;
  for (size_t input = 0; input < arguments.size(); ++input) {
    moved[call.arguments[input]] = arguments[input];
    moved[arguments[input]] = call.arguments[input];
  }
  ForEachBufferOf(call, [&](int32_t& buffer) {
    if (const auto found = moved.find(buffer); found != moved.end()) buffer = found->second;
  });
  call.arguments = arguments;
}

bool IsTransferStep(const ResolvedLaunch& step) {
  return step.kind != StepKind::kLaunch && step.kind != StepKind::kOperatorCall;
}

}  // namespace

bool UsesArguments(ModelCall call) {
  bool uses = false;
  ForEachBufferOf(
      call, [&](int32_t buffer) { uses = uses || std::ranges::count(call.arguments, buffer) > 0; });
  return uses;
}

ModelCalls::ModelCalls(std::span<const BufferSpec> buffers, std::vector<ModelCall> calls)
    : buffers_(buffers),
      calls_(std::move(calls)),
      is_argument_(buffers.size()),
      persists_(buffers.size()) {
  if (calls_.size() == 1) return;
  for (ModelCall& call : calls_) {
    std::vector<StepFacts>& facts = facts_.emplace_back();
    for (ResolvedLaunch& step : call.steps) facts.push_back(FactsOf(step));
  }
  FindLifetimes();
  FindIndependentSteps();
  FindRepeatedSteps();
}

ModelCalls::StepFacts ModelCalls::FactsOf(ResolvedLaunch& step) const {
  StepFacts facts;
  ForEachBufferReference(
      step, [&](int32_t buffer, int64_t /*offset*/) { facts.buffers.push_back(buffer); });
  if (step.kind == StepKind::kOperatorCall) {
    for (const BufferView& result : step.call.results) facts.written.push_back(result.buffer);
  } else if (step.kind == StepKind::kLaunch) {
    for (const int32_t buffer : facts.buffers)
      if (Spec(buffer).role != BufferRole::kInput) facts.written.push_back(buffer);
    facts.writes_variable = facts.written.empty();
  } else if (const int32_t to = step.arguments[0].buffer; to >= 0) {
    facts.written = {to};
    if (step.transfer.bytes * step.transfer.rows == BytesOf(Spec(to))) facts.overwritten = to;
  } else {
    facts.writes_variable = true;
  }
  return facts;
}

void ModelCalls::FindLifetimes() {
  std::vector<std::optional<size_t>> first_call(buffers_.size());
  for (const ModelCall& call : calls_)
    for (const int32_t buffer : call.arguments)
      if (buffer >= 0) is_argument_[static_cast<size_t>(buffer)] = true;
  for (size_t number = 0; number < calls_.size(); ++number)
    ForEachBufferOf(calls_[number], [&](int32_t buffer) {
      const auto index = static_cast<size_t>(buffer);
      if (first_call[index].value_or(number) != number) persists_[index] = !is_argument_[index];
      first_call[index] = first_call[index].value_or(number);
    });
}

// A kernel's writes are unknown. One that depends on an argument is taken to write every temp that
// it gets, except for those that an independent step has filled with more than one repeated byte.
void ModelCalls::FindIndependentSteps() {
  std::set<int32_t> dependent, prepared;
  for (size_t buffer = 0; buffer < buffers_.size(); ++buffer)
    if (is_argument_[buffer]) dependent.insert(static_cast<int32_t>(buffer));
  const auto is_argument = [&](int32_t buffer) {
    return is_argument_[static_cast<size_t>(buffer)];
  };
  for (size_t call = 0; call < calls_.size(); ++call)
    for (size_t i = 0; i < facts_[call].size(); ++i) {
      const ResolvedLaunch& step = calls_[call].steps[i];
      StepFacts& facts = facts_[call][i];
      // A transfer reads neither its destination nor the targets of the pointers that it uploads.
      facts.independent = IsTransferStep(step)
                              ? !dependent.contains(step.arguments[1].buffer) &&
                                    std::ranges::none_of(facts.written, is_argument)
                              : std::ranges::none_of(facts.buffers, [&](int32_t buffer) {
                                  return dependent.contains(buffer);
                                });
      if (facts.independent) dependent.erase(facts.overwritten);
      for (const int32_t buffer : facts.written) {
        if (facts.independent && step.kind != StepKind::kMemset) prepared.insert(buffer);
        if (!facts.independent && (step.kind != StepKind::kLaunch || !prepared.contains(buffer)))
          dependent.insert(buffer);
      }
    }
}

void ModelCalls::FindRepeatedSteps() {
  std::map<std::vector<uint8_t>, size_t> shapes;
  for (size_t call = 0; call < calls_.size(); ++call)
    for (size_t i = 0; i < facts_[call].size(); ++i) {
      if (!facts_[call][i].independent) continue;
      ResolvedLaunch shape = calls_[call].steps[i];
      ForEachBufferReference(shape, [&](int32_t& buffer, int64_t /*offset*/) {
        if (!persists_[static_cast<size_t>(buffer)]) buffer = -1;
      });
      facts_[call][i].shape =
          shapes.emplace(Json::to_cbor(ToJson(shape)), shapes.size()).first->second;
    }
}

// Walks backward through the steps, and keeps those that may write what a later step needs.
std::vector<ResolvedLaunch> ModelCalls::Preparations(size_t call) const {
  std::set<int32_t> needed_by_call, needed_by_kept;
  std::multiset<size_t> own_shapes;
  const auto need = [&](const StepFacts& facts, std::set<int32_t>& needed) {
    needed.insert(facts.buffers.begin(), facts.buffers.end());
    needed_by_call.erase(facts.overwritten);
    needed_by_kept.erase(facts.overwritten);
  };
  for (const BufferView& result : calls_[call].results) needed_by_call.insert(result.buffer);
  for (auto facts = facts_[call].rbegin(); facts != facts_[call].rend(); ++facts) {
    need(*facts, needed_by_call);
    if (facts->independent) own_shapes.insert(facts->shape);
  }

  std::vector<ResolvedLaunch> kept;
  for (size_t earlier = call; earlier-- > 0;) {
    std::multiset<size_t> unmatched = own_shapes;
    for (size_t i = facts_[earlier].size(); i-- > 0;) {
      const StepFacts& facts = facts_[earlier][i];
      if (!facts.independent) continue;
      const auto writes = [&](const std::set<int32_t>& needed) {
        return std::ranges::any_of(facts.written,
                                   [&](int32_t buffer) { return needed.contains(buffer); });
      };
      const bool repeated = !unmatched.extract(facts.shape).empty();
      if (writes(needed_by_kept) ||
          (!repeated && (facts.writes_variable || writes(needed_by_call)))) {
        kept.push_back(calls_[earlier].steps[i]);
        kept.back().setup = earlier == 0;
        need(facts, needed_by_kept);
      }
    }
  }
  std::ranges::reverse(kept);
  return kept;
}

ModelCall ModelCalls::Alone(size_t call) const {
  ModelCall alone = calls_[call];
  if (call == 0) return alone;
  const std::vector<ResolvedLaunch> preparations = Preparations(call);
  alone.steps.insert(alone.steps.begin(), preparations.begin(), preparations.end());
  MoveArguments(alone, calls_[0].arguments);
  return alone;
}

bool ModelCalls::KeepsDeviceState() const {
  const auto lasts = [&](int32_t buffer) {
    return persists_[static_cast<size_t>(buffer)] && BytesOf(Spec(buffer)) > 0;
  };
  return std::ranges::any_of(facts_, [&](const std::vector<StepFacts>& steps) {
    return std::ranges::any_of(steps, [&](const StepFacts& facts) {
      return facts.writes_variable || std::ranges::any_of(facts.written, lasts);
    });
  });
}

ModelCall ModelCalls::InSequence(size_t count) const {
  ModelCall sequence{.arguments = calls_[1].arguments};
  for (size_t number = 0; number < count; ++number) {
    for (size_t input = 0; input < sequence.arguments.size(); ++input) {
      const uint64_t bytes = BytesOf(buffers_[input]);
      if (sequence.arguments[input] < 0 || bytes == 0) continue;
      const ResolvedArgument source = number + 1 == count
                                          ? ResolvedArgument{.buffer = static_cast<int32_t>(input)}
                                          : ResolvedArgument{.offset = static_cast<int64_t>(input)};
      sequence.steps.push_back(
          {.arguments = {{.buffer = sequence.arguments[input]}, source},
           .kind = StepKind::kCopy,
           .transfer = {.bytes = bytes, .destination_pitch = bytes, .source_pitch = bytes}});
    }
    ModelCall call = calls_[number];
    MoveArguments(call, sequence.arguments);
    sequence.steps.insert(sequence.steps.end(), call.steps.begin(), call.steps.end());
    sequence.results = std::move(call.results);
  }
  return sequence;
}

}  // namespace warpsmith
