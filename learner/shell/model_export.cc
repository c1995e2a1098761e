#include "learner/shell/model_export.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/runtime/files.h"
#include "learner/shell/kept_checkpoints.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kPinsFolder = "pins";

// A temporary folder for the links of one export. Each export holds a shared lock on the parent
// folder, and RemoveAbandonedPins takes an exclusive one.
struct Pin {
  UniqueFd lock;
  TempDirectory folder;
};

// Returns null if this process cannot write to the learner's directory.
std::shared_ptr<Pin> MakePin(const fs::path& directory) {
  auto lock = ShareDirectoryLock(directory / kPinsFolder);
  if (!lock) return nullptr;
  auto folder = TempDirectory::MakeIn(directory / kPinsFolder, "export");
  return folder ? std::make_shared<Pin>(Pin{std::move(*lock), std::move(*folder)}) : nullptr;
}

Result<CheckpointPlace> PlaceToExport(const fs::path& directory, const CheckpointChoice& choice) {
  auto place = PlaceOfChoice(directory, choice);
  if (std::error_code ignored; !place && choice.best && !choice.step &&
                               fs::exists(CheckpointFolder::PathOf(directory, choice.run), ignored))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("run {} has no best checkpoint, which needs `validation` in its run file "
                    "and a complete round; leave out --best to export the newest one",
                    choice.run.value()));
  return place;
}

fs::path ManifestPath(const CheckpointPlace& place) {
  return CheckpointFolder::WeightsIn(place.folder, place.version).replace_extension(".json");
}

// Links before it verifies, because reading large weights can outlast the checkpoint.
Result<ExportWeights> PinAndVerify(const fs::path& directory, RunId run,
                                   const CheckpointPlace& place) {
  const bool finished = CheckpointFolder::HasFinished(CheckpointFolder::PathOf(directory, run));
  const std::shared_ptr<Pin> pin = finished ? nullptr : MakePin(directory);
  if (!pin) {
    ASSIGN_OR_RETURN(fs::path path, CheckpointFolder::CheckedWeights(place.folder, place.version));
    return ExportWeights{std::move(path), nullptr};
  }
  const fs::path weights = CheckpointFolder::WeightsIn(place.folder, place.version);
  for (const fs::path& file : {weights, ManifestPath(place)})
    if (const Status linked = LinkWeights(file, pin->folder.path() / file.filename()); !linked)
      return Fail(ErrorCode::kExhausted, linked.error().message);
  const auto path = CheckpointFolder::CheckedWeights(pin->folder.path(), place.version);
  if (!path) return Wrap(path.error(), weights.string());
  return ExportWeights{*path, pin};
}

}  // namespace

Result<ExportWeights> WeightsToExport(const fs::path& directory, const CheckpointChoice& choice) {
  for (;;) {
    ASSIGN_OR_RETURN(const CheckpointPlace place, PlaceToExport(directory, choice));
    auto weights = PinAndVerify(directory, choice.run, place);
    // The learner removes a manifest first. If it just did, the choice names another checkpoint.
    std::error_code ignored;
    if (weights ||
        fs::symlink_status(ManifestPath(place), ignored).type() != fs::file_type::not_found)
      return weights;
  }
}

void RemoveAbandonedPins(const fs::path& directory) {
  std::error_code ignored;
  fs::create_directory(directory / kPinsFolder, ignored);
  const auto lock = LockDirectory(directory / kPinsFolder, "export");
  if (!lock) return;
  for (const auto& entry : fs::directory_iterator(directory / kPinsFolder, ignored))
    if (entry.is_directory(ignored)) fs::remove_all(entry.path(), ignored);
}

}  // namespace warpsmith
