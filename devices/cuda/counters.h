// Which of a GPU's counters a profile reads, how they are scheduled, and what their values mean:
// the half of counting that needs no GPU.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "devices/cuda/cupti.h"
#include "schema/outcome.h"

namespace warpsmith {

// Thread-compatible.
class Counters {
 public:
  // For a chip by CUPTI's name: "GH100". Counters that it lacks are left out, and unknown in
  // profiles. kMissing: a CUPTI that does not know the chip.
  static Result<std::unique_ptr<Counters>> ForChip(const Cupti& cupti, const std::string& chip);
  ~Counters();
  Counters(const Counters&) = delete;
  Counters& operator=(const Counters&) = delete;

  // Metrics that the chip has, by CUPTI's names.
  const std::vector<const char*>& names() const { return names_; }
  // What to count in which pass, as CUPTI wants it.
  const std::vector<uint8_t>& schedule() const { return schedule_; }
  // How often the same work must run until everything is counted.
  size_t passes() const { return passes_; }

  // What was counted in one range of a counter image; not the time, nor the share of the memory's
  // peak, which follows from it.
  Result<KernelProfile> Evaluate(std::span<const uint8_t> image, size_t range) const;
  // The same from the metrics' values, one for each name.
  KernelProfile FromValues(std::span<const double> values) const;

 private:
  explicit Counters(const Cupti& cupti) : cupti_(cupti) {}
  Status Schedule(const std::string& chip);

  const Cupti& cupti_;
  CUpti_Profiler_Host_Object* host_ = nullptr;
  std::vector<const char*> names_;
  std::vector<uint8_t> schedule_;
  size_t passes_ = 0;
};

}  // namespace warpsmith
