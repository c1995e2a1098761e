// The gateway's route for encoded messages. Its request is a ToCoordinator, and its response a
// FromCoordinator.
#pragma once

namespace warpsmith {

constexpr const char* kGatewayCallPath = "/v1/calls";
constexpr const char* kEncodedMessageType = "application/octet-stream";

}  // namespace warpsmith
