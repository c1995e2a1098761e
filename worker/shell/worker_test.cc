// The real worker process, with the simulated device and a fake policy; the test is its coordinator
// and its learner.
#include <gtest/gtest.h>
#include <signal.h>

#include <functional>
#include <map>
#include <set>
#include <thread>

#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/outcome.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "common/weights/testing_learner.h"
#include "common/wire/codec.h"
#include "schema/coordinator.h"
#include "tests/support/clockd_host.h"
#include "tests/support/proc.h"
#include "worker/shell/config.h"

namespace warpsmith {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

constexpr Duration kPatience = 60s;

class WorkerProcess : public ::testing::Test {
 protected:
  void SetUp() override {
    folder_ = std::move(*TempDirectory::Make("worker-test"));
    fs::create_symlink(ProgramDirectory() / "worker_fake_child", folder_.path() / "policy");
    router_ = *RouterTransport::Bind("ipc://" + (folder_.path() / "coordinator").string());
  }

  void StartWorker(std::vector<std::string> more = {}) {
    std::vector<std::string> argv = {(ProgramDirectory() / "warpsmith-worker").string(),
                                     "--coordinator",
                                     router_->endpoint(),
                                     "--device",
                                     "simulated",
                                     "--directory",
                                     (folder_.path() / "w").string(),
                                     "--policy-program",
                                     (folder_.path() / "policy").string()};
    argv.insert(argv.end(), more.begin(), more.end());
    auto started = Subprocess::Start({.argv = argv, .stderr_path = folder_.path() / "worker.log"});
    ASSERT_TRUE(started) << started.error().message;
    worker_ = *std::move(started);
  }

  void Say(CoordinatorToWorker message) {
    (void)router_->Send({peer_, Encode(FromCoordinator(std::move(message)))});
  }

  // The next message of the worker's. Heartbeats are answered on the way, and steps are kept.
  std::optional<WorkerMessage> Next(Duration patience = kPatience) {
    TimePoint end = SystemClock().Now() + patience;
    while (SystemClock().Now() < end) {
      auto envelope = router_->Receive(100ms);
      if (!envelope) continue;
      Result<ToCoordinator> message = Decode<ToCoordinator>(envelope->bytes);
      EXPECT_TRUE(message) << message.error().message;
      peer_ = envelope->peer;
      auto mine = std::get<WorkerMessage>(*std::move(message));
      if (const auto* heartbeat = std::get_if<Heartbeat>(&mine)) {
        gpus_ = heartbeat->gpus;
        Say(HeartbeatReply{1});
        continue;
      }
      if (const auto* ask = std::get_if<AskSteps>(&mine)) {
        const Steps& steps = steps_[ask->id];
        Say(StepsPage{ask->id, ask->first, {steps.begin() + ask->first, steps.end()}});
        continue;
      }
      if (const auto* done = std::get_if<StepsDone>(&mine)) Keep(*done);
      return mine;
    }
    return std::nullopt;
  }
  // The next message of one kind; others are dropped.
  template <typename Message>
  std::optional<Message> Await(Duration patience = kPatience) {
    TimePoint end = SystemClock().Now() + patience;
    while (auto message = Next(end - SystemClock().Now())) {
      if (auto* found = std::get_if<Message>(&*message)) return *found;
    }
    return std::nullopt;
  }
  void Welcome() {
    auto registered = Await<RegisterWorker>();
    ASSERT_TRUE(registered) << Log();
    registered_ = *registered;
    Say(WelcomeWorker{.epoch = 1, .heartbeat = 200ms, .lease = 30s});
  }

