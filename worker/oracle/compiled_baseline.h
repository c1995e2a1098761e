// The reference as PyTorch's compiler makes it: AOTInductor packages (packages.h).
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>

#include "schema/device.h"
#include "worker/oracle/baseline.h"

namespace warpsmith {

// What packages depend on besides their case: "torch-2.11.0-cuda-13.0-sm_90a".
std::string PackagePlatform(const DeviceFacts& device);

// `name` is one of kCompiledBaselines.
// `packages`: the folder of all of them, which is read only; empty: there is none. A package is a
// library that is loaded into this process: whoever may write there is trusted.
std::unique_ptr<BaselineKind> CompiledBaseline(std::string_view name, const DeviceFacts& device,
                                               std::filesystem::path packages);

}  // namespace warpsmith
