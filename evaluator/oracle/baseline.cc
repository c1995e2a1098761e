#include "evaluator/oracle/baseline.h"

#include <utility>

namespace warpsmith {
namespace {

class Eager : public Baseline {
 public:
  explicit Eager(std::vector<BoundReference> sets) : sets_(std::move(sets)) {}
  void Renew(size_t set) override { sets_.at(set).Renew(); }
  Result<Values> Run(size_t set) override { return sets_.at(set).Run(); }
  bool runs_in_python() const override { return sets_.at(0).runs_in_python(); }

 private:
  const std::vector<BoundReference> sets_;
};

class EagerKind : public BaselineKind {
 public:
  std::string name() const override { return "eager"; }
  Result<std::unique_ptr<Baseline>> MakeReady(const BaselineCase& of) override {
    std::vector<BoundReference> sets;
    for (const auto& inputs : of.inputs) {
      ASSIGN_OR_RETURN(BoundReference bound, of.reference.Bind(of.timed_case.dims, inputs));
      sets.push_back(std::move(bound));
    }
    return std::make_unique<Eager>(std::move(sets));
  }
};

}  // namespace

std::unique_ptr<BaselineKind> EagerBaseline() { return std::make_unique<EagerKind>(); }

}  // namespace warpsmith
