// The keys of a cluster, as `warpsmith keys` writes them into one folder: NAME.key is one program's
// own and secret, peers.toml tells everybody's names, roles and public keys. A program needs both:
// its key file, and peers.toml beside it. peers.toml is read again for each new connection and once
// a second, so that keys come and go while everything runs.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/peers.h"
#include "common/base/result.h"

namespace warpsmith {

struct KeyedPeer {
  PeerIdentity who;
  std::string public_key;
};

// kInvalidInput: it is no name, or could be taken for another's.
Status CheckKeyName(const std::string& name);

// In the order of the file: of two keys of one name the later one is the newer. kNotFound,
// kCorrupt.
Result<std::vector<KeyedPeer>> ReadPeers(const std::filesystem::path& peers_toml);
Status WritePeers(const std::filesystem::path& peers_toml, const std::vector<KeyedPeer>& peers);

class Keyring {
 public:
  // `key_file`: a program's own. kNotFound, kCorrupt, with what to do.
  static Result<Keyring> Open(const std::filesystem::path& key_file);
  // Writes it, for its owner's eyes only.
  static Status Write(const std::filesystem::path& key_file, const PeerIdentity& who,
                      const CurveKeys& keys);

  const PeerIdentity& who() const { return who_; }

  // To wait for peers of these roles.
  ServerKeys Serve(std::vector<Role> roles) const;
  // To connect to the one that has this role, also after its key was changed. kNotFound: no key of
  // such a one.
  Result<ClientKeys> ConnectTo(Role server) const;

 private:
  std::filesystem::path peers_;
  PeerIdentity who_;
  CurveKeys own_;
};

// Of a program's setting; nothing where it is empty. kInvalidInput: it is the key of a role
// that may not act as this one.
Result<std::optional<Keyring>> OpenKeyring(const std::string& key_file, Role role);

}  // namespace warpsmith
