// The parts of a candidate that its kernels share: buffers, sizes and the launch plan. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "generator/fusion/groups.h"
#include "generator/fusion/target.h"
#include "generator/fusion/traffic.h"
#include "schema/plan.h"

namespace warpsmith::fusion {

// Hands out identifiers that differ from each other and from C++'s and CUDA's names.
class Identifiers {
 public:
  void Reserve(const std::string& name) { taken_.insert(name); }
  // Returns `wanted`, with a number appended if that is taken.
  std::string Fresh(const std::string& wanted);

 private:
  std::set<std::string> taken_;
};

// The ways in which a candidate may round differently than PyTorch does.
struct MathOptions {
  bool fast = false;  // It uses the approximate functions.
  bool fma = false;   // It contracts products and sums itself, which NVRTC does anyway.
};

class Program {
 public:
  // Gives each stored node an output or a temp. A temp is reused after its last reader. Both
  // arguments outlive the program.
  Program(const Fused& fused, const Target& target, MathOptions math);

  [[nodiscard]] const Graph& graph() const { return fused_->graph; }
  [[nodiscard]] const Target& target() const { return *target_; }
  [[nodiscard]] bool fast_math() const { return math_.fast; }
  [[nodiscard]] bool writes_fma() const { return math_.fma; }
  [[nodiscard]] const std::string& BufferName(NodeId id) const { return buffers_.at(id); }

  // Returns a size as an expression of the plan. Derived sizes become `let` names.
  std::string SizeText(const Index& size);
  std::string SizeName(const Atom& size);
  // Returns a namespace for a kernel that no other has.
  std::string KernelName(const std::string& wanted) { return kernel_names_.Fresh(wanted); }

  void Include(const std::string& header) { headers_.insert(header); }
  void AddKernel(LaunchSpec launch, const std::string& text, Traffic traffic);
  void AddLibraryStep(NodeId id);
  [[nodiscard]] const std::vector<Traffic>& traffic() const { return traffic_; }

  // Returns the candidate. kInvalidInput names the limit of the launch plan that it exceeds.
  [[nodiscard]] Result<std::string> Finish() const;

 private:
  void AssignBuffers();
  [[nodiscard]] Status CheckTempBytes() const;

  const Fused* fused_;
  const Target* target_;
  MathOptions math_;
  Identifiers names_;
  Identifiers kernel_names_;
  std::map<NodeId, std::string> buffers_;
  std::vector<NodeId> temps_;  // The first node in each temp.
  std::map<std::string, std::string> sizes_;
  std::set<std::string> headers_;
  Plan plan_;
  std::string kernels_;
  std::vector<Traffic> traffic_;
};

}  // namespace warpsmith::fusion
