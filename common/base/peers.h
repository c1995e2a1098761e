// Who is at the other end of a connection between hosts: the roles that a peer can have, and the
// keys with which it proves that it has one (CURVE, https://rfc.zeromq.org/spec/26).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace warpsmith {

enum class Role { kCoordinator, kLearner, kWorker, kClient, kOperator };

constexpr std::string_view ToString(Role role) {
  switch (role) {
    case Role::kCoordinator: return "coordinator";
    case Role::kLearner: return "learner";
    case Role::kWorker: return "worker";
    case Role::kClient: return "client";
    case Role::kOperator: return "operator";
  }
  return "";
}

constexpr Role kRoles[] = {Role::kCoordinator, Role::kLearner, Role::kWorker, Role::kClient,
                           Role::kOperator};

// Nothing: it is the word of no role.
constexpr std::optional<Role> ParseRole(std::string_view word) {
  for (const Role role : kRoles)
    if (word == ToString(role)) return role;
  return std::nullopt;
}

// An operator may do all that a client may.
constexpr bool MayActAs(Role who, Role role) {
  return who == role || (who == Role::kOperator && role == Role::kClient);
}

struct PeerIdentity {
  Role role = Role::kClient;
  std::string name;         // of its key: letters, digits, '-', '_' and '.'
  std::string tenant = {};  // A client or operator with a tenant acts only on that tenant's work.
  friend bool operator==(const PeerIdentity&, const PeerIdentity&) = default;
};

// As ZeroMQ prints them: 40 characters each (Z85).
struct CurveKeys {
  std::string public_key;
  std::string secret_key;
};

// What somebody needs who waits for others.
struct ServerKeys {
  CurveKeys own;
  // Who holds this public key and may connect; nothing: a stranger. Called on a thread of its own.
  std::function<std::optional<PeerIdentity>(const std::string& public_key)> admit;
  // Returns all admitted identities by their public keys, or nothing if they cannot be read now.
  // The server closes the connections of any other key.
  std::function<std::optional<std::map<std::string, PeerIdentity>>()> admitted = {};
};

// What somebody needs who connects.
struct ClientKeys {
  std::string name;  // of its own key
  CurveKeys own;
  std::string server_key;  // public
  // While a server's key is changed it has two, and either may be in force: after a connection that
  // ended, which to try in place of this one. The same again: there is no other.
  std::function<std::string(const std::string& tried)> next_server_key = {};
};

}  // namespace warpsmith
