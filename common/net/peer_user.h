// Asks the kernel which user is at the other end of a connection within this machine. A service
// that has no keys or tokens serves only its own user.
#pragma once

#include <sys/types.h>

#include <optional>

namespace warpsmith {

// Returns the user whose process holds the other end of a connected Unix or TCP socket. Returns
// nothing if that end is closed, or lies outside this network namespace.
[[nodiscard]] std::optional<uid_t> PeerUserOf(int socket);

// Returns the same for a TCP socket, from the tables in /proc. They are slow to read, so PeerUserOf
// uses them only if sock_diag does not answer, as under gVisor.
[[nodiscard]] std::optional<uid_t> PeerUserFromProc(int socket);

// Returns whether the peer is this process's user or root, who can act as that user anyway.
[[nodiscard]] bool PeerIsOwner(int socket);

}  // namespace warpsmith