  static EpisodeJob Rollout(uint32_t episode) {
    return {.id = {RunId(3), GroupId(9), episode}, .policy = {"random", {}}, .turns = 2, .seed = 7};
  }
  void Assign(uint64_t id, EpisodeJob job) {
    Task task{.id = TaskId("s/t"), .outputs = {{.name = "y"}}};
    task.host_cases = {{CaseRole::kTrain, {{"n", 64}}}};
    episodes_.insert_or_assign(JobId(id), job.id);
    Say(TaskGiven{1, std::move(task), 1});
    Say(AssignJob{.job = JobId(id),
                  .fence = {1, 1},
                  .lease = 30s,
                  .total_deadline = 600s,
                  .body = std::move(job),
                  .task = 1});
  }
  void Keep(const StepsDone& done) {
    Steps& steps = steps_[episodes_.at(done.job)];
    if (done.first > steps.size()) return;  // some are on their way
    steps.resize(done.first);
    steps.insert(steps.end(), done.steps.begin(), done.steps.end());
    Say(AckSteps{done.job, static_cast<uint32_t>(steps.size()), done.ended});
  }
  // An episode's steps, once it has ended.
  std::optional<Steps> Episode(uint64_t job) {
    while (auto done = Await<StepsDone>())
      if (done->job == JobId(job) && done->ended) return steps_[episodes_.at(done->job)];
    return std::nullopt;
  }

  static std::vector<int> Children(int parent) {
    std::vector<int> pids;
    for (const ProcessState& process : AllProcesses()) {
      if (process.parent == parent && !process.ended()) pids.push_back(process.pid);
    }
    return pids;
  }
  std::string Log() { return ReadFile(folder_.path() / "worker.log").value_or("no log"); }

  std::vector<GpuState> gpus_;  // of its last heartbeat
  TempDirectory folder_;
  std::unique_ptr<RouterTransport> router_;
  std::string peer_;
  RegisterWorker registered_;
  std::map<JobId, TrajectoryId> episodes_;
  std::map<TrajectoryId, Steps> steps_;
  Subprocess worker_;
};

TEST_F(WorkerProcess, RegistersWithItsDevicesAndRunsAJob) {
  StartWorker();
  Welcome();
  ASSERT_EQ(registered_.devices.size(), 1u);
  EXPECT_EQ(registered_.devices[0].kind, DeviceKind::kSimulated);
  EXPECT_EQ(registered_.policies, (std::vector<std::string>{"grammar", "random", "search"}));
  for (uint32_t episode : {0, 1, 2}) Assign(5 + episode, Rollout(episode));
  std::set<JobId> ended;
  while (ended.size() < 3) {
    auto done = Await<StepsDone>();
    ASSERT_TRUE(done) << Log();
    if (!done->ended) continue;
    EXPECT_EQ(done->first + done->steps.size(), 4u);
    EXPECT_EQ(OutcomeLabel(std::get<Judged>(done->steps.back()).evaluation.outcome), "correct");
    EXPECT_GT(done->finished_at_ms, 0);
    ended.insert(done->job);
  }
}

TEST_F(WorkerProcess, SaysWhatIsWrongWithItsConfiguration) {
  StartWorker({"--capacity", "2000", "--devise", "x"});
  auto exit = worker_.Wait(kPatience);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 2);
  EXPECT_NE(Log().find("capacity"), std::string::npos);
  EXPECT_NE(Log().find("devise"), std::string::npos) << "all problems at once";
}

TEST_F(WorkerProcess, SharesItsFolderWithNoOtherWorker) {
  StartWorker();
  ASSERT_TRUE(Await<RegisterWorker>()) << Log();
  Subprocess first = std::move(worker_);
  StartWorker();
  auto exit = worker_.Wait(kPatience);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 5);
  EXPECT_NE(Log().find("choose another --directory"), std::string::npos) << Log();
  EXPECT_TRUE(first.running());
}

