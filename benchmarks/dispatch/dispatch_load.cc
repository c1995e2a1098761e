// Jobs that do nothing, through a real coordinator and real worker shells: how many a second, and
// how long each takes from its submission until its result is durable.
//
//   dispatch_load --coordinator ADDRESS [--keys FOLDER] [--workers N] [--jobs N] [--list N]
//                 [--rate PER_SECOND] [--queued] [--waiting-jobs N] [--waiting-runs N] [--pid N]
//
// One line of JSON: jobs; jobs_per_s; p50_ms and p99_ms until a job is accepted, which is when it
// is durable; result_p50_ms and result_p99_ms until its result is. Without --rate all are submitted
// as fast as they are accepted; then only the rate means something. With --list so many are
// submitted together, as the candidates of one list; each still has a durable result of its own.
// With --queued workers come once all are submitted, and the rate is theirs. --waiting-... leaves
// others beside them, for a device kind that no worker has. With the coordinator's --pid there is
// coordinator_us, its CPU time a job from the first submission on; but for --queued, workers have
// registered by then.
#include <fmt/format.h>
#include <time.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <mutex>
#include <thread>
#include <vector>

#include "benchmarks/fixtures.h"
#include "common/base/check.h"
#include "common/net/zmq_transport.h"
#include "common/runtime/keyring.h"
#include "common/runtime/log.h"
#include "common/wire/codec.h"
#include "schema/coordinator.h"
#include "worker/shell/loop.h"

namespace warpsmith {
namespace {

constexpr size_t kCandidateBytes = 256;
constexpr size_t kLogBytes = 400;  // with the rest of an Evaluation about 512
constexpr size_t kMostUnanswered = 2000;
constexpr size_t kWarmUp = 200;  // jobs before the others, not counted

struct Settings {
  std::string coordinator;
  std::string keys;
  int workers = 1;
  int capacity = 256;
  size_t jobs = 20000;
  double rate = 0;
  size_t task_bytes = 0;
  size_t list = 1;
  bool queued = false;
  size_t waiting_jobs = 0, waiting_runs = 0;
  pid_t pid = 0;
};

TimePoint Now() { return std::chrono::steady_clock::now(); }

// What a process has used so far; of none: 0.
double CpuMicroseconds(pid_t pid) {
  clockid_t clock{};
  timespec used{};
  CHECK(pid == 0 || (::clock_getcpuclockid(pid, &clock) == 0 && ::clock_gettime(clock, &used) == 0),
        "--pid names a process of this machine");
  return 1e6 * static_cast<double>(used.tv_sec) + 1e-3 * static_cast<double>(used.tv_nsec);
}

// When each job was submitted, and when its worker heard that its result is durable.
class Stopwatch {
 public:
  explicit Stopwatch(size_t jobs) : begun_(jobs), accepted_(jobs), ended_(jobs) {}

  void Submitted(size_t number) { begun_[number] = Now(); }
  void Accepted(size_t number) { accepted_[number] = Now(); }
  // `first`: the number of the job's first candidate.
  void Granted(JobId job, size_t first) {
    const std::scoped_lock lock(mutex_);
    first_[job] = first;
  }
  void Durable(JobId job, uint32_t index) {
    const std::scoped_lock lock(mutex_);
    const auto first = first_.find(job);
    if (first == first_.end()) return;  // of the warm-up, and told twice
    TimePoint& ended = ended_[first->second + index];
    if (ended != TimePoint{}) return;  // told twice
    ended = Now();
    ++done_;
  }
  size_t jobs() const { return begun_.size(); }
  size_t done() const { return done_; }

  // `from`: when work on them began.
  void Print(TimePoint from, double coordinator_us) const {
    const std::vector<double> accepted = TimesTo(accepted_), ended = TimesTo(ended_);
    const std::chrono::duration<double> took = *std::ranges::max_element(ended_) - from;
    const auto at = [](const std::vector<double>& ms, double share) {
      return ms[static_cast<size_t>(share * static_cast<double>(ms.size() - 1))];
    };
    fmt::print(
        "{{\"jobs\": {}, \"jobs_per_s\": {:.0f}, \"p50_ms\": {:.3f}, \"p99_ms\": {:.3f}, "
        "\"result_p50_ms\": {:.3f}, \"result_p99_ms\": {:.3f}, \"coordinator_us\": {:.2f}}}\n",
        jobs(), static_cast<double>(jobs()) / took.count(), at(accepted, 0.5), at(accepted, 0.99),
        at(ended, 0.5), at(ended, 0.99), coordinator_us / static_cast<double>(jobs()));
  }

