// Keeps the versions of one run's LoRA adapter loaded in a model server, through vLLM's
// /v1/load_lora_adapter and /v1/unload_lora_adapter. Each version has a new name, so the server
// never pauses, no stale prefix cache is hit, and a request's model name identifies its weights.
// The server reads the adapter's files by path, so it must see this worker's folder.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "schema/trajectory.h"

namespace warpsmith {

struct ServedAdapter {
  std::string name;
  std::filesystem::path folder;
  PolicyVersion version;
};

// Thread-compatible.
class ServedAdapters {
 public:
  // As CallServer (model_client.h).
  using Call = std::function<Result<std::string>(const std::string& path, const std::string& body)>;

  explicit ServedAdapters(Call call);
  ServedAdapters(const ServedAdapters&) = delete;
  ServedAdapters& operator=(const ServedAdapters&) = delete;
  ~ServedAdapters();

  // Makes the adapter in `folder` the newest, and unloads older ones that no request holds. The
  // folder may be removed afterwards. A server that is down is no error: it gets the adapter from
  // Reload. If the server rejects the adapter, the previous one stays the newest.
  [[nodiscard]] Status Add(const std::filesystem::path& folder, PolicyVersion version);
  // Loads the newest adapter again, for a server that has restarted.
  [[nodiscard]] Status Reload();
  // Returns null before the first Add. An adapter stays loaded while a caller holds it.
  std::shared_ptr<const ServedAdapter> newest() const;

 private:
  Status Load(const ServedAdapter& adapter);
  void Unload(const ServedAdapter& adapter);

  const Call call_;
  const std::string prefix_;  // distinguishes these names from those of other runs and workers
  uint64_t added_ = 0;
  std::vector<std::shared_ptr<const ServedAdapter>> adapters_;  // the newest last
};

}  // namespace warpsmith
