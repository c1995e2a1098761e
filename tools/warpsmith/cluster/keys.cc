// warpsmith keys: who may connect to a cluster, as files in one folder (common/runtime/keyring.h).
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/model/runs/claim.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/runtime/keyring.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

class KeyFolder {
 public:
  explicit KeyFolder(const std::string& directory) : directory_(directory) {}

  Status Open() {
    ASSIGN_OR_RETURN(peers_, ReadPeers(list()));
    return {};
  }
  // Also where peers.toml was lost: what is written anew then is every secret of a cluster.
  bool HasKeys() const {
    std::error_code none;
    for (const auto& file : fs::directory_iterator(directory_, none))
      if (file.path() == list() || file.path().extension() == ".key") return true;
    return false;
  }
  const std::vector<KeyedPeer>& peers() const { return peers_; }
  std::optional<PeerIdentity> Find(const std::string& name) const {
    const auto found =
        std::ranges::find_if(peers_, [&](const KeyedPeer& peer) { return peer.who.name == name; });
    return found == peers_.end() ? std::nullopt : std::optional(found->who);
  }

  // A fresh key, beside those that the name has. Its secret is safe before anybody counts on it,
  // and it is admitted before anybody can use it.
  Status Add(const PeerIdentity& who) {
    const CurveKeys keys = MakeCurveKeys();
    const fs::path file = KeyOf(who.name), fresh = file.string() + ".new";
    RETURN_IF_ERROR(Keyring::Write(fresh, who, keys));
    peers_.push_back({who, keys.public_key});
    RETURN_IF_ERROR(WritePeers(list(), peers_));
    return CommitFile(fresh, file);
  }

  // All keys of the name, or all but the newest.
  Status Remove(const std::string& name, bool only_old) {
    const auto has_name = [&](const KeyedPeer& peer) { return peer.who.name == name; };
    const auto newest = std::find_if(peers_.rbegin(), peers_.rend(), has_name);
    const std::string kept = only_old && newest != peers_.rend() ? newest->public_key : "";
    std::erase_if(peers_,
                  [&](const auto& peer) { return has_name(peer) && peer.public_key != kept; });
    RETURN_IF_ERROR(WritePeers(list(), peers_));
    std::error_code ignored;
    if (!only_old) fs::remove(KeyOf(name), ignored);
    return {};
  }

 private:
  fs::path list() const { return directory_ / "peers.toml"; }
  fs::path KeyOf(const std::string& name) const { return directory_ / (name + ".key"); }

  fs::path directory_;
  std::vector<KeyedPeer> peers_;
};

Status CreateKeys(const KeysOptions& options, KeyFolder& folder) {
  if (folder.HasKeys())
    return Fail(ErrorCode::kInvalidInput,
                options.directory + " has keys already: `warpsmith keys add` makes more of them");
  RETURN_IF_ERROR(MakeDirectories(options.directory));
  for (const Role role : kRoles)
    RETURN_IF_ERROR(folder.Add(
        {role, std::string(ToString(role)), role == Role::kClient ? kDefaultTenant : ""}));
  RETURN_IF_ERROR(folder.Add({Role::kClient, "all-tenants"}));
  return WriteStdout(
      fmt::format("{0}/coordinator.key, learner.key, worker.key, client.key, all-tenants.key and "
                  "operator.key are secret:\ngive each program or person their own key with "
                  "peers.toml beside it, and name it with --keys or WARPSMITH_KEYS.\n",
                  options.directory));
}

Status ListKeys(const KeyFolder& folder) {
  Table table({"name", "role", "public key", "tenant"});
  for (const KeyedPeer& peer : folder.peers())
    table.Add(
        {peer.who.name, std::string(ToString(peer.who.role)), peer.public_key, peer.who.tenant});
  return WriteStdout(table.ToString());
}

Status ChangeKeys(const KeysOptions& options, KeyFolder& folder) {
  RETURN_IF_ERROR(CheckKeyName(options.name));
  const auto known = folder.Find(options.name);
  if (options.action == "add") {
    if (known)
      return Fail(ErrorCode::kInvalidInput,
                  options.name +
                      " has a key: `warpsmith keys rotate` replaces it, and `remove` revokes it");
    const auto role = ParseRole(options.role);
    if (!role)
      return Fail(
          ErrorCode::kInvalidInput,
          "a role is coordinator, learner, worker, client or operator, not " + options.role);
    if (!options.tenant.empty()) {
      RETURN_IF_ERROR(CheckTenant(options.tenant));
      if (!MayActAs(*role, Role::kClient))
        return Fail(ErrorCode::kInvalidInput, "--tenant needs --role client or --role operator");
    }
    const bool confined = *role == Role::kClient && options.tenant.empty() && !options.all_tenants;
    return folder.Add({*role, options.name, confined ? kDefaultTenant : options.tenant});
  }
  if (!known)
    return Fail(ErrorCode::kNotFound, "there is no key named " + options.name +
                                          ": `warpsmith keys list` shows the names");
  if (options.action == "remove") return folder.Remove(options.name, options.old);
  return folder.Add(*known);
}

}  // namespace

Result<int> RunKeys(const KeysOptions& options) {
  if ((!options.tenant.empty() || options.all_tenants) && options.action != "add")
    return Fail(ErrorCode::kInvalidInput,
                "--tenant and --all-tenants belong to `warpsmith keys add`");
  KeyFolder folder(options.directory);
  if (options.action == "create") {
    RETURN_IF_ERROR(CreateKeys(options, folder));
    return 0;
  }
  RETURN_IF_ERROR(folder.Open());
  RETURN_IF_ERROR(options.action == "list" ? ListKeys(folder) : ChangeKeys(options, folder));
  return 0;
}

}  // namespace warpsmith
