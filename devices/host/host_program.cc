#include "devices/host/host_program.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <string_view>
#include <vector>

#include "common/base/parse.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/plan.h"
#include "devices/host/triton_launches.h"

namespace warpsmith {
namespace {

static_assert(kMaxRecordedSteps == host::kMaxHostSteps && kMaxLaunches <= host::kMaxHostSteps);
// Padding at most doubles an argument's size, and a scalar takes 8 bytes.
static_assert(2 * (kMaxParameterBytes + 8 * kMaxArguments) <= host::kMaxHostArgumentBytes);

Outcome InconsistentPlan(std::string_view what) {
  return Infrastructure{InfrastructureKind::kInternal, fmt::format("host device: {}", what)};
}

void PadTo(std::string& bytes, size_t alignment) {
  bytes.resize((bytes.size() + alignment - 1) / alignment * alignment);
}

// A type's alignment divides its size, so the largest power of two that does is always enough.
size_t AlignmentForSize(size_t size) {
  return std::clamp<size_t>(size & (~size + 1), 1, host::kMaxHostArgumentAlignment);
}

// The host compiler gives variable i the symbol "warpsmith_variables[i]".
std::optional<int32_t> VariableIndex(std::string_view symbol) {
  constexpr std::string_view kPrefix = "warpsmith_variables[";
  if (!symbol.starts_with(kPrefix) || !symbol.ends_with(']')) return std::nullopt;
  return ParseWhole<int32_t>(symbol.substr(kPrefix.size(), symbol.size() - kPrefix.size() - 1));
}

// One step, before its data and relocations have a position in the image.
struct StepParts {
  host::Step step;
  std::string data;
  std::vector<host::Relocation> relocations;
};

void AppendAggregate(const ResolvedArgument& argument, StepParts& parts) {
  const auto start = static_cast<uint32_t>(parts.data.size());
  parts.data += argument.aggregate;
  for (const EmbeddedPointer& pointer : argument.pointers)
    parts.relocations.push_back({start + pointer.at, {pointer.buffer, pointer.offset}});
}

std::optional<Outcome> TranslateArguments(const ResolvedLaunch& launch, StepParts& parts) {
  if (launch.arguments.size() > host::kMaxHostArguments)
    return InconsistentPlan("a launch has too many arguments");
  for (const ResolvedArgument& argument : launch.arguments) {
    const bool aggregate = argument.type == ParameterType::kAggregate;
    PadTo(parts.data, AlignmentForSize(aggregate ? argument.aggregate.size() : sizeof(uint64_t)));
    const auto at = static_cast<uint32_t>(parts.data.size());
    parts.step.argument_at[parts.step.argument_count++] = static_cast<uint16_t>(at);
    if (aggregate) {
      AppendAggregate(argument, parts);
      continue;
    }
    parts.data.append(argument.bits.begin(), argument.bits.end());
    if (argument.buffer >= 0) parts.relocations.push_back({at, {argument.buffer, argument.offset}});
  }
  if (parts.data.size() > host::kMaxHostArgumentBytes)
    return InconsistentPlan("a launch's arguments are too large");
  return std::nullopt;
}

std::optional<Outcome> TranslateLaunch(const ResolvedLaunch& launch, size_t kernels,
                                       StepParts& parts) {
  if (launch.kernel < 0 || static_cast<size_t>(launch.kernel) >= kernels)
    return InconsistentPlan("a launch names no kernel");
  if (launch.cooperative) return UnsupportedOnHost("cooperative launches");
  if (launch.cluster != std::array<uint32_t, 3>{1, 1, 1}) return UnsupportedOnHost("clusters");
  const uint64_t threads = uint64_t{launch.block[0]} * launch.block[1] * launch.block[2];
  const uint64_t blocks = uint64_t{launch.grid[0]} * launch.grid[1] * launch.grid[2];
  if (threads == 0 || threads > host::kMaxHostThreads || blocks == 0)
    return LaunchError{
        fmt::format("invalid configuration: {} blocks of {} threads", blocks, threads)};
  if (launch.shared_bytes > host::kMaxHostShared)
    return ResourceError{fmt::format("dynamic shared memory of {} bytes; the limit is {}",
                                     launch.shared_bytes, host::kMaxHostShared)};
  host::Step& step = parts.step;
  step.action = host::Action::kLaunch;
  step.kernel = launch.kernel;
  std::ranges::copy(launch.grid, step.grid);
  std::ranges::copy(launch.block, step.block);
  step.shared_bytes = launch.shared_bytes;
  return TranslateArguments(launch, parts);
}

std::optional<Outcome> TranslateTransfer(const ResolvedLaunch& from, StepParts& parts) {
  if (from.arguments.size() != 2) return InconsistentPlan("a transfer needs two arguments");
  const ResolvedArgument& destination = from.arguments[0];
  const ResolvedArgument& source = from.arguments[1];
  host::Step& step = parts.step;
  step.destination = {destination.buffer, destination.offset};
  step.bytes = from.transfer.bytes;
  step.rows = from.transfer.rows;
  step.destination_pitch = from.transfer.destination_pitch;
  step.source_pitch = from.transfer.source_pitch;
  if (!from.transfer.symbol.empty())
    step.variable = VariableIndex(from.transfer.symbol).value_or(-1);
  if (step.variable < 0 && destination.buffer < 0)
    return InconsistentPlan("a transfer has no destination");

  if (from.kind == StepKind::kMemset) {
    step.action = host::Action::kMemset;
    step.fill = source.bits[0];
  } else if (from.kind == StepKind::kCopy) {
    if (source.buffer < 0) return InconsistentPlan("a copy has no source");
    step.action = host::Action::kCopy;
    step.source = {source.buffer, source.offset};
  } else {
    if (source.aggregate.size() != step.bytes * step.rows)
      return InconsistentPlan("an upload's data has the wrong size");
    step.action = host::Action::kUpload;
    step.source_pitch = step.bytes;
    AppendAggregate(source, parts);
  }
  return std::nullopt;
}

std::optional<Outcome> TranslateStep(const ResolvedLaunch& from, const LoadModule& module,
                                     StepParts& parts) {
  if (IsLibraryStep(from) || IsTritonLaunch(from, module.kernels)) return std::nullopt;
  for (const ResolvedArgument& argument : from.arguments) {
    if (!argument.tensor_maps.empty()) return UnsupportedOnHost("TMA tensor maps");
    if (argument.buffer >= static_cast<int>(module.plan.buffers.size()))
      return InconsistentPlan("an argument names no buffer");
  }
  auto failure = from.kind == StepKind::kLaunch
                     ? TranslateLaunch(from, module.kernels.size(), parts)
                     : TranslateTransfer(from, parts);
  if (failure) return failure;
  for (const host::Relocation& relocation : parts.relocations)
    if (static_cast<size_t>(relocation.to.buffer) >= module.plan.buffers.size() ||
        relocation.at + sizeof(uint64_t) > parts.data.size())
      return InconsistentPlan("an embedded pointer is invalid");
  return std::nullopt;
}

}  // namespace

std::variant<HostProgram, Outcome> MakeHostProgram(const LoadModule& module, int workers) {
  const ResolvedPlan& plan = module.plan;
  if (plan.buffers.size() > host::kMaxHostBuffers || plan.launches.size() > host::kMaxHostSteps)
    return InconsistentPlan("the plan has too many buffers or launches");
  HostProgram program;
  program.header.workers = static_cast<uint32_t>(workers);
  program.header.last_blocks_only = plan.last_blocks_only ? 1 : 0;
  program.header.buffer_count = static_cast<uint32_t>(plan.buffers.size());
  program.header.step_count = static_cast<uint32_t>(plan.launches.size());
  for (size_t i = 0; i < plan.buffers.size(); ++i) program.header.zero[i] = plan.buffers[i].zero;

  std::string& image = program.image;
  image.resize(plan.launches.size() * sizeof(host::Step));
  for (size_t i = 0; i < plan.launches.size(); ++i) {
    StepParts parts;
    if (auto failure = TranslateStep(plan.launches[i], module, parts)) return std::move(*failure);
    parts.step.data_at = image.size();
    parts.step.data_bytes = parts.data.size();
    image += parts.data;
    PadTo(image, alignof(host::Relocation));
    parts.step.relocations_at = image.size();
    parts.step.relocation_count = parts.relocations.size();
    for (const host::Relocation& relocation : parts.relocations)
      image.append(reinterpret_cast<const char*>(&relocation), sizeof(relocation));
    std::memcpy(image.data() + i * sizeof(host::Step), &parts.step, sizeof(host::Step));
  }
  program.header.image_bytes = image.size();
  return program;
}

}  // namespace warpsmith
