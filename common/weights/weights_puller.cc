#include "common/weights/weights_puller.h"

#include <unistd.h>

#include <system_error>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/weights/weights_download.h"
#include "schema/learner.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxWaiting = 256;
constexpr uint32_t kLeastChunk = 1024;
constexpr uint64_t kMostChunks = 1 << 22;  // a terabyte in the learner's chunks
constexpr size_t kMostUnfinished = 4;
constexpr size_t kVersionsKept = 2;                        // of each run
constexpr Duration kLook = std::chrono::milliseconds(50);  // how often a wait looks at the clock

TimePoint Now() { return SystemClock().Now(); }

}  // namespace

WeightsPuller::WeightsPuller(Options options, std::function<void(PullEvent)> tell)
    : options_(std::move(options)),
      tell_(std::move(tell)),
      pulls_(kMaxWaiting),
      thread_([this] { Run(); }) {}

WeightsPuller::~WeightsPuller() {
  stopping_ = true;
  pulls_.Close();
  thread_.join();
}

void WeightsPuller::Pull(PullWeights pull) { pulls_.Push(std::move(pull)); }

void WeightsPuller::Run() {
  std::error_code ignored;
  fs::remove_all(options_.directory, ignored);
  while (!stopping_) {
    const std::optional<PullWeights> pull = transport_ ? pulls_.PopFor(kLook) : pulls_.Pop();
    if (stopping_) break;
    if (!pull) {
      // What nobody takes stays in memory, and nothing is asked for now.
      if (transport_->Receive({})) transport_.reset();
      continue;
    }
    const WeightsAnnouncement& next = pull->announcement;
    Result<fs::path> file = Fetch(*pull);
    if (file) {
      last_[next.run] = {next, *file};
      Prune(*file);
      tell_(WeightsPulled{next.run, next.version, file->string()});
    } else {
      transport_.reset();  // the next pull begins with a fresh connection
      const ErrorCode code = file.error().code;
      if (code == ErrorCode::kCorrupt || code == ErrorCode::kExhausted ||
          code == ErrorCode::kInternal)
        unfinished_.erase(next.run);
      tell_(WeightsPullFailed{next.run, next.version, file.error().message});
    }
  }
}

Status WeightsPuller::Connect(const std::string& endpoint) {
  if (transport_ && endpoint_ == endpoint) return {};
  ASSIGN_OR_RETURN(transport_, DealerTransport::Connect(endpoint, MakeRoutingId("weights"),
                                                        options_.keys, options_.held_bytes));
  endpoint_ = endpoint;
  return {};
}

Result<fs::path> WeightsPuller::Fetch(const PullWeights& pull) {
  const WeightsAnnouncement& announcement = pull.announcement;
  if (announcement.size_bytes == 0 || announcement.chunk_bytes < kLeastChunk ||
      announcement.chunk_bytes > kMaxChunkBytes ||
      announcement.size_bytes / announcement.chunk_bytes > kMostChunks) {
    return Fail(ErrorCode::kCorrupt, "an announcement with invalid sizes");
  }
  // They stay open, and all unfinished pulls together leave half of the descriptors to the rest.
  if (announcement.files.size() * kMostUnfinished >
      static_cast<size_t>(::sysconf(_SC_OPEN_MAX)) / 2)
    return Fail(ErrorCode::kExhausted,
                "weights in " + std::to_string(announcement.files.size()) +
                    " files: raise the limit of open files (ulimit -n), or --weights-shard-kib of "
                    "the learner");
  const fs::path path =
      options_.directory / ("run-" + std::to_string(announcement.run.value())) /
      (ToString(announcement.version) + (announcement.files.empty() ? ".safetensors" : ""));
  RETURN_IF_ERROR(MakeDirectories(path.parent_path()));
  if (TakeFromLast(announcement, path)) return path;
  RETURN_IF_ERROR(Connect(announcement.endpoint));
  ASSIGN_OR_RETURN(WeightsAssembly * assembly, AssemblyOf(pull, path));
  RETURN_IF_ERROR(PullRest(*assembly));
  RETURN_IF_ERROR(assembly->Finish(path));
  if (options_.relay != nullptr) relayed_[path] = assembly->received();
  unfinished_.erase(announcement.run);
  return path;
}

bool WeightsPuller::TakeFromLast(const WeightsAnnouncement& announcement, const fs::path& path) {
  const auto last = last_.find(announcement.run);
  if (last == last_.end()) return false;
  // The same version is asked for again because something was wrong with this copy.
  const WeightsAnnouncement& held = last->second.announcement;
  if (held.version == announcement.version || !SameWeights(held, announcement)) return false;
  std::error_code error;
  fs::copy(last->second.path, path,
           fs::copy_options::recursive | fs::copy_options::create_hard_links, error);
  return !error;
}

Result<WeightsAssembly*> WeightsPuller::AssemblyOf(const PullWeights& pull, const fs::path& path) {
  const WeightsAnnouncement& announcement = pull.announcement;
  const auto found = unfinished_.find(announcement.run);
  if (found != unfinished_.end()) {
    if (found->second->GoOn(announcement)) return found->second.get();
    unfinished_.erase(found);
  }
  // They take room on the disk, and the oldest run is the likeliest to have ended.
  if (unfinished_.size() >= kMostUnfinished) unfinished_.erase(unfinished_.begin());
  const fs::path part = path.string() + ".part";
  std::error_code no_spare;
  fs::rename(pull.spare, part, no_spare);
  ASSIGN_OR_RETURN(auto made, WeightsAssembly::Make(announcement, part, options_.window));
  return (unfinished_[announcement.run] = std::move(made)).get();
}

Status WeightsPuller::PullRest(WeightsAssembly& assembly) {
  WeightsDownload download(
      {options_.keys, options_.relay, options_.repeat, options_.silence, options_.held_bytes},
      *transport_, assembly);
  TimePoint reported = Now();
  while (!assembly.complete()) {
    if (stopping_) return Fail(ErrorCode::kUnavailable, "the worker stops");
    ASSIGN_OR_RETURN(const bool arrived, download.Advance());
    if (!arrived || Now() - reported < options_.report) continue;
    tell_(WeightsComing{});
    reported = Now();
  }
  return {};
}

void WeightsPuller::Prune(const fs::path& newest) {
  std::erase(pulled_, newest);
  pulled_.insert(pulled_.begin(), newest);
  std::map<fs::path, size_t> runs;  // those met so far
  std::erase_if(pulled_, [&](const fs::path& file) {
    const fs::path run = file.parent_path();
    const bool whole_run = !runs.contains(run) && runs.size() == options_.runs_kept;
    if (!whole_run && ++runs[run] <= kVersionsKept) return false;
    std::error_code ignored;
    fs::remove_all(whole_run ? run : file, ignored);
    relayed_.erase(file);
    return true;
  });
}

}  // namespace warpsmith
