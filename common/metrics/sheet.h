// What a process tells Prometheus at one moment: every series with its value, made anew each time,
// so that what has ended is not told any more. docs/reference/metrics.md is the list for people.
#pragma once

#include <prometheus/histogram.h>
#include <prometheus/metric_family.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"

namespace warpsmith {

// Labels that name runs or suites have so many values at most.
constexpr size_t kMostLabelValues = 64;

constexpr const char* kMetricsType = "text/plain; version=0.0.4; charset=utf-8";

struct MetricDescription {
  std::string_view name;
  prometheus::MetricType type;
  const char* help;
};
// Of every metric that any process tells.
std::span<const MetricDescription> AllMetrics();

// Not shared among threads.
class MetricSheet {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  // `name` is one of AllMetrics.
  void Add(std::string_view name, double value, Labels labels = {});
  void Add(std::string_view name, const prometheus::Histogram& histogram, Labels labels = {});

  // In Prometheus' text format, with what every process tells.
  std::string Text(std::string_view program) const;

 private:
  void Add(std::string_view name, prometheus::ClientMetric metric, Labels labels);

  std::vector<prometheus::MetricFamily> families_;
};

// Of times from a millisecond to an hour.
class Timings : public prometheus::Histogram {
 public:
  Timings()
      : Histogram(BucketBoundaries{.001, .004, .016, .064, .25, 1, 4, 16, 64, 256, 1024, 4096}) {}
  using Histogram::Observe;
  void Observe(Duration time) { Observe(std::chrono::duration<double>(time).count()); }
};

}  // namespace warpsmith
