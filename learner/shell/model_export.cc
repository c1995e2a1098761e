#include "learner/shell/model_export.h"

#include <fmt/format.h>

#include <cstdlib>
#include <string>
#include <utility>

#include "common/runtime/files.h"
#include "learner/shell/kept_checkpoints.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr const char* kPinsFolder = "pins";

// A temporary folder for the links of one export. Its lock shows that the export is still running.
class PinFolder {
 public:
  // Returns null if this process cannot write to the learner's directory.
  static std::shared_ptr<PinFolder> Make(const fs::path& directory) {
    std::string path = directory / kPinsFolder / "XXXXXX";
    if (::mkdtemp(path.data()) == nullptr) return nullptr;
    return Lock(path);
  }
  // Returns null if another export holds the folder.
  static std::shared_ptr<PinFolder> Lock(const fs::path& path) {
    auto lock = LockDirectory(path, "export");
    return lock ? std::make_shared<PinFolder>(path, std::move(*lock)) : nullptr;
  }

  PinFolder(fs::path path, UniqueFd lock) : path_(std::move(path)), lock_(std::move(lock)) {}
  PinFolder(const PinFolder&) = delete;
  PinFolder& operator=(const PinFolder&) = delete;
  ~PinFolder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }

  [[nodiscard]] const fs::path& path() const { return path_; }

 private:
  fs::path path_;
  UniqueFd lock_;
};

Result<CheckpointPlace> PlaceOf(const fs::path& directory, const CheckpointChoice& choice) {
  const auto& [run, best, step] = choice;
  if (step) return PlaceOfStepOnDisk(directory, run, *step);
  const fs::path run_folder = CheckpointFolder::PathOf(directory, run);
  const fs::path folder = best ? CheckpointFolder::BestOf(run_folder) : run_folder;
  if (const auto newest = CheckpointFolder::NewestFiles(folder))
    return CheckpointPlace{folder, newest->version};
  if (std::error_code ignored; best && fs::exists(run_folder, ignored))
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("run {} has no best checkpoint, which needs `validation` in its run file "
                    "and a complete round; leave out --best to export the newest one",
                    run.value()));
  return Fail(ErrorCode::kNotFound, folder.string() + " holds no checkpoint");
}

fs::path ManifestPath(const CheckpointPlace& place) {
  return CheckpointFolder::WeightsIn(place.folder, place.version).replace_extension(".json");
}

// Links before it verifies, because reading large weights can outlast the checkpoint.
Result<ExportWeights> PinAndVerify(const fs::path& directory, RunId run,
                                   const CheckpointPlace& place) {
  const bool finished = CheckpointFolder::HasFinished(CheckpointFolder::PathOf(directory, run));
  const std::shared_ptr<PinFolder> pin = finished ? nullptr : PinFolder::Make(directory);
  if (!pin) {
    ASSIGN_OR_RETURN(fs::path path, CheckpointFolder::CheckedWeights(place.folder, place.version));
    return ExportWeights{std::move(path), nullptr};
  }
  const fs::path weights = CheckpointFolder::WeightsIn(place.folder, place.version);
  for (const fs::path& file : {weights, ManifestPath(place)})
    if (const Status linked = LinkWeights(file, pin->path() / file.filename()); !linked)
      return Fail(ErrorCode::kExhausted, linked.error().message);
  const auto path = CheckpointFolder::CheckedWeights(pin->path(), place.version);
  if (!path) return Wrap(path.error(), weights.string());
  return ExportWeights{*path, pin};
}

}  // namespace

Result<ExportWeights> WeightsToExport(const fs::path& directory, const CheckpointChoice& choice) {
  for (;;) {
    ASSIGN_OR_RETURN(const CheckpointPlace place, PlaceOf(directory, choice));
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
  for (const auto& entry : fs::directory_iterator(directory / kPinsFolder, ignored))
    PinFolder::Lock(entry.path()).reset();
}

}  // namespace warpsmith
