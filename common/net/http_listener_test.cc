#include "common/net/http_listener.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <latch>
#include <thread>

namespace warpsmith {
namespace {

using testing::EndsWith;
using testing::StartsWith;

class HttpListenerTest : public testing::Test {
 protected:
  // A request for /slow gets its reply only after one for /release has arrived.
  void Start(HttpListener::Options options) {
    thread_ = std::jthread([this, options = std::move(options)](const std::stop_token& stop) {
      const auto handler = [this](const HttpListener::Request& request) {
        if (request.path == "/slow") released_.wait();
        if (request.path == "/release") released_.count_down();
        return HttpListener::Reply{200, request.path + request.authorization + request.body};
      };
      HttpListener(std::move(socket_.fd), options).ServeInThreads(handler, stop);
    });
  }

  UniqueFd Send(std::string_view bytes) const {
    UniqueFd client(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const sockaddr_in to{.sin_family = AF_INET,
                         .sin_port = htons(static_cast<uint16_t>(socket_.port)),
                         .sin_addr = {htonl(INADDR_LOOPBACK)}};
    EXPECT_EQ(connect(client.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
    EXPECT_EQ(send(client.get(), bytes.data(), bytes.size(), 0), std::ssize(bytes));
    return client;
  }

  static std::string ReplyOn(const UniqueFd& client) {
    std::array<char, 1024> bytes{};
    const ssize_t size = recv(client.get(), bytes.data(), bytes.size(), MSG_WAITALL);
    return {bytes.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }

 private:
  ListeningSocket socket_ = ListenAt("127.0.0.1:0").value();
  std::latch released_{1};
  std::jthread thread_;
};

TEST_F(HttpListenerTest, ASlowHandlerDelaysNoOtherRequestAndAnswersAHalfClosedClient) {
  Start({});
  const UniqueFd slow =
      Send("POST /slow?q HTTP/1.1\r\nauthorization: k\r\nContent-Length: 1\r\n\r\nb");
  shutdown(slow.get(), SHUT_WR);
  EXPECT_THAT(ReplyOn(Send("GET /release HTTP/1.1\r\n\r\n")), EndsWith("\r\n\r\n/release"));
  EXPECT_THAT(ReplyOn(slow), EndsWith("\r\n\r\n/slowkb"));
}

TEST_F(HttpListenerTest, RefusesMalformedAndLargeRequests) {
  Start({});
  EXPECT_THAT(ReplyOn(Send("hello\r\n\r\n")), StartsWith("HTTP/1.1 400"));
  EXPECT_THAT(ReplyOn(Send("POST / HTTP/1.1\r\nContent-Length: 9999999\r\n\r\n")),
              StartsWith("HTTP/1.1 413"));
}

TEST_F(HttpListenerTest, ClosesTheConnectionOfASilentClient) {
  Start({.client_limit = std::chrono::milliseconds(1)});
  EXPECT_EQ(ReplyOn(Send("")), "");
}

TEST(ListenAt, ReportsWhetherOtherHostsCanReachTheSocket) {
  EXPECT_TRUE(ListenAt("localhost:0").value().is_local);
  EXPECT_FALSE(ListenAt("0.0.0.0:0").value().is_local);
}

}  // namespace
}  // namespace warpsmith
