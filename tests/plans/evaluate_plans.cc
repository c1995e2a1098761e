// Evaluates launch plans as the evaluator does, for agreement_test.py.
//
// Each input line is a JSON object with a candidate's `source` and the `names` in scope. Each
// output line has the values of the plan's expressions in order, or null if the plan or one of them
// fails.
#include <iostream>
#include <string>

#include "common/suite/expression.h"
#include "common/suite/plan_file.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

Result<Json> PlanValues(const std::string& source, Names names) {
  ASSIGN_OR_RETURN(const Plan plan, ParsePlan(source));
  Json values = Json::array();
  for (const auto& [name, text] : plan.let) {
    ASSIGN_OR_RETURN(const int64_t value, EvaluateExpression(text, names));
    values.push_back(names[name] = value);
  }
  for (const LaunchSpec& launch : plan.launches)
    for (const auto* field : {&launch.grid, &launch.block, &launch.args})
      for (const std::string& text : *field) {
        if (const auto real = RealLiteral(text)) {
          values.push_back(*real);
          continue;
        }
        ASSIGN_OR_RETURN(const int64_t value, EvaluateExpression(text, names));
        values.push_back(value);
      }
  return values;
}

}  // namespace
}  // namespace warpsmith

int main() {
  using namespace warpsmith;
  for (std::string line; std::getline(std::cin, line);) {
    const Json request = ParseJson(line);
    const auto values = PlanValues(request.at("source"), request.at("names").get<Names>());
    std::cout << values.value_or(Json()).dump() << '\n';
  }
}
