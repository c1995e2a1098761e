// A fleet in one process: real worker shells, each with a connection, a simulated device and the
// random policy of its own, until it is told to stop.
//
//   fleet --coordinator ADDRESS [--workers N] [--capacity JOBS] [--delay-ms MS]
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <thread>
#include <vector>

#include "common/net/zmq_transport.h"
#include "common/runtime/log.h"
#include "common/runtime/signals.h"
#include "evaluator/simulated/simulated_evaluator.h"
#include "policy/grammar/families.h"
#include "policy/grammar/random_policy.h"
#include "policy/shell/policy_server.h"
#include "worker/shell/loop.h"

namespace warpsmith {
namespace {

std::unique_ptr<Policy> MakePolicy(const PolicySpec& spec, Policy::Answer answer) {
  if (spec.kind != "random") return nullptr;
  return std::make_unique<RandomPolicy>(spec, std::move(answer), Families());
}

// Until it is asked to stop; everything of it but its device is on this thread.
void Work(int number, Transport& transport, uint32_t capacity, Duration delay,
          const StopSignals& signals) {
  WorkerInbox inbox(transport);
  SimulatedEvaluator evaluator({.seed = static_cast<uint64_t>(number) + 1, .delay = delay});
  PolicyServer policy(MakePolicy, [&](FromPolicy message) {
    inbox.Tell(PolicyReplied{std::move(message), WallClockMs()});
  });
  const std::string name = fmt::format("host-{:02}", number);
  RunWorker({.name = name,
             .place = name + "/worker",
             .devices = evaluator.Devices(),
             .policies = {"random"},
             .capacity = capacity},
            {.transport = transport,
             .inbox = inbox,
             .evaluator = evaluator,
             .ask_policy =
                 [&](AskPolicy question) {
                   Status heard = policy.Hear(std::move(question.message));
                   if (heard) heard = policy.Work();
                   if (!heard) LogError("policy", {{"why", heard.error().message}});
                 },
             .pull_weights = [](PullWeights) {},
             .stop_requested = [&] { return signals.requested(); }});
}

int Main(int argc, char** argv) {
  InitLog("fleet");
  std::string coordinator;
  int workers = 64;
  uint32_t capacity = 8;
  int delay_ms = 0;
  CLI::App app("workers with simulated devices");
  app.add_option("--coordinator", coordinator)->required();
  app.add_option("--workers", workers)->capture_default_str();
  app.add_option("--capacity", capacity, "jobs that each holds")->capture_default_str();
  app.add_option("--delay-ms", delay_ms, "that an evaluation takes")->capture_default_str();
  CLI11_PARSE(app, argc, argv);

  StopSignals signals;
  std::vector<std::unique_ptr<Transport>> transports;
  for (int i = 0; i < workers; ++i) {
    auto connected = DealerTransport::Connect(coordinator, MakeRoutingId("worker"), std::nullopt);
    if (!connected) {
      fmt::print(stderr, "fleet: {}\n", connected.error().message);
      return 2;
    }
    transports.push_back(std::move(*connected));
  }
  signals.Watch([&] {
    for (const auto& transport : transports) transport->Wake();
  });
  std::vector<std::jthread> threads;
  for (int i = 0; i < workers; ++i)
    threads.emplace_back([&, i] {
      Work(i, *transports[i], capacity, std::chrono::milliseconds(delay_ms), signals);
    });
  threads.clear();
  return 0;
}

}  // namespace
}  // namespace warpsmith

int main(int argc, char** argv) { return warpsmith::Main(argc, argv); }
