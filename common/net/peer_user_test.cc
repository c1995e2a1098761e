#include "common/net/peer_user.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <string>

#include "common/base/unique_fd.h"
#include "common/net/testing_stranger.h"
#include "tests/support/other_user.h"

namespace warpsmith {
namespace {

UniqueFd AcceptFrom(const Listener& listener) {
  return UniqueFd(::accept(listener.fd.get(), nullptr, nullptr));
}

TEST(PeerUser, RecognizesTheOwnerOverTcpAndUnixSockets) {
  const Listener listener;
  const Stranger client(listener.endpoint);
  const UniqueFd accepted = AcceptFrom(listener);
  EXPECT_EQ(PeerUserOf(accepted.get()), ::geteuid());
  EXPECT_EQ(PeerUserFromProc(accepted.get()), ::geteuid());
  EXPECT_TRUE(PeerIsOwner(accepted.get()));

  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  const UniqueFd first(ends[0]), second(ends[1]);
  EXPECT_EQ(PeerUserOf(first.get()), ::geteuid());
}

TEST(PeerUser, FindsAnIpv6ClientOfAnIpv4Server) {
  const Listener listener;
  const UniqueFd client(::socket(AF_INET6, SOCK_STREAM, 0));
  if (!client.valid()) GTEST_SKIP() << "this machine has no IPv6";
  sockaddr_in6 address{};
  address.sin6_family = AF_INET6;
  address.sin6_port = htons(
      static_cast<uint16_t>(std::stoi(listener.endpoint.substr(listener.endpoint.rfind(':') + 1))));
  ASSERT_EQ(::inet_pton(AF_INET6, "::ffff:127.0.0.1", &address.sin6_addr), 1);
  ASSERT_EQ(::connect(client.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  const UniqueFd accepted = AcceptFrom(listener);
  EXPECT_EQ(PeerUserOf(accepted.get()), ::geteuid());
  EXPECT_EQ(PeerUserFromProc(accepted.get()), ::geteuid());
}

TEST(PeerUser, DoesNotTakeAClosedPeerForRoot) {
  const Listener listener;
  Stranger(listener.endpoint).Say("a request");
  const UniqueFd accepted = AcceptFrom(listener);
  EXPECT_EQ(PeerUserOf(accepted.get()), std::nullopt);
  EXPECT_EQ(PeerUserFromProc(accepted.get()), std::nullopt);
  EXPECT_FALSE(PeerIsOwner(accepted.get()));
}

TEST(PeerUser, RecognizesAnotherUser) {
  if (!AsOtherUser::IsPossible()) GTEST_SKIP() << "only root can act as another user";
  const Listener listener;
  std::optional<Stranger> client;
  {
    const AsOtherUser other;
    client.emplace(listener.endpoint);
  }
  const UniqueFd accepted = AcceptFrom(listener);
  EXPECT_EQ(PeerUserOf(accepted.get()), kOtherUser);
  EXPECT_EQ(PeerUserFromProc(accepted.get()), kOtherUser);
  EXPECT_FALSE(PeerIsOwner(accepted.get()));
}

}  // namespace
}  // namespace warpsmith
