// Measures the bytes of long episodes on their way from a worker to the training engine. It uses
// the real codec, store and learner code on synthetic episodes (long_episode.h), and prints one
// line of JSON with figures per episode. It fails if an episode does not arrive unchanged.
#include <fmt/format.h>
#include <malloc.h>

#include <CLI/CLI.hpp>
#include <array>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "benchmarks/fixtures.h"
#include "benchmarks/scaling/long_episode.h"
#include "common/base/check.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/wire/codec.h"
#include "coordinator/shell/sqlite_queries.h"
#include "coordinator/shell/sqlite_store.h"
#include "learner/core/steps_fetch.h"
#include "learner/engine/sample_encoding.h"

namespace warpsmith {
namespace {

using Figures = std::map<std::string, size_t>;

const RunId kSizedRun(1);

size_t HeapBytes() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

// Returns the records with which the coordinator stores an episode that a worker has sent.
std::vector<Record> Receive(uint32_t number, const Steps& steps, Figures& sums, Figures& maxima) {
  const JobId job(number + 1);
  Trajectory trajectory{
      .id = {kSizedRun, GroupId(0), number}, .task = StarterTask().id, .device = GpuFacts()};
  std::vector<Record> records{JobAdded{job, EpisodePlan{trajectory.id, trajectory.task}}};
  EpisodeSummary done;
  for (const Step& step : steps) {
    const WorkerMessage message = StepsDone{.job = job, .first = done.steps, .steps = {step}};
    const size_t bytes = Encode(ToCoordinator(message)).size();
    CHECK(BytesOf(step) <= kMaxStepBytes, "a worker would refuse this step");
    sums["sent_bytes"] += bytes;
    maxima["largest_step_bytes"] = std::max(maxima["largest_step_bytes"], bytes);
    records.emplace_back(StepsAccepted{job, trajectory.id, trajectory.task, done, {step}});
    Count(step, done);
  }
  trajectory.left_out = done;
  records.emplace_back(TrajectoryAccepted{job, number, std::move(trajectory)});
  return records;
}

// Returns the size of the closed store.
size_t WriteStore(const std::filesystem::path& directory, std::vector<Record> records) {
  std::promise<void> stored;
  auto store = Must(SqliteStore::Open(directory, {}));
  Must(store->BeginEpoch());
  store->Start({.stored = [&](Stored) { stored.set_value(); },
                .health = [](const StoreHealth& health) { CHECK(health.ok, health.problem); }});
  store->Write({1, std::move(records)});
  stored.get_future().wait();
  store.reset();
  return std::filesystem::file_size(directory / "store.sqlite");
}

// Reads the episodes as a learner does: first from the queue, then the omitted steps in pages.
std::vector<Trajectory> ReadBatch(Database& store, size_t episodes, Figures& sums,
                                  Figures& maxima) {
  std::vector<Trajectory> batch;
  while (batch.size() < episodes)
    for (const StreamEntry& entry : Must(ReadStream(store, {kSizedRun, batch.size(), 1}))) {
      sums["redis_bytes"] += entry.payload.size();
      batch.push_back(Must(Decode<Trajectory>(entry.payload)));
    }
  for (StepsFetch fetch(batch, {}); !fetch.complete();)
    for (const AskSteps& ask : fetch.Due({})) {
      StepsPage page = Must(StepsOf(store, ask));
      const size_t bytes = Encode(FromCoordinator(CoordinatorToLearner(page))).size();
      CHECK(bytes <= kMaxMessageBytes, "a page of steps exceeds the message limit");
      maxima["largest_page_bytes"] = std::max(maxima["largest_page_bytes"], bytes);
      fetch.Take(std::move(page));
    }
  return batch;
}

// Writes the request of a PPO step with a critic, which trains every generation.
void WriteUpdate(std::span<const Trajectory> batch, size_t heap_before, const std::string& path,
                 Figures& sums) {
  const std::vector<TokenSequence> sequences =
      Must(TokenSequences({.objective = Objective::kPpo}, batch));
  for (const TokenSequence& sequence : sequences)
    for (const TokenSample& sample : sequence.samples) sums["reply_tokens"] += sample.length;
  for (const Trajectory& episode : batch)
    sums["final_tokens"] +=
        static_cast<size_t>(TurnsOf(episode.steps).back().generation->spent.tokens);
  const HttpUpload body = StreamSequences(nlohmann::json::object(), sequences);
  sums["request_bytes"] = body.bytes;
  std::ofstream file(path);
  std::array<char, 65536> buffer{};
  size_t& peak = sums["learner_heap_bytes"];
  while (const size_t count = body.read(buffer)) {
    file.write(buffer.data(), static_cast<std::streamsize>(count));
    peak = std::max(peak, HeapBytes() - heap_before);
  }
  CHECK(file.flush().good(), "cannot write " + path);
}

int MeasureSizes(int argc, char** argv) {
  EpisodeShape shape;
  uint32_t episodes = 4;
  std::string request_file = "/dev/null";
  CLI::App app("measures the bytes of long episodes from a worker to the training engine");
  app.option_defaults()->always_capture_default();
  app.add_option("--context-tokens", shape.context_tokens, "length of the last sample")
      ->check(CLI::Range(1, 10'000'000));
  app.add_option("--tool-calls", shape.tool_calls, "per episode")->check(CLI::Range(0, 150));
  app.add_option("--shared-prefix", shape.shared_prefix, "whether prompts extend earlier ones");
  app.add_option("--episodes", episodes, "number of episodes")->check(CLI::Range(1, 1024));
  app.add_option("--request", request_file, "file that receives the engine's request");
  CLI11_PARSE(app, argc, argv);
  if (shape.ReplyTokens() <= 0)
    return app.exit(CLI::ValidationError("--context-tokens", "leaves no room for replies"));

  Figures sums;
  Figures maxima;
  const RunSpec spec = StarterRun("trained_llm");
  std::vector<Record> records{RunAdded{kSizedRun, "key", spec}};
  const TempDirectory folder = Must(TempDirectory::Make("warpsmith-episode-sizes"));
  const size_t empty_store = WriteStore(folder.path() / "empty", records);
  for (uint32_t i = 0; i < episodes; ++i)
    std::ranges::move(Receive(i, LongEpisode(shape, i), sums, maxima), std::back_inserter(records));
  sums["stored_bytes"] = WriteStore(folder.path() / "full", std::move(records)) - empty_store;

  auto store = Must(Database::Open((folder.path() / "full/store.sqlite").string(), false));
  CHECK(store->Execute("PRAGMA cache_size = 1").has_value(), "the cache is no part of a learner");
  const size_t heap_before = HeapBytes();
  const std::vector<Trajectory> batch = ReadBatch(*store, episodes, sums, maxima);
  WriteUpdate(batch, heap_before, request_file, sums);
  for (uint32_t i = 0; i < episodes; ++i)
    CHECK(batch[i].steps == LongEpisode(shape, i), "the learner reads the steps that were sent");

  for (auto& [name, sum] : sums) sum /= episodes;
  sums.merge(maxima);
  fmt::print("{}\n", nlohmann::json(sums).dump());
  return 0;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) { return warpsmith::MeasureSizes(argc, argv); }
