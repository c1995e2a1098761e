#include "policy/llm/generated_starters.h"

#include <chrono>
#include <memory>

#include "common/runtime/log.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxStarterOrders = 65536;
constexpr size_t kMaxRecentStarters = 256;
// The tracer is a Python process of several hundred megabytes, and a policy outlives its run.
constexpr Duration kGeneratorIdleLimit = std::chrono::minutes(1);

}  // namespace

GeneratedStarters::GeneratedStarters(OpenGenerator open)
    : open_(std::move(open)), orders_(kMaxStarterOrders), thread_([this] { Serve(); }) {}

GeneratedStarters::~GeneratedStarters() { orders_.Close(); }

GeneratedStarters::Starter GeneratedStarters::Request(const Task& task, const DeviceFacts& device) {
  if (recent_.size() >= kMaxRecentStarters) recent_.clear();
  Starter& starter = recent_[{task.id, device.name}];
  if (starter.valid()) return starter;
  Order order{std::make_shared<const Task>(task), device, {}};
  starter = order.starter.get_future().share();
  orders_.Push(std::move(order));
  return starter;
}

void GeneratedStarters::Serve() {
  Generate generate;
  while (!orders_.closed()) {
    auto order = orders_.PopFor(kGeneratorIdleLimit);
    if (!order) {
      generate = nullptr;
      continue;
    }
    if (!generate) generate = open_();
    Result<std::string> source = generate(order->task, order->device);
    if (!source && source.error().code == ErrorCode::kInvalidInput) {
      LogInfo("starter_not_generated",
              {{"task", order->task->id.value()}, {"why", source.error().message}});
      source = std::string();
    }
    order->starter.set_value(std::move(source));
  }
}

}  // namespace warpsmith
