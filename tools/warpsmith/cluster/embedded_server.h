// Starts the embedded model server of a replica that has no `url`.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "common/runtime/subprocess.h"
#include "common/serving/model_list.h"

namespace warpsmith {

[[nodiscard]] SubprocessOptions EmbeddedServerCommand(const ModelServer& model,
                                                      const Replica& replica);

// Returns when the server answers. The error has the end of `log` if the server exits first.
[[nodiscard]] Result<Subprocess> StartEmbeddedServer(const ModelServer& model,
                                                     const Replica& replica,
                                                     const std::filesystem::path& log);

}  // namespace warpsmith