TEST_F(WorkerProcess, EmptiesNoFolderThatIsNotItsOwn) {
  for (const char* name : {"weights", "scratch"}) {
    const fs::path folder = folder_.path() / "w" / name;
    fs::create_directories(folder);
    ASSERT_TRUE(WriteFileAtomically(folder / "mine", "years of work"));
    StartWorker();
    auto exit = worker_.Wait(kPatience);
    ASSERT_TRUE(exit);
    EXPECT_EQ(exit->status, 2);
    EXPECT_NE(Log().find("another --directory"), std::string::npos) << Log();
    EXPECT_EQ(ReadFile(folder / "mine").value_or(""), "years of work");
    fs::remove_all(folder_.path() / "w");
  }
  fs::create_directories(folder_.path() / "w" / "weights");  // of nothing there is nothing to lose
  StartWorker();
  EXPECT_TRUE(Await<RegisterWorker>()) << Log();
  kill(worker_.pid(), SIGKILL);
  ASSERT_TRUE(worker_.Wait(kPatience));
  const fs::path left = folder_.path() / "w" / "weights" / "run-1";
  ASSERT_TRUE(WriteFileAtomically(left, "of a life before"));
  StartWorker();
  TimePoint end = SystemClock().Now() + kPatience;
  while (fs::exists(left) && SystemClock().Now() < end) router_->Receive(20ms);
  EXPECT_FALSE(fs::exists(left)) << "what a worker left is its own: " << Log();
}

TEST_F(WorkerProcess, EndsWhenItIsRefused) {
  StartWorker();
  ASSERT_TRUE(Await<RegisterWorker>());
  Say(Refused{"too old"});
  auto exit = worker_.Wait(kPatience);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 2);
}

TEST_F(WorkerProcess, DrainsOnSigterm) {
  StartWorker({"--simulated-delay-ms", "100"});
  ASSERT_TRUE(Await<RegisterWorker>()) << Log();
  Say(WelcomeWorker{.epoch = 1, .heartbeat = 200ms, .lease = 30s, .adopted = {}});
  EpisodeJob job = Rollout(0);
  job.turns = 100;
  Assign(5, std::move(job));
  ASSERT_TRUE(Await<Progress>()) << Log();
  kill(worker_.pid(), SIGTERM);
  ASSERT_TRUE(Await<Leaving>());
  const auto back = Await<JobFailed>();
  ASSERT_TRUE(back) << Log();
  EXPECT_TRUE(back->handed_back) << "others go on with it";
  auto exit = worker_.Wait(kPatience);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 0) << Log();
}

// Its children are fakes, whose device is a GPU of the fake NVML.
class WorkerWithAGpu : public WorkerProcess {
 protected:
  void Start(const std::string& clockd = "") {
    const fs::path here = folder_.path();
    fs::copy(ProgramDirectory() / "warpsmith-worker", here);
    for (const char* child : {"warpsmith-compiler", "warpsmith-oracle", "warpsmith-runner"})
      fs::create_symlink(ProgramDirectory() / "worker_fake_child", here / child);
    worker_ = *Subprocess::Start(
        {.argv = {here / "warpsmith-worker", "--coordinator", router_->endpoint(), "--device",
                  "host", "--directory", here / "w", "--policies", "", "--gpu-watch-ms", "10",
                  "--clockd", clockd},
         .env = {{"FAKE_UUID", ClockdHost::kSecond},
                 {"FAKE_NVML", host_.gpus()},
                 {"LD_LIBRARY_PATH", WARPSMITH_FAKE_NVML}},
         .stderr_path = here / "worker.log"});
    const auto offer = Await<RegisterWorker>();
    ASSERT_TRUE(offer) << Log();
    registered_ = *offer;
    Say(WelcomeWorker{.epoch = 1, .heartbeat = 50ms, .lease = 60s});
  }
  bool TellsOfItsGpu() {
    return Soon([&] {
      Next(100ms);
      return !gpus_.empty();
    });
  }
  ClockdHost host_;
};

TEST_F(WorkerWithAGpu, HandsItsJobsBackAndEndsWhenItHasLostIt) {
  Start();
  ASSERT_TRUE(TellsOfItsGpu()) << Log();
  Say(AssignJob{.job = JobId(5),
                .fence = {1, 1},
                .lease = 60s,
                .total_deadline = 600s,
                .body = EvaluationJob{.candidates = {"a"}},
                .task = 1});
  ASSERT_TRUE(Await<AskTask>()) << Log();
  host_.Set("code", 999);
  const auto back = Await<JobFailed>();
  ASSERT_TRUE(back) << Log();
  EXPECT_TRUE(back->handed_back);
  const auto exit = worker_.Wait(kPatience);
  ASSERT_TRUE(exit);
  EXPECT_EQ(exit->status, 3);
  EXPECT_NE(Log().find("restart it"), std::string::npos) << Log();
}

