// The decisions that the generator takes for one candidate. Pure.
//
// The generator asks for each decision when it reaches it, and offers only values that are valid
// after the earlier decisions. Every assignment therefore gives a candidate that can launch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace warpsmith::fusion {

struct Decision {
  // "SCOPE.PARAMETER". A scope is a kind and an ordinal, as in "rows0.threads" or "matmul1.method",
  // so similar tasks have equal names.
  std::string name;
  std::vector<std::string> values;  // At least two. Numbers are in ascending order.
  size_t heuristic = 0;             // The position of the default value.
  size_t taken = 0;
};

class Choices {
 public:
  // Returns the position of a value. `taken` is not yet set.
  using Chooser = std::function<size_t(const Decision&)>;

  // Takes the heuristic's values.
  Choices() = default;
  // Takes the given value where a decision offers it, and otherwise the heuristic's.
  explicit Choices(std::map<std::string, std::string> preferred);
  explicit Choices(Chooser chooser) : chooser_(std::move(chooser)) {}

  // If `heuristic` is not among the values, the first value is the default.
  std::string Pick(const std::string& name, std::vector<std::string> values,
                   const std::string& heuristic);
  // The default is the value nearest to `heuristic`.
  int64_t PickNumber(const std::string& name, const std::vector<int64_t>& values,
                     int64_t heuristic);
  bool PickFlag(const std::string& name, bool heuristic);

  // Returns the next unused scope of a kind: "rows0", then "rows1".
  std::string NextScope(const std::string& kind);

  [[nodiscard]] const std::vector<Decision>& decisions() const { return decisions_; }

 private:
  Chooser chooser_;
  std::vector<Decision> decisions_;
  std::map<std::string, int> scopes_;
};

}  // namespace warpsmith::fusion
