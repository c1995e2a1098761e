#include "learner/shell/checkpoints.h"

#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>
#include <stdexcept>

#include "common/model/episodes/trajectory.h"
#include "common/model/runs/run_history.h"
#include "common/runtime/file_digests.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "common/wire/codec.h"
#include "learner/core/unsaved_steps.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;
using nlohmann::json;

constexpr int kManifestFormat = 1;
constexpr char kFinished[] = "finished";

std::string ToManifest(const Checkpoint& checkpoint) {
  json ancestors = json::array();
  for (const PolicyVersion& version : checkpoint.ancestors) ancestors.push_back(ToString(version));
  json manifest = {
      {"format", kManifestFormat},
      {"run", checkpoint.run.value()},
      {"version", ToString(checkpoint.version)},
      {"parent", ToString(checkpoint.parent)},
      {"ancestors", ancestors},
      {"watermark",
       {{"below", checkpoint.watermark.below}, {"exceptions", checkpoint.watermark.exceptions}}},
      {"spec_digest", checkpoint.spec_digest},
      {"weights_sha256", checkpoint.sha256},
      {"weights_bytes", checkpoint.size_bytes},
  };
  if (checkpoint.validation_round > 0) manifest["validation_round"] = checkpoint.validation_round;
  if (checkpoint.weights_only) manifest["weights_only"] = true;
  if (checkpoint.validated) manifest["validated"] = true;
  if (checkpoint.optimizer_bytes > 0) manifest["optimizer_bytes"] = checkpoint.optimizer_bytes;
  if (const auto& position = checkpoint.position)
    manifest["position"] = {{"data", position->data},
                            {"first_place", position->place.first},
                            {"inherited_places", position->place.inherited},
                            {"place", position->place.next},
                            {"overtaken_places", position->place.overtaken},
                            {"earlier_steps", position->earlier_steps},
                            {"anchor_run", position->anchor.run.value()},
                            {"anchor_is_best", position->anchor.best},
                            {"anchor_step", position->anchor.step.value_or(0)}};
  // An `anchor_step` of 0 alone stands for the newest or the best checkpoint.
  if (checkpoint.position && checkpoint.position->anchor.step == 0U)
    manifest["position"]["anchor_is_first"] = true;
  return manifest.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
}

// Throws: json's exceptions, or runtime_error.
Checkpoint ParseManifest(const std::string& text) {
  const json manifest = json::parse(text);
  const auto version_of = [](const json& value) {
    const auto version = ParseVersion(value.get<std::string>());
    if (!version) throw std::runtime_error("no version: " + value.dump());
    return *version;
  };
  if (manifest.at("format") != kManifestFormat) throw std::runtime_error("another format");
  Checkpoint checkpoint;
  checkpoint.run = RunId(manifest.at("run").get<uint64_t>());
  checkpoint.version = version_of(manifest.at("version"));
  checkpoint.parent = version_of(manifest.at("parent"));
  for (const json& ancestor : manifest.at("ancestors"))
    checkpoint.ancestors.push_back(version_of(ancestor));
  checkpoint.watermark.below = manifest.at("watermark").at("below");
  checkpoint.watermark.exceptions =
      manifest.at("watermark").at("exceptions").get<std::vector<uint64_t>>();
  checkpoint.spec_digest = manifest.value("spec_digest", "");
  checkpoint.sha256 = manifest.at("weights_sha256");
  checkpoint.size_bytes = manifest.at("weights_bytes");
  checkpoint.validation_round = manifest.value("validation_round", uint32_t{0});
  checkpoint.weights_only = manifest.value("weights_only", false);
  checkpoint.validated = manifest.value("validated", false);
  checkpoint.optimizer_bytes = manifest.value("optimizer_bytes", uint64_t{0});
  if (const auto found = manifest.find("position"); found != manifest.end()) {
    checkpoint.position = TrainingPosition{
        .data = found->at("data").get<std::string>(),
        .place = {.first = found->at("first_place").get<uint64_t>(),
                  .inherited = found->value("inherited_places", std::vector<uint64_t>()),
                  .next = found->at("place").get<uint64_t>(),
                  .overtaken = found->value("overtaken_places", std::map<uint64_t, uint64_t>())},
        .earlier_steps = found->at("earlier_steps").get<uint64_t>(),
        .anchor = {.run = RunId(found->at("anchor_run").get<uint64_t>()),
                   .best = found->at("anchor_is_best").get<bool>()}};
    if (const auto step = found->at("anchor_step").get<uint64_t>();
        step > 0 || found->value("anchor_is_first", false))
      checkpoint.position->anchor.step = step;
  }
  return checkpoint;
}

