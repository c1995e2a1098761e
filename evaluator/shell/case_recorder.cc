#include "evaluator/shell/case_recorder.h"

#include <algorithm>
#include <utility>

#include "common/base/random.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/sha256.h"
#include "common/suite/aten_operators.h"
#include "common/wire/codec.h"
#include "evaluator/judgement/nearby_case.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/core/recording_format.h"
#include "evaluator/recorder/core/resolve_recording.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxPrerecordedBytes = 16 << 20;
// A recording takes about this many times its encoded size in memory.
constexpr size_t kRecordingMemoryFactor = 3;

size_t EncodedBytes(const RecordedCase& recorded) { return Encode(ToOracle(recorded)).size(); }

// This is the first attempt of the oracle's KnownTask::Unlisted.
std::optional<RecordRequest> LikelyUnlistedCase(const Task& task, CandidateForm form,
                                                const DeviceFacts& device, uint64_t seed) {
  Random random(SecretCaseOf(seed));
  const auto dims = NearbyDims(CasesOf(task, device.kind), random, PresenceDimsOf(task));
  if (!dims) return std::nullopt;
  auto request = MakeRecordRequest(VariesScalars(form) ? WithOtherScalars(task) : task, *dims,
                                   device, SecretCaseOf(seed));
  return request ? std::optional(std::move(*request)) : std::nullopt;
}

void AddTritonKernels(const CompiledCandidate& code, PrerecordedCases& ahead) {
  if (ahead.output.empty()) ahead.output = code.log;
  for (const KernelInfo& kernel : code.kernels) {
    if (!kernel.triton) continue;
    std::erase_if(ahead.triton_kernels,
                  [&](const auto& known) { return known.name == kernel.name; });
    ahead.triton_kernels.push_back(kernel);
  }
}

// Validates a listed case, and adds its operators and output to `ahead`.
void Summarize(const Task& task, const CompiledCandidate& compiled, RecordedCase& recorded,
               PrerecordedCases& ahead) {
  if (ahead.output.empty()) ahead.output = recorded.recording.output;
  if (!recorded.failure) {
    if (recorded.code) AddTritonKernels(*recorded.code, ahead);
    auto resolved = ResolveRecording(recorded.recording, recorded.request,
                                     recorded.code ? *recorded.code : compiled, task);
    if (const auto* plan = std::get_if<ResolvedPlan>(&resolved)) {
      ahead.library_steps = ahead.library_steps || LibrarySteps(*plan) > 0;
      for (std::string& name : OperatorNames(*plan))
        if (std::ranges::count(ahead.operators, name) == 0)
          ahead.operators.push_back(std::move(name));
      if (std::ranges::none_of(plan->launches, IsKernelLaunch) && !CallsAllowedLibrary(task, *plan))
        ahead.without_kernel.push_back(recorded.request.dims);
      return;
    }
    recorded.recording = {};
    recorded.failure = std::get<Outcome>(std::move(resolved));
  }
  ahead.failure = recorded.failure;
}

}  // namespace

CaseRecorder::CaseRecorder(std::unique_ptr<Recorder> recorder, RecordingCache& cache,
                           Options options)
    : recorder_(std::move(recorder)), cache_(cache), options_(std::move(options)) {}

RecordedCase CaseRecorder::Record(const RecordRequest& request) {
  RecordedCase recorded = RecordOrFind(request);
  if (options_.adjust) options_.adjust(recorded.recording);
  if (options_.triton) options_.triton->Build(recorded);
  return recorded;
}

RecordedCase CaseRecorder::RecordOrFind(const RecordRequest& request) {
  const std::string key = Sha256Hex(options_.key + RequestLine(request));
  if (const auto known = options_.fresh ? std::nullopt : cache_.Find(key))
    return {.request = request, .recording = **known};
  RecordResult result = recorder_->Record(request);
  // A limit or a crash may depend on the machine's load, so it is not cached.
  if (auto* outcome = std::get_if<Outcome>(&result))
    return {.request = request, .failure = std::move(*outcome)};
  RecordedCase recorded{.request = request, .recording = std::get<Recording>(std::move(result))};
  cache_.Add(key, std::make_shared<const Recording>(recorded.recording),
             kRecordingMemoryFactor * EncodedBytes(recorded));
  return recorded;
}

PrerecordedCases CaseRecorder::RecordAhead(const Task& task, const CompiledCandidate& compiled,
                                           const DeviceFacts& device,
                                           const std::vector<size_t>& indices,
                                           std::optional<uint64_t> seed,
                                           const std::atomic<bool>& stopping) {
  PrerecordedCases ahead;
  size_t bytes = 0;
  const auto keep = [&](RecordedCase recorded) {
    bytes += EncodedBytes(recorded);
    if (recorded.failure || bytes <= kMaxPrerecordedBytes)
      ahead.cases.push_back(std::move(recorded));
  };
  for (const size_t index : indices) {
    const auto request = MakeRecordRequest(task, CasesOf(task, device.kind)[index].dims, device,
                                           SecretCaseOf(seed.value_or(0)));
    if (!request)
      ahead.failure = Infrastructure{InfrastructureKind::kBadTask, request.error().message};
    if (stopping)
      ahead.failure = Infrastructure{InfrastructureKind::kWorkerLost, "the evaluator stops"};
    if (ahead.failure) return ahead;
    RecordedCase recorded = Record(*request);
    Summarize(task, compiled, recorded, ahead);
    ahead.uses_tf32 = options_.triton && options_.triton->uses_tf32();
    if (options_.triton) ahead.triton_types = options_.triton->narrow_types();
    keep(std::move(recorded));
  }
  if (seed && !ahead.failure)
    if (const auto unlisted = LikelyUnlistedCase(task, compiled.form, device, *seed))
      keep(Record(*unlisted));
  return ahead;
}

}  // namespace warpsmith