 private:
  // In ms, the shortest first.
  std::vector<double> TimesTo(const std::vector<TimePoint>& then) const {
    std::vector<double> ms;
    for (size_t i = 0; i < begun_.size(); ++i)
      ms.push_back(std::chrono::duration<double, std::milli>(then[i] - begun_[i]).count());
    std::ranges::sort(ms);
    return ms;
  }

  std::vector<TimePoint> begun_, accepted_, ended_;
  std::mutex mutex_;
  std::map<JobId, size_t> first_;
  std::atomic<size_t> done_ = 0;
};

// Judges at once that all is well.
class Idler : public Evaluator {
 public:
  std::vector<DeviceFacts> Devices() const override {
    return {{.kind = DeviceKind::kSimulated, .name = "nothing to do"}};
  }
  void Submit(EvaluationOrder order, std::function<void(Evaluation)> done) override {
    done({.task = order.task->id,
          .outcome = Correct{},
          .device = Devices()[0],
          .log = std::string(kLogBytes, 'l')});
  }
};

// Looks over a worker's shoulder: which job is whose, and when its result is safe.
class Watched : public Transport {
 public:
  Watched(std::unique_ptr<Transport> inner, const std::atomic<Stopwatch*>& watch)
      : inner_(std::move(inner)), watch_(watch) {}
  Status Send(Envelope envelope) override { return inner_->Send(std::move(envelope)); }
  std::optional<Envelope> Receive(Duration timeout) override {
    auto envelope = inner_->Receive(timeout);
    if (!envelope) return envelope;
    const auto message = Decode<FromCoordinator>(envelope->bytes);
    const auto* mine = message ? std::get_if<CoordinatorToWorker>(&*message) : nullptr;
    if (mine == nullptr) return envelope;
    if (std::holds_alternative<WelcomeWorker>(*mine)) welcomed_ = true;
    if (const auto* assign = std::get_if<AssignJob>(mine))
      watch_.load()->Granted(assign->job,
                             std::stoul(std::get<EvaluationJob>(assign->body).candidates.at(0)));
    if (const auto* ack = std::get_if<AckEvaluation>(mine))
      for (uint32_t index = ack->index; index <= ack->index + ack->following; ++index)
        watch_.load()->Durable(ack->job, index);
    return envelope;
  }
  void Wake() override { inner_->Wake(); }
  bool welcomed() const { return welcomed_; }

