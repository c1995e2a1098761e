#include <gmock/gmock.h>

#include "coordinator/core/testing_story.h"

namespace warpsmith {
namespace {

class FleetHealth : public CoordinatorTest {
 protected:
  void RegistersWithAGpu(const WorkerId& worker) {
    const DeviceFacts gpu{.kind = DeviceKind::kCuda, .uuid = "GPU-1", .evaluator = "0.6 abc"};
    Says(worker, RegisterWorker{.name = worker.value(),
                                .devices = {gpu},
                                .policies = {"random"},
                                .place = "pod/w",
                                .node = "gpu-7"});
  }
  ClusterStatus Cluster() { return std::get<ClusterStatus>(Ask(GetCluster{})); }
};

TEST_F(FleetHealth, AFaultCordonsItsGpuUntilAnOperatorLiftsIt) {
  RegistersWithAGpu(kAnna);
  Says(kAnna, Heartbeat{{{.uuid = "GPU-1", .fault = "Xid 79"}}});
  EXPECT_THAT(Done<LogLine>(),
              testing::Contains(LogLine{
                  true, "gpu_faulty", {{"node", "gpu-7"}, {"gpu", "GPU-1"}, {"why", "Xid 79"}}}));
  Pass(std::chrono::hours(48));
  Restart();
  RegistersWithAGpu(kBert);
  Says(kBert, Heartbeat{{{.uuid = "GPU-1"}}});
  Submit(RandomSpec());
  EXPECT_TRUE(Heard<AssignJob>(kBert).empty());
  EXPECT_EQ(Cluster().workers.at(0).cordons.at(0).why, "GPU fault: Xid 79");
  Ask(CordonWorker{.worker = "pod/w", .lift = true});
  EXPECT_FALSE(Heard<AssignJob>(kBert).empty());
}

TEST_F(FleetHealth, ADeadWorkerIsListedUntilItsSuccessorRegisters) {
  RegistersWithAGpu(kAnna);
  Pass(settings.dead * 2);
  const WorkerStatus lost = Cluster().lost_workers.at(0);
  EXPECT_EQ(lost.state, "dead");
  EXPECT_EQ(lost.node, "gpu-7");
  EXPECT_EQ(lost.version, "0.6 abc");
  RegistersWithAGpu(kBert);
  EXPECT_TRUE(Cluster().lost_workers.empty());
  Pass(std::chrono::hours(25));
  EXPECT_TRUE(Cluster().lost_workers.empty());
}

TEST_F(FleetHealth, GpuHoursCountEachResultOnceWithoutCompilation) {
  RegistersWithAGpu(kAnna);
  Ask(SubmitEvaluation{
      .key = "key",
      .job = {.task = SmallSuite().tasks[0], .candidates = {"a"}, .claim = {.tenant = "vision"}}});
  const AssignJob job = Assigned(kAnna);
  EvaluationResult result{.job = job.job, .fence = job.fence, .evaluation = Record(job, Timeout{})};
  result.evaluation.stages = {{Stage::kCompile, 9e6}, {Stage::kVerify, 1.8e6}};
  Says(kAnna, result);
  Says(kAnna, result);
  Restart();
  EXPECT_EQ(Cluster().tenants.at(0).name, "vision");
  EXPECT_EQ(Cluster().tenants.at(0).gpu_hours, 0.5);
}

}  // namespace
}  // namespace warpsmith
