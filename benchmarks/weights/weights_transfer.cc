// Weights from a learner's publisher to workers' pullers, each a process of its own, and one raw
// TCP stream to compare with.
//
//   weights_transfer serve FILE ANNOUNCEMENT    publishes FILE until it is ended; how to pull it is
//                                               in the file ANNOUNCEMENT once it can be
//   weights_transfer pull ANNOUNCEMENT FOLDER   a worker: pulls into FOLDER, says {"seconds": ...}
//   weights_transfer raw BYTES [FILE]           from one process to another, which keeps them in
//                                               FILE or nowhere; says {"seconds": ...}
#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <future>
#include <string>
#include <thread>

#include "common/base/check.h"
#include "common/base/parse.h"
#include "common/base/unique_fd.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/file_digests.h"
#include "common/runtime/files.h"
#include "common/runtime/log.h"
#include "common/runtime/signals.h"
#include "common/wire/codec.h"
#include "learner/shell/publisher.h"
#include "schema/coordinator.h"
#include "worker/shell/weights_puller.h"

namespace warpsmith {
namespace {

constexpr PolicyVersion kVersion{1, 1};

TimePoint Now() { return std::chrono::steady_clock::now(); }

void Say(TimePoint begun) {
  const double seconds = std::chrono::duration<double>(Now() - begun).count();
  fmt::print("{{\"seconds\": {:.4f}}}\n", seconds);
}

Status Serve(const std::string& file, const std::string& announcement) {
  StopSignals signals;
  ASSIGN_OR_RETURN(FileDigests digests, DigestFile(file, kChunkBytes));
  ASSIGN_OR_RETURN(auto router, RouterTransport::Bind("tcp://127.0.0.1:*"));
  const WeightsAnnouncement announced{RunId(1),
                                      kVersion,
                                      router->endpoint(),
                                      digests.size_bytes,
                                      kChunkBytes,
                                      digests.sha256,
                                      DigestOfChunks(digests.chunks)};
  WeightsTable table;
  table.Put(RunId(1), kVersion, file, std::move(digests.chunks));
  const Publisher publisher(std::move(router), table);
  RETURN_IF_ERROR(
      WriteFileAtomically(announcement, Encode(ToCoordinator(LearnerMessage(announced)))));
  while (!signals.requested()) std::this_thread::sleep_for(std::chrono::milliseconds(20));
  return {};
}

Status Pull(const std::string& announcement, const std::string& folder) {
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(announcement));
  ASSIGN_OR_RETURN(const auto message, Decode<ToCoordinator>(bytes));
  std::promise<WorkerEvent> ended;
  WeightsPuller puller({.directory = folder},
                       [&](WorkerEvent event) { ended.set_value(std::move(event)); });
  const TimePoint begun = Now();
  puller.Pull(std::get<WeightsAnnouncement>(std::get<LearnerMessage>(message)));
  const WorkerEvent event = ended.get_future().get();
  if (const auto* failed = std::get_if<WeightsPullFailed>(&event))
    return Fail(ErrorCode::kInternal, failed->why);
  Say(begun);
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
  Say(begun);
  ::waitpid(sender, nullptr, 0);
  return {};
}

Status Do(const std::vector<std::string>& words) {
  if (words.size() == 3 && words[0] == "serve") return Serve(words[1], words[2]);
  if (words.size() == 3 && words[0] == "pull") return Pull(words[1], words[2]);
  if ((words.size() == 2 || words.size() == 3) && words[0] == "raw" &&
      ParseWhole<uint64_t>(words[1]))
    return Raw(*ParseWhole<uint64_t>(words[1]), words.size() == 3 ? words[2] : "");
  return Fail(ErrorCode::kInvalidInput,
              "serve FILE ANNOUNCEMENT | pull ANNOUNCEMENT FOLDER | raw BYTES [FILE]");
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
