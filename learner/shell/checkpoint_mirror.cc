#include "learner/shell/checkpoint_mirror.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "common/model/transferred_files.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/pause.h"
#include "learner/shell/checkpoints.h"

namespace warpsmith {
namespace {

constexpr Duration kMirrorPoll = std::chrono::seconds(1);
constexpr const char* kMirrorPrefix = "learner/";
// This object follows the last file of an upload of conversations.
constexpr const char* kCompleteSuffix = ".complete";

bool IsRunFolder(const std::string& name) {
  return name.starts_with("run-") && name.find_first_not_of("0123456789", 4) == std::string::npos;
}

std::vector<std::string> EntriesOf(const std::filesystem::path& folder) {
  std::vector<std::string> names;
  std::error_code absent;
  for (const auto& entry : std::filesystem::directory_iterator(folder, absent))
    names.push_back(entry.path().filename());
  return names;
}

Result<std::filesystem::path> EmptyFolder(const std::filesystem::path& path) {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
  RETURN_IF_ERROR(MakeDirectories(path));
  return path;
}

// Returns the version of the newest manifest that lies directly in `folder`.
std::optional<PolicyVersion> NewestStored(const std::set<std::string>& stored,
                                          const std::string& folder) {
  std::optional<PolicyVersion> newest;
  for (auto name = stored.lower_bound(folder + "/");
       name != stored.end() && name->starts_with(folder + "/"); ++name)
    if (const std::filesystem::path path(*name);
        path.extension() == ".json" && path.parent_path() == folder)
      newest = std::max(newest, ParseVersion(path.stem().string()));
  return newest;
}

}  // namespace

void CheckpointMirror::Start(const std::function<bool()>& stopped) {
  const bool is_empty = std::ranges::none_of(EntriesOf(directory_), IsRunFolder);
  ObjectStoreWatch watch("checkpoints");
  for (;; std::this_thread::sleep_for(kMirrorPoll)) {
    const Status restored = Restore();
    watch.Saw(restored);
    if (restored || !is_empty) break;
    if (stopped()) return;
  }
  uploader_ = std::jthread([this, watch](const std::stop_token& stop) mutable {
    while (Pause(stop, kMirrorPoll)) {
      const Result<bool> sent = Upload(objects_.StoppedBy(stop));
      if (!sent) stored_.reset();
      if (!stop.stop_requested() && (!sent || *sent)) watch.Saw(sent.map([](bool) {}));
    }
  });
}

void CheckpointMirror::Finish() {
  if (!uploader_.joinable()) return;
  uploader_ = {};
  ObjectStoreWatch("checkpoints").Saw(Upload(objects_).map([](bool) {}));
}

Status CheckpointMirror::Restore() {
  ASSIGN_OR_RETURN(const auto listed, objects_.List("learner"));
  const Names stored(listed.begin(), listed.end());
  Names wanted;
  for (const std::string& name : stored) {
    const std::string first = name.substr(0, name.find('/'));
    if (IsRunFolder(first) && name.ends_with(".json") && !stored.contains(first + "/finished"))
      wanted.insert(first);
    if (first == kUploadsFolder && name.ends_with(kCompleteSuffix) &&
        std::ranges::count(name, '/') == 1)
      wanted.insert(name.substr(0, name.rfind('.')));
  }
  for (const std::string& name : wanted) {
    const auto local = CheckpointFolder::NewestFiles(directory_ / name);
    RETURN_IF_ERROR(Download(name, objects_, local && local->version < NewestStored(stored, name)));
  }
  return {};
}

Status CheckpointMirror::Fetch(RunId run, const std::stop_token& stop) {
  const Status fetched =
      Download(CheckpointFolder::PathOf("", run), objects_.StoppedBy(stop), false);
  return !fetched && fetched.error().code == ErrorCode::kNotFound ? Status() : fetched;
}

// A folder appears whole. CheckpointFolder verifies the weights when it opens them.
Status CheckpointMirror::Download(const std::string& name, const ObjectStore& objects,
                                  bool is_stale) {
  const std::scoped_lock lock(downloading_);
  const std::filesystem::path folder = directory_ / name;
  if (std::error_code none; !is_stale && std::filesystem::exists(folder, none)) return {};
  ASSIGN_OR_RETURN(const auto incoming, EmptyFolder(directory_ / "incoming"));
  RETURN_IF_ERROR(objects.Get(kMirrorPrefix + name, incoming));
  if (is_stale) {
    ASSIGN_OR_RETURN(const auto aside, EmptyFolder(directory_ / "stale" / name));
    RETURN_IF_ERROR(CommitFile(folder, aside));
  }
  RETURN_IF_ERROR(MakeDirectories(folder.parent_path()));
  RETURN_IF_ERROR(CommitFile(incoming, folder));
  LogInfo("folder_downloaded", {{"path", folder.string()}});
  return {};
}

Result<bool> CheckpointMirror::Upload(const ObjectStore& objects) {
  bool sent = !stored_;
  if (!stored_) {
    ASSIGN_OR_RETURN(const auto listed, objects.List("learner"));
    stored_.emplace(listed.begin(), listed.end());
  }
  Names& stored = *stored_;
  const auto mark = [&](const std::string& name) -> Status {
    RETURN_IF_ERROR(objects.Put("/dev/null", kMirrorPrefix + name));
    stored.insert(name);
    sent = true;
    return {};
  };
  for (const std::string& upload : EntriesOf(directory_ / kUploadsFolder)) {
    const std::string name = std::string(kUploadsFolder) + "/" + upload;
    if (name.ends_with(".partial") || stored.contains(name + kCompleteSuffix)) continue;
    RETURN_IF_ERROR(objects.Put(directory_ / name, kMirrorPrefix + name));
    RETURN_IF_ERROR(mark(name + kCompleteSuffix));
  }
  for (const std::string& run : EntriesOf(directory_)) {
    if (!IsRunFolder(run)) continue;
    // A run that has finished before its checkpoints are read gets no newer one.
    const bool finished = CheckpointFolder::HasFinished(directory_ / run);
    for (const std::string& folder : {run, CheckpointFolder::BestOf(run).string()}) {
      ASSIGN_OR_RETURN(const bool is_new, UploadNewest(objects, folder, stored));
      sent = sent || is_new;
    }
    if (finished && !stored.contains(run + "/finished")) RETURN_IF_ERROR(mark(run + "/finished"));
  }
  return sent;
}

Result<bool> CheckpointMirror::UploadNewest(const ObjectStore& objects, const std::string& folder,
                                            Names& stored) {
  const auto newest = CheckpointFolder::NewestFiles(directory_ / folder);
  if (!newest) return false;
  const auto name_of = [&](const auto& path) { return folder + "/" + path.filename().string(); };
  const std::string manifest = name_of(newest->manifest);
  const std::string weights = name_of(newest->weights);
  if (NewestStored(stored, folder) >= newest->version) return false;
  // The learner prunes checkpoints while it trains, so the upload reads links of its own.
  ASSIGN_OR_RETURN(const auto pinned, EmptyFolder(directory_ / "outgoing"));
  RETURN_IF_ERROR(LinkWeights(newest->weights, pinned / "weights"));
  RETURN_IF_ERROR(LinkWeights(newest->manifest, pinned / "manifest"));
  RETURN_IF_ERROR(objects.Put(pinned / "weights", kMirrorPrefix + weights));
  RETURN_IF_ERROR(objects.Put(pinned / "manifest", kMirrorPrefix + manifest));
  LogInfo("checkpoint_uploaded", {{"object", kMirrorPrefix + manifest}});

  std::vector<std::string> outdated;
  for (auto name = stored.lower_bound(folder + "/");
       name != stored.end() && name->starts_with(folder + "/");) {
    // A checkpoint's files start with its version, unlike `best` and `finished`.
    const bool is_old = std::isdigit(static_cast<unsigned char>((*name)[folder.size() + 1])) != 0 &&
                        *name != weights && !name->starts_with(weights + "/");
    if (is_old) outdated.push_back(kMirrorPrefix + *name);
    name = is_old ? stored.erase(name) : std::next(name);
  }
  stored.insert(manifest);
  const std::vector<std::string> shards = EntriesOf(pinned / "weights");
  if (shards.empty()) stored.insert(weights);
  for (const std::string& shard : shards) stored.insert(std::filesystem::path(weights) / shard);
  RETURN_IF_ERROR(EmptyFolder(pinned));
  RETURN_IF_ERROR(objects.Remove(outdated));
  return true;
}

}  // namespace warpsmith