 private:
  std::unique_ptr<Transport> inner_;
  const std::atomic<Stopwatch*>& watch_;
  std::atomic<bool> welcomed_ = false;
};

std::unique_ptr<Transport> Connect(const Settings& settings, Role role) {
  const std::string word(ToString(role));
  std::optional<ClientKeys> keys;
  if (!settings.keys.empty())
    keys = Must(
        Must(Keyring::Open(settings.keys + "/" + word + ".key")).ConnectTo(Role::kCoordinator));
  return Must(DealerTransport::Connect(settings.coordinator, MakeRoutingId(word), keys));
}

Task AnyTask(size_t bytes) {
  Task task;
  task.id = TaskId("benchmark/nothing");
  task.host_cases = {{CaseRole::kTrain, {{"n", 1}}}};
  task.reference = std::string(bytes, '#');
  return task;
}

// The id of the call that is answered, if one is.
std::optional<uint64_t> Answered(Transport& client, Duration patience) {
  const auto envelope = client.Receive(patience);
  if (!envelope) return std::nullopt;
  const auto reply = Decode<FromCoordinator>(envelope->bytes);
  const auto* answer = reply ? std::get_if<ClientAnswer>(&*reply) : nullptr;
  if (answer == nullptr) return std::nullopt;
  if (const auto* failed = std::get_if<RequestFailed>(&answer->reply)) {
    fmt::print(stderr, "dispatch_load: {}\n", failed->why);
    std::exit(2);
  }
  return answer->id;
}

// For a device kind that no worker has.
void SubmitWaitingRuns(size_t runs, Transport& client) {
  const std::string key = MakeRoutingId("waits");
  RunSpec spec = StarterRun();
  spec.device = ToString(DeviceKind::kHost);
  for (size_t run = 0; run < runs; ++run) {
    while (!client.Send(
        {"", Encode(ToCoordinator(ClientCall{run, SubmitRun{key + std::to_string(run), spec}}))})) {
    }
    while (Answered(client, std::chrono::seconds(1)) != run) {
    }
  }
}

// Each list is durable before it is answered.
void SubmitAll(const Settings& settings, DeviceKind device, Transport& client, Stopwatch& watch) {
  const Task task = AnyTask(settings.task_bytes);
  const std::string key = MakeRoutingId("load");
  const TimePoint began = Now();
  size_t sent = 0, answered = 0;  // candidates
  // Until the next list is due; at a rate they come evenly.
  const auto until_next = [&]() -> Duration {
    if (sent == watch.jobs() || sent - answered >= kMostUnanswered) return std::chrono::seconds(1);
    if (settings.rate <= 0) return {};
    const std::chrono::duration<double> due(static_cast<double>(sent) / settings.rate);
    return std::max(began + std::chrono::duration_cast<Duration>(due) - Now(), Duration::zero());
  };
  while (answered < watch.jobs()) {
    const size_t size = std::min(settings.list, watch.jobs() - sent);
    if (until_next() == Duration::zero()) {
      EvaluationJob job{.task = task};
      for (size_t number = sent; number < sent + size; ++number) {
        job.candidates.push_back(std::to_string(number) + " ");
        job.candidates.back().resize(kCandidateBytes, '.');
        watch.Submitted(number);
      }
      const ClientCall call{
          sent, SubmitEvaluation{key + std::to_string(sent), std::move(job), ToString(device)}};
      if (client.Send({"", Encode(ToCoordinator(call))})) sent += size;
    }
    for (Duration patience = until_next();
         const auto first = Answered(client, std::exchange(patience, {}));) {
      // The call's id is its first candidate.
      for (size_t i = *first; i < std::min(*first + settings.list, watch.jobs()); ++i) {
        watch.Accepted(i);
        ++answered;
      }
    }
  }
}

int Main(int argc, char** argv) {
  InitLog("dispatch_load");
  Settings settings;
  CLI::App app("jobs that do nothing, through a real coordinator and real worker shells");
  app.add_option("--coordinator", settings.coordinator)->required();
  app.add_option("--keys", settings.keys, "folder of `warpsmith keys`");
  app.add_option("--workers", settings.workers)->capture_default_str();
  app.add_option("--capacity", settings.capacity, "jobs that each holds")->capture_default_str();
  app.add_option("--jobs", settings.jobs)->capture_default_str();
  app.add_option("--rate", settings.rate, "submitted a second; 0: as many as are accepted");
  app.add_option("--list", settings.list, "candidates of one submission")->capture_default_str();
  app.add_option("--task-bytes", settings.task_bytes, "of the task's reference");
  app.add_flag("--queued", settings.queued, "workers come once all are submitted");
  app.add_option("--waiting-jobs", settings.waiting_jobs, "that nobody can serve");
  app.add_option("--waiting-runs", settings.waiting_runs, "that nobody can serve");
  app.add_option("--pid", settings.pid, "of the coordinator, for its CPU time");
  CLI11_PARSE(app, argc, argv);

  Stopwatch warm_up(kWarmUp), watch(settings.jobs);
  std::atomic<Stopwatch*> current = &warm_up;
  std::atomic<bool> stop = false;
  std::vector<std::unique_ptr<Watched>> transports;
  std::vector<std::thread> workers;
  const auto start_workers = [&] {
    for (int i = 0; i < settings.workers; ++i) {
      transports.push_back(std::make_unique<Watched>(Connect(settings, Role::kWorker), current));
      workers.emplace_back([&, transport = transports.back().get()] {
        Idler idler;
        WorkerInbox inbox(*transport);
        RunWorker({.name = "idler",
                   .devices = idler.Devices(),
                   .capacity = static_cast<uint32_t>(settings.capacity)},
                  {.transport = *transport,
                   .inbox = inbox,
                   .evaluator = idler,
                   .ask_policy = [](AskPolicy) {},
                   .pull_weights = [](PullWeights) {},
                   .stop_requested = [&] { return stop.load(); }});
      });
    }
  };
  const auto client = Connect(settings, Role::kClient);
  SubmitWaitingRuns(settings.waiting_runs, *client);
  if (Stopwatch waiting(settings.waiting_jobs); waiting.jobs() > 0)
    SubmitAll(settings, DeviceKind::kHost, *client, waiting);

  if (!settings.queued) start_workers();
  for (const auto& transport : transports)
    while (!transport->welcomed()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  TimePoint from{};
  double cpu_before = 0;
  for (Stopwatch* one : {&warm_up, &watch}) {
    // Without workers of its own somebody else's take them.
    if (one == &warm_up && (settings.workers == 0 || settings.queued)) continue;
    current = one;
    cpu_before = CpuMicroseconds(settings.pid);
    from = Now();
    SubmitAll(settings, DeviceKind::kSimulated, *client, *one);
    if (settings.queued) {
      from = Now();
      start_workers();
    }
    while (one->done() < one->jobs()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  watch.Print(from, CpuMicroseconds(settings.pid) - cpu_before);
  stop = true;
  for (const auto& transport : transports) transport->Wake();
  for (std::thread& worker : workers) worker.join();
  return 0;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) { return warpsmith::Main(argc, argv); }
