#include "common/runtime/keyring.h"

#include <fmt/format.h>

#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include <algorithm>
#include <utility>

#include "common/model/runs/claim.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/toml_limits.h"

namespace warpsmith {
namespace {

constexpr size_t kMostBytes = 16 << 20;
constexpr size_t kKeyLength = 40;  // Z85 of 32 bytes
constexpr size_t kLongestName = 64;
constexpr const char* kMakeKeys = "make keys with `warpsmith keys create DIRECTORY`";
// Never to make new ones: the keys that are out there are as good as before.
constexpr const char* kCopyPeers = "copy it from another program of the cluster";

// `advice`: for whoever finds it gone or broken.
Result<toml::table> ReadTable(const std::filesystem::path& file, const char* advice) {
  const auto text = ReadFile(file, kMostBytes);
  if (!text) return Fail(text.error().code, text.error().message + "; " + advice);
  if (const Status within = CheckTomlLimits(*text, file.string()); !within)
    return Fail(ErrorCode::kCorrupt, within.error().message + "; " + advice);
  toml::parse_result parsed = toml::parse(*text);
  if (parsed) return std::move(parsed).table();
  return Fail(ErrorCode::kCorrupt,
              fmt::format("{}: {}; {}", file.string(), parsed.error().description(), advice));
}

Result<PeerIdentity> IdentityIn(const toml::table& table, const std::filesystem::path& file) {
  const std::string name = table["name"].value_or(std::string());
  const auto role = ParseRole(table["role"].value_or(std::string()));
  const std::string tenant = table["tenant"].value_or(std::string());
  if (table.contains("tenant") && !CheckTenant(tenant))
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{}: the key {} has an invalid tenant", file.string(), name));
  if (role && CheckKeyName(name)) return PeerIdentity{*role, name, tenant};
  return Fail(ErrorCode::kCorrupt, fmt::format("{}: a key needs a name, and a role: coordinator, "
                                               "learner, worker, client or operator",
                                               file.string()));
}

Result<std::string> KeyIn(const toml::table& table, const char* which,
                          const std::filesystem::path& file) {
  std::string key = table[which].value_or(std::string());
  if (key.size() == kKeyLength) return key;
  return Fail(ErrorCode::kCorrupt, fmt::format("{}: `{}` is not a key of {} characters",
                                               file.string(), which, kKeyLength));
}

// Keys hold no backslash and no quote (Z85), and names neither.
std::string Entry(const PeerIdentity& who, const std::string& public_key) {
  return fmt::format("name = \"{}\"\nrole = \"{}\"\npublic = \"{}\"\n", who.name,
                     ToString(who.role), public_key) +
         (who.tenant.empty() ? "" : fmt::format("tenant = \"{}\"\n", who.tenant));
}

// Of those that have the role, around in a circle; where the file cannot be read, the same again.
std::string KeyAfter(const std::string& tried, Role role, const std::filesystem::path& file) {
  std::vector<std::string> keys;
  for (const KeyedPeer& peer : ReadPeers(file).value_or(std::vector<KeyedPeer>()))
    if (peer.who.role == role) keys.push_back(peer.public_key);
  if (keys.empty()) return tried;
  const auto found = std::ranges::find(keys, tried);
  return found == keys.begin() || found == keys.end() ? keys.back() : *std::prev(found);
}

}  // namespace

Status CheckKeyName(const std::string& name) {
  const auto allowed = [](unsigned char c) {
    return std::isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (!name.empty() && name.size() <= kLongestName && name[0] != '.' &&
      std::ranges::all_of(name, allowed))
    return {};
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("`{}` cannot name a key: use up to {} letters, digits, '-', '_' and '.'",
                          name, kLongestName));
}

Result<std::vector<KeyedPeer>> ReadPeers(const std::filesystem::path& peers_toml) {
  ASSIGN_OR_RETURN(const toml::table table, ReadTable(peers_toml, kCopyPeers));
  std::vector<KeyedPeer> peers;
  const toml::array* entries = table["peer"].as_array();
  if (entries == nullptr)
    return Fail(ErrorCode::kCorrupt,
                fmt::format("{} lists no peers; {}", peers_toml.string(), kCopyPeers));
  for (const toml::node& node : *entries) {
    const toml::table* entry = node.as_table();
    if (entry == nullptr)
      return Fail(ErrorCode::kCorrupt, peers_toml.string() + ": each peer is a [[peer]] table");
    KeyedPeer peer;
    ASSIGN_OR_RETURN(peer.who, IdentityIn(*entry, peers_toml));
    ASSIGN_OR_RETURN(peer.public_key, KeyIn(*entry, "public", peers_toml));
    peers.push_back(std::move(peer));
  }
  return peers;
}

Status WritePeers(const std::filesystem::path& peers_toml, const std::vector<KeyedPeer>& peers) {
  std::string text =
      "# Public keys of the peers that may connect. Not secret. `warpsmith keys` writes this "
      "file.\n";
  for (const KeyedPeer& peer : peers) text += "\n[[peer]]\n" + Entry(peer.who, peer.public_key);
  return WriteFileAtomically(peers_toml, text);
}

Result<Keyring> Keyring::Open(const std::filesystem::path& key_file) {
  ASSIGN_OR_RETURN(const toml::table table, ReadTable(key_file, kMakeKeys));
  Keyring ring;
  ring.peers_ = key_file.parent_path() / "peers.toml";
  ASSIGN_OR_RETURN(ring.who_, IdentityIn(table, key_file));
  ASSIGN_OR_RETURN(ring.own_.public_key, KeyIn(table, "public", key_file));
  ASSIGN_OR_RETURN(ring.own_.secret_key, KeyIn(table, "secret", key_file));
  // Its absence is found out now, and not by the first peer that is refused.
  ASSIGN_OR_RETURN(const auto peers, ReadPeers(ring.peers_));
  return ring;
}

Status Keyring::Write(const std::filesystem::path& key_file, const PeerIdentity& who,
                      const CurveKeys& keys) {
  const std::string text = fmt::format(
      "# The secret key of {} {}. Keep it private: it authenticates that peer.\n{}secret = "
      "\"{}\"\n",
      ToString(who.role), who.name, Entry(who, keys.public_key), keys.secret_key);
  return WriteFileAtomically(key_file, text, Sync::kYes, Readers::kOwner);
}

ServerKeys Keyring::Serve(std::vector<Role> roles) const {
  return {.own = own_,
          .admit = [file = peers_, roles](const std::string& key) -> std::optional<PeerIdentity> {
            const auto peers = ReadPeers(file);
            if (!peers) {
              LogWarn("nobody_admitted", {{"why", peers.error().message}});
              return std::nullopt;
            }
            for (const KeyedPeer& peer : *peers)
              if (peer.public_key == key && std::ranges::count(roles, peer.who.role) > 0)
                return peer.who;
            return std::nullopt;
          },
          .admitted = [file = peers_]() -> std::optional<std::map<std::string, PeerIdentity>> {
            const auto peers = ReadPeers(file);
            if (!peers) return std::nullopt;
            std::map<std::string, PeerIdentity> by_key;
            for (const KeyedPeer& peer : *peers) by_key.emplace(peer.public_key, peer.who);
            return by_key;
          }};
}

Result<ClientKeys> Keyring::ConnectTo(Role server) const {
  ASSIGN_OR_RETURN(const auto peers, ReadPeers(peers_));
  const auto newest = std::ranges::find_if(
      peers.rbegin(), peers.rend(), [&](const KeyedPeer& peer) { return peer.who.role == server; });
  if (newest == peers.rend())
    return Fail(
        ErrorCode::kNotFound,
        fmt::format("{} has no key of a {}: copy it again from the folder of `warpsmith keys`",
                    peers_.string(), ToString(server)));
  return ClientKeys{.name = who_.name,
                    .own = own_,
                    .server_key = newest->public_key,
                    .next_server_key = [file = peers_, server](const std::string& tried) {
                      return KeyAfter(tried, server, file);
                    }};
}

Result<std::optional<Keyring>> OpenKeyring(const std::string& key_file, Role role) {
  if (key_file.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(Keyring ring, Keyring::Open(key_file));
  if (!MayActAs(ring.who().role, role))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} is the key of a {}, and this needs one of a {}", key_file,
                            ToString(ring.who().role), ToString(role)));
  return ring;
}

}  // namespace warpsmith