TEST_F(WorkerWithAGpu, StaysWhereNvmlHasNeverAnsweredAndTellsWhatItSeesOnceItDoes) {
  host_.Set("code", 999);
  Start();
  EXPECT_FALSE(Await<Leaving>(300ms));
  host_.Unset("code");
  ASSERT_TRUE(TellsOfItsGpu()) << Log();
  ASSERT_EQ(gpus_.size(), 1u) << "the host's other GPU is somebody else's";
  EXPECT_EQ(gpus_[0].uuid, ClockdHost::kSecond);
  EXPECT_EQ(gpus_[0].temperature_c, 41);
  EXPECT_EQ(gpus_[0].sm_clock_mhz, 1755u);
  EXPECT_EQ(registered_.devices.at(0).clock_mode, ClockMode::kObserved);
}

struct GpuEvent {
  const char* file;  // of the fake NVML
  int value;
  std::string fault;
};
class WorkerWithASickGpu : public WorkerWithAGpu, public testing::WithParamInterface<GpuEvent> {};
INSTANTIATE_TEST_SUITE_P(Events, WorkerWithASickGpu,
                         testing::Values(GpuEvent{"xid", 79, "Xid 79"}, GpuEvent{"ecc", 3, "ECC"},
                                         GpuEvent{"remap", 1, "remap"}, GpuEvent{"xid", 13, ""},
                                         GpuEvent{"xid", 31, ""}, GpuEvent{"xid", 43, ""}),
                         [](const auto& test) {
                           return test.param.file + std::to_string(test.param.value);
                         });

TEST_P(WorkerWithASickGpu, MasksResultsAndReportsOnlyTheHardwaresFaults) {
  const auto& [file, value, fault] = GetParam();
  Start();
  ASSERT_TRUE(TellsOfItsGpu()) << Log();
  ASSERT_EQ(gpus_[0].fault, "") << "the ECC errors before its start do not count";
  host_.Set(std::string(ClockdHost::kSecond) + "/" + file, value);
  Say(AssignJob{.job = JobId(5),
                .fence = {1, 1},
                .lease = 60s,
                .total_deadline = 600s,
                .body = EvaluationJob{.candidates = {"a"}},
                .task = 1});
  ASSERT_TRUE(Await<AskTask>()) << Log();
  Say(TaskGiven{1, Task{.id = TaskId("s/t"), .host_cases = {{}}}, 1});
  if (fault.empty()) {
    const auto result = Await<EvaluationResult>();
    ASSERT_TRUE(result) << Log();
    EXPECT_FALSE(IsInfrastructure(result->evaluation.outcome))
        << Describe(result->evaluation.outcome);
    EXPECT_EQ(gpus_[0].fault, "");
    return;
  }
  const auto failed = Await<JobFailed>();
  ASSERT_TRUE(failed) << Log();
  EXPECT_NE(failed->detail.find(fault), std::string::npos) << failed->detail;
  EXPECT_TRUE(Soon([&] {
    Next(100ms);
    return gpus_[0].fault.find(fault) != std::string::npos;
  }));
}

TEST_F(WorkerWithAGpu, OffersLockedClocksWhereItHasAClockd) {
  ASSERT_TRUE(host_.Start());
  Start(host_.directory());
  EXPECT_EQ(registered_.devices.at(0).clock_mode, ClockMode::kLocked);
}