enum class ReadShards { kNo, kYes };

// Returns the digest of a file, or that of a folder's SHA256SUMS with the size of the listed files.
Result<FileDigests> DigestWeights(const fs::path& path, ReadShards read_shards) {
  std::error_code error;
  if (!fs::is_directory(path, error)) return DigestFile(path);
  ASSIGN_OR_RETURN(const std::string sums, ReadFile(path / kShardSums));
  FileDigests digests{.sha256 = Sha256Hex(sums)};
  std::istringstream lines(sums);
  for (std::string sha256, name; lines >> sha256 >> name;) {
    const fs::path shard = path / name;
    digests.size_bytes += fs::file_size(shard, error);
    if (error) return Fail(ErrorCode::kCorrupt, shard.string() + ": " + error.message());
    if (read_shards == ReadShards::kNo) continue;
    ASSIGN_OR_RETURN(const FileDigests found, DigestFile(shard));
    if (found.sha256 != sha256)
      return Fail(ErrorCode::kCorrupt, shard.string() + " does not match " + kShardSums);
  }
  return digests;
}

}  // namespace

Status LinkWeights(const fs::path& from, const fs::path& to) {
  std::error_code error;
  if (fs::is_directory(from, error)) {
    RETURN_IF_ERROR(MakeDirectories(to));
    for (const auto& entry : fs::directory_iterator(from, error))
      RETURN_IF_ERROR(LinkWeights(entry.path(), to / entry.path().filename()));
  } else if (fs::create_hard_link(from, to, error); error) {
    const fs::path copy = to.string() + ".tmp";
    if (fs::copy_file(from, copy, fs::copy_options::overwrite_existing, error))
      return CommitFile(copy, to);
  }
  if (error) return Fail(ErrorCode::kInternal, "copy " + from.string() + ": " + error.message());
  return {};
}

std::vector<fs::path> CheckpointFolder::OpenRuns(const fs::path& directory) {
  std::vector<fs::path> folders;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename();
    const bool is_run =
        name.starts_with("run-") && name.find_first_not_of("0123456789", 4) == std::string::npos;
    if (is_run && !fs::exists(entry.path() / kFinished, error)) folders.push_back(entry.path());
  }
  std::sort(folders.begin(), folders.end());
  return folders;
}

Result<CheckpointFolder> CheckpointFolder::Open(const fs::path& folder) {
  CheckpointFolder opened;
  opened.folder_ = folder;
  RETURN_IF_ERROR(MakeDirectories(folder));
  opened.RemoveUnfinished();
  std::vector<PolicyVersion> found;
  std::vector<std::pair<PolicyVersion, fs::path>> weights, reports;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) {
    const fs::path& path = entry.path();
    const auto version = ParseVersion(path.stem().string());
    if (!version) continue;
    if (path.extension() == ".json") found.push_back(*version);
    if (path.extension() == ".report") reports.emplace_back(*version, path);
    if (path.extension() == ".safetensors" || path.extension() == ".shards")
      weights.emplace_back(*version, path);
  }
  std::sort(found.begin(), found.end());
  for (const auto& [version, path] : weights)  // a crash came before the manifest
    if (!std::binary_search(found.begin(), found.end(), version)) fs::remove_all(path, error);
  // Older ones are checked when they become the newest: reading them all would take long.
  while (!found.empty() && !opened.newest_) {
    auto checkpoint = opened.Check(found.back());
    if (checkpoint) {
      opened.newest_ = std::move(*checkpoint);
      break;
    }
    opened.broken_.push_back(checkpoint.error().message);
    for (const char* extension : {".json", ".safetensors", ".shards"}) {
      const fs::path path = opened.Path(found.back(), extension);
      fs::rename(path, path.string() + ".broken", error);
    }
    found.pop_back();
  }
  opened.versions_ = std::move(found);
  if (opened.newest_) opened.unsaved_ = StepsAfter(opened.newest_->version, opened.Journal());
  // The run cannot reach the later steps again, so no checkpoint must ever seem to hold them.
  for (const auto& [version, path] : reports)
    if (!opened.newest_ || version > opened.State().version) fs::remove(path, error);
  return opened;
}

