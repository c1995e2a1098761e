// Weights from a learner's publisher to workers' pullers, each a process of its own, and one raw
// TCP stream to compare with.
//
//   weights_transfer serve FILE STEP   publishes FILE, or a folder of shards, until it is ended;
//                                      how to pull it is in FILE.announcement once it can be,
//                                      and in FILE.json for a puller. It then prints the bytes
//                                      that it sent. A further argument limits its bytes per second
//   weights_transfer pull FOLDER       a worker: for each such file that a line of its input names
//                                      it pulls into FOLDER, and says the path
//   weights_transfer raw BYTES [FILE]  from one process to another, which keeps them in FILE or
//                                      nowhere; says the seconds
//
// The first two encrypt where WARPSMITH_KEYS names their key.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <iostream>
#include <string>
#include <thread>

#include "common/base/check.h"
#include "common/base/parse.h"
#include "common/base/unique_fd.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/runtime/keyring.h"
#include "common/runtime/log.h"
#include "common/runtime/signals.h"
#include "common/weights/weights_puller.h"
#include "common/wire/codec.h"
#include "common/wire/json.h"
#include "learner/shell/publisher.h"
#include "schema/coordinator.h"

namespace warpsmith {
namespace {

TimePoint Now() { return std::chrono::steady_clock::now(); }

Result<std::optional<Keyring>> KeysOf(Role role) {
  const char* file = std::getenv("WARPSMITH_KEYS");
  return OpenKeyring(file == nullptr ? "" : file, role);
}

Status Serve(const std::string& file, PolicyVersion version, uint64_t bytes_per_s) {
  StopSignals signals;
  ASSIGN_OR_RETURN(const auto keyring, KeysOf(Role::kLearner));
  std::optional<ServerKeys> keys;
  if (keyring) keys = keyring->Serve({Role::kWorker});
  ASSIGN_OR_RETURN(const auto weights, PublishedWeights::Open(file));
  ASSIGN_OR_RETURN(auto router, RouterTransport::Bind("tcp://127.0.0.1:*", keys));
  const WeightsAnnouncement announced = weights->Announce(RunId(1), version, router->endpoint());
  const SystemClock clock;
  WeightsTable table(clock);
  table.Put(RunId(1), version, weights);
  const Publisher publisher(std::move(router), table, bytes_per_s);
  RETURN_IF_ERROR(WriteFileAtomically(file + ".json", JsonLine(ToJson(announced))));
  RETURN_IF_ERROR(WriteFileAtomically(file + ".announcement",
                                      Encode(ToCoordinator(LearnerMessage(announced)))));
  while (!signals.requested()) std::this_thread::sleep_for(std::chrono::milliseconds(20));
  fmt::print("{}\n", publisher.sent_bytes());
  return {};
}

Status Pull(const std::string& folder) {
  ASSIGN_OR_RETURN(const auto keyring, KeysOf(Role::kWorker));
  WeightsPuller::Options options{.directory = folder};
  if (keyring) {
    ASSIGN_OR_RETURN(options.keys, keyring->ConnectTo(Role::kLearner));
  }
  BoundedQueue<PullEvent> ended(1);
  WeightsPuller puller(options, [&](PullEvent event) {
    if (!std::holds_alternative<WeightsComing>(event)) ended.Push(std::move(event));
  });
  std::string newest, spare;  // as the worker's core keeps them
  for (std::string announcement; std::getline(std::cin, announcement);) {
    ASSIGN_OR_RETURN(const std::string bytes, ReadFile(announcement));
    ASSIGN_OR_RETURN(const auto message, Decode<ToCoordinator>(bytes));
    puller.Pull({std::get<WeightsAnnouncement>(std::get<LearnerMessage>(message)), spare});
    const PullEvent event = *ended.Pop();
    if (const auto* failed = std::get_if<WeightsPullFailed>(&event))
      return Fail(ErrorCode::kInternal, failed->why);
    spare = std::exchange(newest, std::get<WeightsPulled>(event).path);
    std::cout << newest << std::endl;
  }
  return {};
}

Status Raw(uint64_t size, const std::string& kept_in) {
  std::ofstream file(kept_in, std::ios::binary);
  const UniqueFd listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof address;
  auto* at = reinterpret_cast<sockaddr*>(&address);
  CHECK(::bind(listener.get(), at, length) == 0 && ::listen(listener.get(), 1) == 0 &&
            ::getsockname(listener.get(), at, &length) == 0,
        "a port is free");
  std::string block(1 << 20, 'w');
  const pid_t sender = ::fork();
  if (sender == 0) {
    const UniqueFd out(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    CHECK(::connect(out.get(), at, length) == 0, "the other process listens");
    for (uint64_t sent = 0; sent < size;) {
      const ssize_t n = ::send(out.get(), block.data(), std::min(block.size(), size - sent), 0);
      CHECK(n > 0, "the stream goes on");
      sent += static_cast<uint64_t>(n);
    }
    ::_exit(0);
  }
  const UniqueFd in(::accept(listener.get(), nullptr, nullptr));
  const TimePoint begun = Now();
  for (uint64_t got = 0; got < size;) {
    const ssize_t n = ::recv(in.get(), block.data(), block.size(), 0);
    CHECK(n > 0, "the stream goes on");
    CHECK(kept_in.empty() || file.write(block.data(), n).good(), "the disk has room");
    got += static_cast<uint64_t>(n);
  }
  fmt::print("{:.4f}\n", std::chrono::duration<double>(Now() - begun).count());
  ::waitpid(sender, nullptr, 0);
  return {};
}

Status Do(const std::vector<std::string>& words) {
  const auto rate = ParseWhole<uint64_t>(words.size() == 4 ? words[3] : "0");
  if ((words.size() == 3 || words.size() == 4) && words[0] == "serve" &&
      ParseWhole<uint64_t>(words[2]) && rate)
    return Serve(words[1], {1, *ParseWhole<uint64_t>(words[2])}, *rate);
  if (words.size() == 2 && words[0] == "pull") return Pull(words[1]);
  if ((words.size() == 2 || words.size() == 3) && words[0] == "raw" &&
      ParseWhole<uint64_t>(words[1]))
    return Raw(*ParseWhole<uint64_t>(words[1]), words.size() == 3 ? words[2] : "");
  return Fail(ErrorCode::kInvalidInput, "serve FILE STEP [RATE] | pull FOLDER | raw BYTES [FILE]");
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) {
  using namespace warpsmith;
  InitLog("weights_transfer");
  const Status done = Do({argv + 1, argv + argc});
  if (done) return 0;
  fmt::print(stderr, "weights_transfer: {}\n", done.error().message);
  return ExitStatus(done.error().code);
}