TEST_F(WorkerWithAGpu, OffersLockedClocksOnlyWhileClockdAnswers) {
  const auto registers_as = [&](ClockMode mode) {
    while (const auto offer = Await<RegisterWorker>()) {
      Say(WelcomeWorker{.epoch = 1, .heartbeat = 50ms, .lease = 60s});
      if (offer->devices.at(0).clock_mode == mode) return true;
    }
    return false;
  };
  Start(host_.directory());
  EXPECT_EQ(registered_.devices.at(0).clock_mode, ClockMode::kObserved);
  ASSERT_TRUE(host_.Start());
  EXPECT_TRUE(registers_as(ClockMode::kLocked)) << Log();
  host_.Kill();
  EXPECT_TRUE(registers_as(ClockMode::kObserved)) << Log();
}

TEST_F(WorkerProcess, LeavesNoOrphanWhenKilled) {
  StartWorker();
  Welcome();
  Assign(5, Rollout(0));
  ASSERT_TRUE(Episode(5)) << Log();
  std::vector<int> children = Children(worker_.pid());
  ASSERT_EQ(children.size(), 1u) << "the policy";
  kill(worker_.pid(), SIGKILL);
  ASSERT_TRUE(worker_.Wait(kPatience));
  TimePoint end = SystemClock().Now() + kPatience;
  while (!LookAt(children[0]).ended() && SystemClock().Now() < end) router_->Receive(20ms);
  EXPECT_TRUE(LookAt(children[0]).ended());
}

TEST_F(WorkerProcess, GoesOnWhenItsPolicyIsKilled) {
  StartWorker({"--simulated-delay-ms", "50"});
  Welcome();
  Assign(5, Rollout(0));
  ASSERT_TRUE(Await<Progress>()) << Log();
  for (int child : Children(worker_.pid())) kill(child, SIGKILL);
  ASSERT_TRUE(Episode(5)) << Log();
  Assign(6, Rollout(5));
  ASSERT_TRUE(Episode(6)) << Log();
}

// ---- weights

TEST_F(WorkerProcess, PullsWeightsAndActsWithThem) {
  FakeLearner learner(folder_.path(), 20'000);
  StartWorker();
  Welcome();
  Say(learner.Announce(5));
  auto served = [&] { return learner.served >= 5; };
  learner.Serve(served);
  auto in_use = Await<WeightsInUse>();
  ASSERT_TRUE(in_use) << Log();
  EXPECT_EQ(in_use->version, (PolicyVersion{1, 5}));
  EpisodeJob job = Rollout(0);
  job.policy.kind = "grammar";
  job.min_version = {1, 5};
  Assign(5, job);
  const auto steps = Episode(5);
  ASSERT_TRUE(steps) << Log();
  EXPECT_EQ(OldestVersion(std::get<Generation>(steps->at(0))), (PolicyVersion{1, 5}));
}

TEST_F(WorkerProcess, SaysThatItsPolicyRefusesTheWeightsAndGivesTheJobBack) {
  FakeLearner learner(folder_.path(), 2'000);
  learner.weights.replace(0, 3, "bad");
  StartWorker();
  Welcome();
  EpisodeJob job = Rollout(0);
  job.policy.kind = "grammar";
  job.min_version = {1, 5};
  Assign(5, job);
  Say(learner.Announce(5));
  std::optional<WeightsRefused> refused;
  std::optional<JobFailed> failed;
  learner.Serve([&] {
    while (auto message = Next(1ms)) {
      if (auto* found = std::get_if<WeightsRefused>(&*message)) refused = *found;
      if (auto* found = std::get_if<JobFailed>(&*message)) failed = *found;
    }
    return refused && failed;
  });
  ASSERT_TRUE(refused && failed) << Log();
  EXPECT_EQ(*refused, (WeightsRefused{RunId(3), {1, 5}, "bad weights"}));
  EXPECT_EQ(failed->job, JobId(5));
  EXPECT_EQ(learner.served, 3) << "one chunk a copy";
}

TEST_F(WorkerProcess, RefusesAShareOutsideItsNode) {
  StartWorker({"--node-share", "3/2"});
  EXPECT_EQ(worker_.Wait(kPatience).value_or(ExitReport{}).status, 2);
  EXPECT_NE(Log().find("write K/N"), std::string::npos) << Log();
}

}  // namespace
}  // namespace warpsmith
