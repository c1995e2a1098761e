#include "common/net/key_revocation.h"

namespace warpsmith {

void KeyRevocation::Read() {
  if (!read_) return;
  // An unreadable list revokes nothing, so that a damaged file does not stop the cluster.
  if (auto admitted = read_()) admitted_ = std::move(admitted);
}

bool KeyRevocation::IsAdmitted(const Connection& connection) const {
  if (!admitted_) return true;
  const auto found = admitted_->find(connection.public_key);
  return found != admitted_->end() && found->second == connection.who;
}

bool KeyRevocation::Allows(int fd, const std::string& public_key, const PeerIdentity& who) {
  Connection& connection = connections_[fd];
  if (connection.public_key != public_key || connection.who != who) {
    connection = {ConnectionHandle(fd), public_key, who};
    if (!IsAdmitted(connection)) Read();  // The key may be newer than the list.
  }
  if (IsAdmitted(connection)) return true;
  connection.handle.Close();
  return false;
}

void KeyRevocation::Look(TimePoint now) {
  if (now < next_read_ || connections_.empty()) return;
  next_read_ = now + std::chrono::seconds(1);
  Read();
  for (const auto& [fd, connection] : connections_)
    if (!IsAdmitted(connection)) connection.handle.Close();
}

}  // namespace warpsmith
