#include "common/packs/packing.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>

#include "common/base/random.h"
#include "common/model/messages/known.h"
#include "common/model/messages/weight.h"
#include "common/model/runs/run.h"
#include "common/model/tasks/task_packs.h"
#include "common/runtime/compression.h"
#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "common/wire/task_in_pack.h"

namespace warpsmith {
namespace {

// The coordinator decompresses a whole pack to read one task, so packs are small.
constexpr uint64_t kMeanTasksOfPack = 32;
constexpr size_t kFullPackBytes = size_t{1} << 20;

bool EndsPack(const TaskId& id) {
  uint64_t hash = 0;
  for (const char c : id.value()) hash = MixSeed({hash, static_cast<unsigned char>(c)});
  return hash % kMeanTasksOfPack == 0;
}

Result<TaskPack> MakePack(const TaskPackContent& content) {
  const std::string bytes = Encode(content);
  if (bytes.size() > kMaxTaskPackBytes)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("task {} exceeds {} MiB; shorten its reference or its description",
                            content.suite.tasks.back().id.value(), kMaxTaskPackBytes >> 20));
  ASSIGN_OR_RETURN(std::string compressed, Compress(bytes));
  // The compressor's buffer is as large as its input.
  compressed.shrink_to_fit();
  return TaskPack{Sha256Hex(bytes), bytes.size(), std::move(compressed)};
}

}  // namespace

Result<PackedRun> PackRun(RunSpec spec) {
  spec.packed_tasks = TaskCount(spec);
  PackedRun run{std::move(spec), {}};
  for (Suite& suite : run.spec.suites) {
    std::vector<Task> tasks = std::exchange(suite.tasks, {});
    TaskPackContent content{{.name = suite.name}};
    size_t bytes = 0;
    for (Task& task : tasks) {
      const bool last = EndsPack(task.id) || &task == &tasks.back();
      bytes += WeightOf(task);
      content.suite.tasks.push_back(std::move(task));
      const bool full = content.suite.tasks.size() == kMaxTasksOfPack || bytes >= kFullPackBytes;
      if (!full && !last) continue;
      ASSIGN_OR_RETURN(TaskPack pack, MakePack(content));
      run.spec.task_packs.push_back(pack.digest);
      run.packs.push_back(std::move(pack));
      content.suite.tasks.clear();
      bytes = 0;
    }
  }
  return run;
}

Result<VerifiedPack> VerifiedPack::Of(const TaskPack& pack) {
  std::string bytes;
  const bool intact = pack.size_bytes <= kMaxTaskPackBytes &&
                      Decompress(pack.compressed, pack.size_bytes, bytes).has_value() &&
                      Sha256Hex(bytes) == pack.digest;
  if (!intact)
    return Fail(ErrorCode::kInvalidInput, "a task pack does not match its size or its digest");
  return VerifiedPack(std::move(bytes));
}

Result<std::optional<Task>> VerifiedPack::Find(const TaskId& id) const {
  ASSIGN_OR_RETURN(std::optional<Task> task, DecodeTaskInPack(bytes_, id));
  if (task) RETURN_IF_ERROR(CheckKnown(*task));
  return task;
}

Result<Suite> OpenTaskPack(const TaskPack& pack) {
  ASSIGN_OR_RETURN(const VerifiedPack verified, VerifiedPack::Of(pack));
  auto content = Decode<TaskPackContent>(verified.bytes());
  if (!content || content->suite.tasks.empty() || content->suite.tasks.size() > kMaxTasksOfPack)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("a task pack does not hold 1 to {} tasks", kMaxTasksOfPack));
  RETURN_IF_ERROR(CheckKnown(*content));
  return std::move(content->suite);
}

Result<RunSpec> UnpackRun(RunSpec spec, std::span<const TaskPack> packs) {
  const Error others{ErrorCode::kInvalidInput, "the task packs are not those of the run"};
  if (!std::ranges::equal(spec.task_packs, packs, {}, {}, &TaskPack::digest))
    return tl::unexpected(others);
  for (const TaskPack& pack : packs) {
    ASSIGN_OR_RETURN(Suite suite, OpenTaskPack(pack));
    if (!AppendPackedTasks(std::move(suite), spec)) return tl::unexpected(others);
  }
  spec.task_packs.clear();
  spec.packed_tasks = 0;
  return spec;
}

}  // namespace warpsmith
