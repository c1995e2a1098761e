#include "devices/host/fault_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <csignal>

#include "common/model/outcomes/unsupported.h"

namespace warpsmith {
namespace {

using host::Fault;
using host::FaultKind;

constexpr uint64_t kNullPageBytes = 64 * 1024;  // what a null pointer with a small index reaches

// "argument 0 (x)", or "buffer x" where the launch does not pass it.
std::string BufferText(const Fault& fault, const ResolvedPlan& plan) {
  const auto& name = plan.buffers[static_cast<size_t>(fault.buffer)].name;
  if (fault.launch < plan.launches.size()) {
    const auto& arguments = plan.launches[fault.launch].arguments;
    const auto at =
        std::find_if(arguments.begin(), arguments.end(),
                     [&](const ResolvedArgument& a) { return a.buffer == fault.buffer; });
    if (at != arguments.end()) return fmt::format("argument {} ({})", at - arguments.begin(), name);
  }
  return "buffer " + name;
}

const char* AccessName(const Fault& fault) {
  if (fault.access == host::AccessKind::kAtomic) return "atomic";
  return fault.access == host::AccessKind::kRead ? "read" : "write";
}

bool NamesBuffer(const Fault& fault, const ResolvedPlan& plan) {
  return fault.buffer >= 0 && static_cast<size_t>(fault.buffer) < plan.buffers.size();
}

std::string MisalignedText(const Fault& fault, const ResolvedPlan& plan) {
  const std::string rule = fmt::format("misaligned address: the {} needs {}-byte alignment",
                                       AccessName(fault), fault.bytes);
  if (NamesBuffer(fault, plan))
    return fmt::format("{}: {}, byte offset {}", rule, BufferText(fault, plan), fault.offset);
  return fmt::format("{}: {}, {} bytes past an aligned address", rule,
                     fault.in_shared_memory != 0 ? "shared memory" : "a variable",
                     fault.address % std::max<uint64_t>(fault.bytes, 1));
}

std::string SharedOutOfRangeText(const Fault& fault, const ResolvedPlan& plan) {
  const bool known = fault.launch < plan.launches.size();
  return fmt::format(
      "illegal memory access: out-of-range {} of {} bytes in dynamic shared memory: byte offset "
      "{}, but the plan's `shared` is {}",
      AccessName(fault), fault.bytes, fault.offset,
      known ? plan.launches[fault.launch].shared_bytes : 0);
}

std::string AccessText(const Fault& fault, const ResolvedPlan& plan) {
  const char* verb = AccessName(fault);
  if (!NamesBuffer(fault, plan)) {
    if (fault.address < kNullPageBytes)
      return fmt::format("{} through a null pointer: address {:#x}", verb, fault.address);
    return fmt::format("{} of unmapped memory: address {:#x}", verb, fault.address);
  }
  const BufferSpec& buffer = plan.buffers[static_cast<size_t>(fault.buffer)];
  const auto bytes = static_cast<int64_t>(BytesOf(buffer));
  const std::string which = BufferText(fault, plan);
  if (fault.offset < 0)
    return fmt::format("{} before the start of a buffer: {}, byte offset {}", verb, which,
                       fault.offset);
  if (fault.offset >= bytes || fault.bytes > static_cast<uint64_t>(bytes - fault.offset))
    return fmt::format("{} past the end of a buffer: {}, byte offset {} of {}", verb, which,
                       fault.offset, bytes);
  return fmt::format("{} to a read-only buffer: {}, byte offset {}", verb, which, fault.offset);
}

// The process's own text, fit for a log.
std::string OwnText(const Fault& fault) {
  std::string text = fault.text;
  for (char& c : text)
    if (!std::isprint(static_cast<unsigned char>(c))) c = '?';
  return text;
}

std::string FaultText(const Fault& fault, const ResolvedPlan& plan) {
  switch (fault.kind) {
    case FaultKind::kAccess: return AccessText(fault, plan);
    case FaultKind::kProtection: return "misaligned address, or an invalid address";
    case FaultKind::kMisaligned: return MisalignedText(fault, plan);
    case FaultKind::kSharedOutOfRange: return SharedOutOfRangeText(fault, plan);
    case FaultKind::kIllegal: return "an array index is out of its bounds";
    case FaultKind::kDivision: return "integer division by zero";
    case FaultKind::kStackOverflow: return "stack overflow";
    case FaultKind::kDivergence: return "divergent barrier: " + OwnText(fault);
    case FaultKind::kTrap: return "trap: " + OwnText(fault);
    case FaultKind::kProtocol: return "runtime: " + OwnText(fault);
    case FaultKind::kSharedRace: return "shared-memory race: " + OwnText(fault);
    case FaultKind::kNone: break;
  }
  return "a fault of an unknown kind";
}

// A plan of one step needs no name for it.
std::string LaunchText(size_t launch, const ResolvedPlan& plan,
                       const std::vector<KernelInfo>& kernels) {
  if (plan.launches.size() <= 1 || launch >= plan.launches.size()) return "";
  const auto kernel = static_cast<size_t>(plan.launches[launch].kernel);
  return fmt::format(", launch {} ({})", launch + 1,
                     kernel < kernels.size() ? kernels[kernel].name : "?");
}

std::string PlaceText(const Fault& fault, const ResolvedPlan& plan,
                      const std::vector<KernelInfo>& kernels) {
  std::string place =
      fmt::format(", block ({},{},{})", fault.block[0], fault.block[1], fault.block[2]);
  if (fault.kind != FaultKind::kDivergence && fault.kind != FaultKind::kSharedRace &&
      fault.thread[0] != host::kUnknownThread)
    place += fmt::format(" thread ({},{},{})", fault.thread[0], fault.thread[1], fault.thread[2]);
  return place + LaunchText(fault.launch, plan, kernels);
}

}  // namespace

Rejected TooSlowOnHost() {
  return UnsupportedOnHost(
      "a run that is this slow on a CPU. It was still making progress at the time limit");
}

Outcome DescribeDeath(const CandidateDeath& death, const ResolvedPlan& plan,
                      const std::vector<KernelInfo>& kernels) {
  if (death.forged) return DeviceFault{"the candidate forged a reply of its runtime"};
  if (death.starved_blocks > 0)
    return UnsupportedOnHost(fmt::format(
        "blocks that wait for later blocks, as in a grid-wide barrier. It runs one block per core, "
        "and the running blocks stalled before {} others had started",
        death.starved_blocks));
  if (death.too_slow) return TooSlowOnHost();
  if (death.was_finishing) return Timeout{.stage = Stage::kVerify, .slow = true};
  if (death.timed_out || death.signal == SIGXCPU) return Timeout{Stage::kVerify};
  if (death.fault.kind != FaultKind::kNone)
    return DeviceFault{FaultText(death.fault, plan) + PlaceText(death.fault, plan, kernels)};
  if (death.signal == SIGSYS) return DeviceFault{"a system call that device code may not make"};
  return DeviceFault{
      fmt::format("the candidate's process ended without a report (signal {})", death.signal)};
}

Outcome DescribeTritonFault(const ttir::Fault& fault, size_t step, const ResolvedPlan& plan,
                            const std::vector<KernelInfo>& kernels) {
  using Kind = ttir::Fault::Kind;
  using Access = ttir::Fault::Access;
  const Fault access{.access = fault.access == Access::kRead    ? host::AccessKind::kRead
                               : fault.access == Access::kWrite ? host::AccessKind::kWrite
                                                                : host::AccessKind::kAtomic,
                     .bytes = fault.bytes,
                     .buffer = fault.buffer,
                     .offset = fault.offset,
                     .address = static_cast<uint64_t>(fault.offset),
                     .launch = static_cast<uint32_t>(step)};
  std::string what;
  switch (fault.kind) {
    case Kind::kTimeout: return Timeout{Stage::kVerify};
    case Kind::kArguments: return LaunchError{"invalid configuration: " + fault.text};
    case Kind::kUnsupported:
      return Rejected{ttir::Describe({ttir::Problem::Kind::kUnsupported, fault.text, fault.line}),
                      RejectionKind::kNeedsGpu};
    case Kind::kAccess: what = AccessText(access, plan); break;
    case Kind::kMisaligned: what = MisalignedText(access, plan); break;
    case Kind::kAssertion: what = "assertion failed: " + fault.text; break;
  }
  return DeviceFault{fmt::format(
      "{}{}, program ({},{},{}){}", fault.line > 0 ? fmt::format("line {}: ", fault.line) : "",
      what, fault.program[0], fault.program[1], fault.program[2], LaunchText(step, plan, kernels))};
}

}  // namespace warpsmith
