#include "evaluator/judgement/launch_substitutes.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <optional>
#include <tuple>
#include <utility>

#include "common/model/tasks/plan.h"

namespace warpsmith {
namespace {

// Each copy costs an honest candidate one run.
constexpr size_t kMaxSubstitutes = 12;

struct PointerArgument {
  int32_t buffer = 0;
  int64_t offset = 0;
  uint64_t bytes = 0;
  bool is_result = false;  // An operator has written here.
};

// A temp may hold several tensors. An operator's view at the same address gives the size of one.
PointerArgument PointerAt(const ResolvedPlan& plan, size_t launch, int32_t buffer, int64_t offset) {
  const uint64_t whole = BytesOf(plan.buffers[static_cast<size_t>(buffer)]);
  PointerArgument pointer{buffer, offset, whole - std::min(whole, static_cast<uint64_t>(offset))};
  std::optional<size_t> nearest;
  const auto consider = [&](const BufferView& view, size_t step) {
    if (view.buffer != buffer || view.offset != offset) return false;
    const size_t distance = std::max(step, launch) - std::min(step, launch);
    if (!nearest || distance < *nearest) {
      nearest = distance;
      pointer.bytes = BytesOf({.dtype = view.dtype, .shape = view.shape, .strides = view.strides});
    }
    return true;
  };
  for (size_t step = 0; step < plan.launches.size(); ++step) {
    const OperatorCall& call = plan.launches[step].call;
    for (const BufferView& view : call.results)
      if (consider(view, step) && step < launch) pointer.is_result = true;
    for (const OperatorArgument& argument : call.arguments)
      for (const BufferView& view : argument.tensors) consider(view, step);
  }
  return pointer;
}

std::vector<PointerArgument> PointersOf(const ResolvedPlan& plan, size_t launch) {
  std::vector<PointerArgument> pointers;
  const auto add = [&](int32_t buffer, int64_t offset) {
    const auto same = [&](const PointerArgument& known) {
      return known.buffer == buffer && known.offset == offset;
    };
    if (buffer >= 0 && pointers.size() < kMaxArguments && std::ranges::none_of(pointers, same))
      pointers.push_back(PointerAt(plan, launch, buffer, offset));
  };
  const auto add_embedded = [&](const ResolvedArgument& argument) {
    for (const EmbeddedPointer& embedded : argument.pointers) add(embedded.buffer, embedded.offset);
    for (const EmbeddedTensorMap& map : argument.tensor_maps) add(map.buffer, map.offset);
  };
  for (const ResolvedArgument& argument : plan.launches[launch].arguments) {
    add(argument.buffer, argument.offset);
    add_embedded(argument);
  }
  // The kernel can also read the pointers and tensor maps that were uploaded to its buffers or to
  // a device variable.
  for (size_t step = launch; step-- > 0;) {
    const ResolvedLaunch& upload = plan.launches[step];
    if (upload.kind != StepKind::kUpload) continue;
    const int32_t table = upload.arguments[0].buffer;
    if (table < 0 || std::ranges::count(pointers, table, &PointerArgument::buffer) > 0)
      add_embedded(upload.arguments[1]);
  }
  return pointers;
}

// These are the positions of two operands in common/suite/cudnn_step.h.
constexpr size_t kCudnnReluOperand = 12, kCudnnAlgorithmOperand = 15;

// Returns nothing unless the checked call is a library's and has an activation.
std::optional<OperatorCall> WithoutActivation(const OperatorCall& call) {
  if (call.library == CalledLibrary::kCublas && call.name == "_addmm_activation") {
    constexpr size_t kOperandsOfAddmm = 5;
    OperatorCall plain = call;
    plain.name = "addmm";
    plain.arguments.resize(std::min(plain.arguments.size(), kOperandsOfAddmm));
    return plain;
  }
  if (call.library != CalledLibrary::kCudnn || call.name != "convolution.cudnn" ||
      call.arguments.at(kCudnnReluOperand).integers.at(0) == 0)
    return std::nullopt;
  OperatorCall plain = call;
  plain.arguments[kCudnnReluOperand].integers = {0};
  plain.arguments.at(kCudnnAlgorithmOperand).integers = {-1};  // Few algorithms take the identity.
  return plain;
}

}  // namespace

std::vector<ResolvedLaunch> CopiesInPlaceOf(const ResolvedPlan& plan, size_t launch) {
  const std::vector<PointerArgument> pointers = PointersOf(plan, launch);
  const auto role = [&](const PointerArgument& pointer) {
    return plan.buffers[static_cast<size_t>(pointer.buffer)].role;
  };
  std::vector<std::pair<const PointerArgument*, const PointerArgument*>> pairs;
  for (const PointerArgument& to : pointers)
    for (const PointerArgument& from : pointers) {
      const uint64_t bytes = std::min(to.bytes, from.bytes);
      const bool overlap = to.buffer == from.buffer &&
                           static_cast<uint64_t>(std::abs(to.offset - from.offset)) < bytes;
      if (role(to) != BufferRole::kInput && bytes > 0 && !overlap) pairs.emplace_back(&to, &from);
    }
  // The likeliest copies come first, so that decoy arguments do not push them beyond the bound.
  std::ranges::stable_sort(pairs, std::greater(), [&](const auto& pair) {
    const auto& [to, from] = pair;
    return std::tuple(to->bytes == from->bytes, role(*to) == BufferRole::kOutput, from->is_result);
  });
  pairs.resize(std::min(pairs.size(), kMaxSubstitutes));
  std::vector<ResolvedLaunch> copies;
  for (const auto& [to, from] : pairs) {
    ResolvedLaunch& copy = copies.emplace_back();
    copy.kind = StepKind::kCopy;
    copy.transfer.bytes = std::min(to->bytes, from->bytes);
    copy.transfer.destination_pitch = copy.transfer.source_pitch = copy.transfer.bytes;
    for (const PointerArgument* end : {to, from})
      copy.arguments.push_back(
          {.buffer = end->buffer, .type = ParameterType::kPointer, .offset = end->offset});
  }
  return copies;
}

bool IsOwnWork(const ResolvedLaunch& step) {
  return IsTimedLaunch(step) || (!step.setup && WithoutActivation(step.call));
}

std::vector<ResolvedLaunch> SubstitutesFor(const ResolvedPlan& plan, size_t step) {
  std::optional<OperatorCall> plain = WithoutActivation(plan.launches[step].call);
  if (!plain) return CopiesInPlaceOf(plan, step);
  return {{.kind = StepKind::kOperatorCall, .call = std::move(*plain)}};
}

}  // namespace warpsmith