LearnerRunState CheckpointFolder::State() const {
  if (unsaved_.empty())
    return {newest_->run, newest_->watermark, newest_->version, newest_->watermark};
  return {newest_->run, newest_->watermark, unsaved_.back().version, unsaved_.back().watermark};
}

Result<Checkpoint> CheckpointFolder::ManifestOf(const fs::path& weights) {
  const fs::path path = fs::path(weights).replace_extension(".json");
  ASSIGN_OR_RETURN(const std::string text, ReadFile(path));
  try {
    return ParseManifest(text);
  } catch (const std::exception& error) {
    return Fail(ErrorCode::kCorrupt, path.string() + ": " + error.what());
  }
}

Result<Checkpoint> CheckpointFolder::Check(const PolicyVersion& version) const {
  ASSIGN_OR_RETURN(Checkpoint checkpoint, ManifestOf(WeightsPath(version)));
  ASSIGN_OR_RETURN(FileDigests weights, DigestWeights(WeightsPath(version), ReadShards::kYes));
  if (checkpoint.version != version || weights.size_bytes != checkpoint.size_bytes ||
      weights.sha256 != checkpoint.sha256)
    return Fail(ErrorCode::kCorrupt,
                WeightsPath(version).string() + " does not match its manifest");
  return checkpoint;
}

fs::path CheckpointFolder::Path(const PolicyVersion& version, const char* extension) const {
  return folder_ / (ToString(version) + extension);
}

fs::path CheckpointFolder::WeightsPath(const PolicyVersion& version) const {
  std::error_code ignored;
  return Path(version, fs::exists(Path(version, ".shards"), ignored) ? ".shards" : ".safetensors");
}

fs::path CheckpointFolder::TemporaryPath(const PolicyVersion& version) const {
  return Path(version, ".safetensors.tmp");
}

fs::path CheckpointFolder::PathOf(const fs::path& directory, RunId run) {
  return directory / ("run-" + std::to_string(run.value()));
}

std::vector<PolicyVersion> CheckpointFolder::VersionsIn(const fs::path& folder) {
  std::vector<PolicyVersion> versions;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error))
    if (const auto version = ParseVersion(entry.path().stem().string());
        version && entry.path().extension() == ".json")
      versions.push_back(*version);
  std::sort(versions.begin(), versions.end());
  return versions;
}

std::optional<CheckpointFolder::Files> CheckpointFolder::NewestFiles(const fs::path& folder) {
  const std::vector<PolicyVersion> versions = VersionsIn(folder);
  if (versions.empty()) return std::nullopt;
  const PolicyVersion& newest = versions.back();
  CheckpointFolder unopened;
  unopened.folder_ = folder;
  return Files{newest, unopened.Path(newest, ".json"), unopened.WeightsPath(newest)};
}

fs::path CheckpointFolder::WeightsIn(const fs::path& folder, const PolicyVersion& version) {
  CheckpointFolder unopened;
  unopened.folder_ = folder;
  return unopened.WeightsPath(version);
}

Status CheckpointFolder::WriteInto(const fs::path& folder, Checkpoint checkpoint,
                                   const std::function<Status(const std::string& path)>& save) {
  RETURN_IF_ERROR(MakeDirectories(folder));
  CheckpointFolder unopened;
  unopened.folder_ = folder;
  unopened.RemoveUnfinished();
  return unopened.Write(std::move(checkpoint), save);
}

Result<fs::path> CheckpointFolder::CheckedWeights(const fs::path& folder,
                                                  const PolicyVersion& version) {
  CheckpointFolder unopened;
  unopened.folder_ = folder;
  RETURN_IF_ERROR(unopened.Check(version));
  return unopened.WeightsPath(version);
}

bool CheckpointFolder::HasFinished(const fs::path& folder) {
  std::error_code ignored;
  return fs::exists(folder / kFinished, ignored);
}

Status CheckpointFolder::Record(const CheckpointDurable& report) {
  return WriteFileAtomically(Path(report.version, ".report"), Encode(report));
}

