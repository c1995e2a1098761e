// All processes of a cluster use one version of the protocol. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/worker.h"

namespace warpsmith {

// Fails with kInvalidInput unless `peer_version` is kProtocolVersion. The message names both
// versions, with `self` and `peer` as the roles of the two processes, such as "worker".
[[nodiscard]] Status CheckProtocol(std::string_view self, std::string_view peer,
                                   uint32_t peer_version);

// Returns the message with which a refused worker or learner exits.
[[nodiscard]] std::string DescribeRefusal(std::string_view self, const Refused& refused);

}  // namespace warpsmith
