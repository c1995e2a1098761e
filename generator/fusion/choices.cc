#include "generator/fusion/choices.h"

#include <algorithm>
#include <cstdlib>

#include "common/base/check.h"

namespace warpsmith::fusion {

Choices::Choices(std::map<std::string, std::string> preferred)
    : chooser_([preferred = std::move(preferred)](const Decision& decision) {
        const auto given = preferred.find(decision.name);
        if (given == preferred.end()) return decision.heuristic;
        const auto found = std::ranges::find(decision.values, given->second);
        return found == decision.values.end()
                   ? decision.heuristic
                   : static_cast<size_t>(found - decision.values.begin());
      }) {}

std::string Choices::Pick(const std::string& name, std::vector<std::string> values,
                          const std::string& heuristic) {
  CHECK(!values.empty(), "a decision offers a value");
  if (values.size() == 1) return values[0];
  const auto position = static_cast<size_t>(std::ranges::find(values, heuristic) - values.begin());
  Decision decision{.name = name, .heuristic = position < values.size() ? position : 0};
  decision.values = std::move(values);
  decision.taken = chooser_ ? chooser_(decision) : decision.heuristic;
  decisions_.push_back(std::move(decision));
  return decisions_.back().values.at(decisions_.back().taken);
}

int64_t Choices::PickNumber(const std::string& name, const std::vector<int64_t>& values,
                            int64_t heuristic) {
  CHECK(!values.empty(), "a decision offers a value");
  std::vector<std::string> texts;
  texts.reserve(values.size());
  for (const int64_t value : values) texts.push_back(std::to_string(value));
  const int64_t nearest =
      std::ranges::min(values, {}, [&](int64_t value) { return std::abs(value - heuristic); });
  return std::stoll(Pick(name, std::move(texts), std::to_string(nearest)));
}

bool Choices::PickFlag(const std::string& name, bool heuristic) {
  return Pick(name, {"no", "yes"}, heuristic ? "yes" : "no") == "yes";
}

std::string Choices::NextScope(const std::string& kind) {
  return kind + std::to_string(scopes_[kind]++);
}

}  // namespace warpsmith::fusion
