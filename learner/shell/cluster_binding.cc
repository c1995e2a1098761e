#include "learner/shell/cluster_binding.h"

#include <chrono>
#include <utility>

#include "common/model/messages/protocol.h"
#include "common/objects/cluster_names.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "learner/shell/restored_checkpoints.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

constexpr const char* kBindingFile = "cluster.identity";
constexpr Duration kAskClusterAgain = std::chrono::milliseconds(250);

Result<std::string> ReadBinding(const std::filesystem::path& directory) {
  const std::filesystem::path file = directory / kBindingFile;
  constexpr const char* kRemedy =
      "remove it if the checkpoints beside it are those of the coordinator's cluster";
  const auto words = ReadIdentityWords(file, kRemedy);
  if (!words && words.error().code == ErrorCode::kNotFound) return "";
  if (!words) return tl::unexpected(words.error());
  if (words->size() > 1)
    return Fail(ErrorCode::kCorrupt, file.string() + " holds more than a name: " + kRemedy);
  return words->front();
}

}  // namespace

Result<std::string> BoundCluster(const std::filesystem::path& directory) {
  if (RunsOnDisk(directory).empty()) return "";
  return ReadBinding(directory);
}

Status BindToCluster(const std::filesystem::path& directory, const std::string& cluster) {
  if (cluster.empty() || ReadBinding(directory) == cluster) return {};
  return WriteFileAtomically(directory / kBindingFile, cluster + "\n");
}

Result<ClusterFacts> AskForClusterFacts(Transport& coordinator, const std::string& cluster,
                                        const std::function<bool()>& keep_waiting) {
  const std::string request = Encode(ToCoordinator(LearnerMessage(AskCluster{cluster})));
  while (keep_waiting()) {
    (void)coordinator.Send({"", request});  // The next round repeats a request that was not sent.
    const auto envelope = coordinator.Receive(kAskClusterAgain);
    if (!envelope) continue;
    auto message = Decode<FromCoordinator>(envelope->bytes);
    auto* reply = message ? std::get_if<CoordinatorToLearner>(&*message) : nullptr;
    if (reply == nullptr) continue;
    if (auto* facts = std::get_if<ClusterFacts>(reply)) return std::move(*facts);
    if (const auto* refused = std::get_if<Refused>(reply))
      return Fail(ErrorCode::kInvalidInput, DescribeRefusal("learner", *refused));
  }
  return ClusterFacts{};
}

}  // namespace warpsmith