Status CheckpointFolder::Write(Checkpoint checkpoint,
                               const std::function<Status(const std::string& path)>& save) {
  Status status = save(TemporaryPath(checkpoint.version));
  if (status) status = Commit(std::move(checkpoint));
  if (!status) RemoveUnfinished();  // room for another attempt
  return status;
}

Status CheckpointFolder::Commit(Checkpoint checkpoint) {
  const PolicyVersion version = checkpoint.version;
  const fs::path temporary = TemporaryPath(version);
  ASSIGN_OR_RETURN(const FileDigests weights, DigestWeights(temporary, ReadShards::kNo));
  checkpoint.sha256 = weights.sha256;
  checkpoint.size_bytes = weights.size_bytes;
  std::error_code ignored;
  const bool sharded = fs::is_directory(temporary, ignored);
  // An earlier attempt may have failed at the manifest, and a rename replaces no folder.
  fs::remove_all(Path(version, ".shards"), ignored);
  RETURN_IF_ERROR(CommitFile(temporary, Path(version, sharded ? ".shards" : ".safetensors")));
  RETURN_IF_ERROR(WriteFileAtomically(Path(version, ".json"), ToManifest(checkpoint)));
  if (versions_.empty() || versions_.back() != version) versions_.push_back(version);
  newest_ = std::move(checkpoint);
  return {};
}

void CheckpointFolder::RemoveUnfinished() const {
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(folder_, ignored)) {
    const std::string name = entry.path().filename();
    // The training engine stages checkpoints and exports under names that end in ".partial".
    if (name.find(".tmp") != std::string::npos || name.ends_with(".partial"))
      fs::remove_all(entry.path(), ignored);
  }
}

Status CheckpointFolder::Fork(PolicyVersion version, std::vector<PolicyVersion> ancestors) {
  Checkpoint checkpoint = *newest_;
  const fs::path weights = WeightsPath(checkpoint.version);
  checkpoint.parent = std::exchange(checkpoint.version, version);
  checkpoint.ancestors = std::move(ancestors);
  return Link(std::move(checkpoint), weights);
}

Status CheckpointFolder::Link(Checkpoint checkpoint, const fs::path& weights) {
  return Write(std::move(checkpoint),
               [&](const std::string& path) { return LinkWeights(weights, path); });
}

std::vector<CheckpointDurable> CheckpointFolder::Journal() const {
  std::vector<CheckpointDurable> reports;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(folder_, ignored)) {
    if (entry.path().extension() != ".report") continue;
    const auto bytes = ReadFile(entry.path());
    if (!bytes) continue;
    if (auto report = Decode<CheckpointDurable>(*bytes)) reports.push_back(std::move(*report));
  }
  std::ranges::sort(reports, {}, &CheckpointDurable::version);
  return reports;
}

std::vector<CheckpointDurable> CheckpointFolder::Unacknowledged() const {
  std::vector<CheckpointDurable> reports = Journal();
  std::erase_if(reports,
                [&](const auto& one) { return !newest_ || one.version > newest_->version; });
  return reports;
}

void CheckpointFolder::Acknowledged(const PolicyVersion& version) const {
  std::error_code ignored;  // told once more after a restart, which is harmless
  fs::remove(Path(version, ".report"), ignored);
}

void CheckpointFolder::Prune(size_t keep) {
  while (versions_.size() > keep) Remove(versions_.front());
}

void CheckpointFolder::Remove(PolicyVersion version) {
  std::error_code ignored;
  fs::remove(Path(version, ".json"), ignored);
  fs::remove_all(WeightsPath(version), ignored);
  std::erase(versions_, version);
  if (newest_ && newest_->version == version) newest_.reset();
}

void CheckpointFolder::RemovePublished() const {
  std::error_code ignored;
  fs::remove_all(PublishedPath(), ignored);
}

Status CheckpointFolder::MarkFinished() {
  RemovePublished();
  std::error_code ignored;
  fs::remove_all(ValidatingOf(folder_), ignored);
  return WriteFileAtomically(folder_ / kFinished, "");
}

Status CheckpointFolder::SetAside() {
  std::error_code error;
  for (int i = 1;; ++i) {
    const fs::path away = folder_.string() + ".old-" + std::to_string(i);
    if (fs::exists(away)) continue;
    fs::rename(folder_, away, error);
    if (error)
      return Fail(ErrorCode::kInternal, "rename " + folder_.string() + ": " + error.message());
    return {};
  }
}

}  // namespace warpsmith
