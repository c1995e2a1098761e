// The program warpsmith-policy as its supervisor sees it.
#include <gmock/gmock.h>

#include <map>

#include "common/model/episodes/trajectory.h"
#include "common/net/frame_socket.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "common/wire/codec.h"
#include "policy/grammar/shipped_tasks.h"
#include "schema/child.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

constexpr Duration kLimit = std::chrono::seconds(60);

TEST(PolicyProgram, SaysHowToStartItAndEndsWithItsParent) {
  auto lost = Subprocess::Start(
      {.argv = {(ProgramDirectory() / "warpsmith-policy").string()}, .stderr_path = "/dev/null"});
  ASSERT_TRUE(lost) << lost.error().message;
  const auto exit = lost->Wait(kLimit);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 2);

  auto ends = FrameSocket::MakePair();
  ASSERT_TRUE(ends);
  auto child =
      Subprocess::Start({.argv = {(ProgramDirectory() / "warpsmith-policy").string(), "--fd", "3"},
                         .fds = {{3, ends->second.fd()}},
                         .stderr_path = "/dev/null"});
  ASSERT_TRUE(child) << child.error().message;
  ends->second = FrameSocket();

  const auto say = [&](const ToPolicy& message) {
    EXPECT_TRUE(ends->first.Send(Encode(message), {}, kLimit));
  };
  const auto hear = [&] {
    const auto frame = ends->first.Receive(kLimit);
    EXPECT_TRUE(frame) << frame.error().message;
    return *Decode<FromPolicy>(frame->bytes);
  };
  say(GiveTask{1, ShippedTasks()[3]});
  const PolicySpec spec{"grammar", {{"ballast", "100"}}};
  std::map<uint64_t, Generation> moves;
  for (uint64_t episode : {1, 2, 3}) {
    say(OpenEpisode{episode, RunId(1), spec, 1, {}});
    say(AskMove{episode, episode, episode % 2});  // the first and the last have one seed
  }
  while (moves.size() < 3) {
    const auto move = std::get<Move>(hear());
    EXPECT_EQ(move.problem, "");
    moves[move.id] = move.generation;
  }
  EXPECT_EQ(moves[1], moves[3]);
  EXPECT_NE(moves[1], moves[2]);
  EXPECT_THAT(CandidateOf(moves[1]), HasSubstr("softmax_rows_kernel"));
  EXPECT_THAT(moves[1].prompt, SizeIs(100));

  say(LoadWeights{.id = 2, .run = RunId(1), .path = "/no/such/file.safetensors", .spec = spec});
  EXPECT_THAT(std::get<WeightsLoaded>(hear()).problem, HasSubstr("/no/such/file"));

  ends->first = FrameSocket();
  const auto gone = child->Wait(kLimit);
  ASSERT_TRUE(gone);
  EXPECT_EQ(gone->status, 0);
}

}  // namespace
}  // namespace warpsmith
