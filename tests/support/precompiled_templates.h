// Instantiates the templates that most unoptimized targets need: the special members and containers
// of all records, JSON, fmt and common assertions. They cost more than half of a typical test's
// compile time. Clang stores them in the precompiled header, and no code calls these functions.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "common/base/result.h"
#include "common/wire/json.h"
#include "schema/child.h"
#include "schema/client.h"
#include "schema/coordinator.h"
#include "schema/learner.h"
#include "schema/worker.h"

namespace warpsmith::precompiled {

template <typename T>
bool CopyMoveAndCompare(T& value) {
  T empty;
  T copy(value);
  T moved(std::move(empty));
  value = copy;
  value = std::move(moved);
  return value == copy;
}

template <typename T>
void UseRecursively(T& value) {
  CopyMoveAndCompare(value);
  if constexpr (requires { RecordOf<T>::kName; }) {
    RecordOf<T>::ForEach(value, [](const char*, auto& member) { UseRecursively(member); });
  } else if constexpr (requires { value.push_back(value[0]); }) {
    value.push_back(value[0]);
    value.push_back(std::move(value.back()));
    value = {value.front()};
    if (value.empty() || value.size() == 1) return;
    for (auto& element : value) UseRecursively(element);
  } else if constexpr (requires { value.has_value(); }) {
    value = *value;
    value = std::move(*value);
    UseRecursively(*value);
  } else if constexpr (requires { value.index(); }) {
    std::visit(
        [&value]<typename Alternative>(Alternative& alternative) {
          UseRecursively(*std::get_if<Alternative>(&value));
          value = alternative;
          const T copy(alternative);
          const T moved(std::move(alternative));
        },
        value);
  }
}

template <typename... Messages>
void UseMessages() {
  (
      [] {
        Messages message;
        UseRecursively(message);
      }(),
      ...);
}

inline void UseRecords() {
  UseMessages<CompileResult, ToOracle, FromOracle, ToRunner, FromRunner, ToPolicy, FromPolicy,
              ClientRequest, ClientReply, ToCoordinator, FromCoordinator, LearnerMessage,
              CoordinatorToLearner, WeightsRequest, WeightsReply, WorkerMessage,
              CoordinatorToWorker>();
}

inline Result<std::string> UseLibraries(const std::string& text) {
  Json json = {{"", 1}, {"", text}, {"", 1.0}, {"", true}, {"", size_t{1}}, {"", int64_t{1}}};
  json[""] = Json::parse(text);
  json.push_back(json.at("").get<std::string>());
  for (const auto& item : json.items())
    if (json.contains("")) json.erase(item.key());

  std::map<std::string, std::string> map;
  map[text] = json.value("", json.dump());
  std::set<std::string> set;
  set.insert((std::filesystem::path(text) / "").string());
  const Status status = Fail(ErrorCode::kInternal, text);
  if (CopyMoveAndCompare(map) && CopyMoveAndCompare(set)) return Wrap(status.error(), text);
  return fmt::format("{} {} {} {}", 1, "", 1.0, text);
}

template <typename... Values>
void UseComparisons() {
  (
      [] {
        EXPECT_EQ(Values{}, Values{});
        EXPECT_NE(Values{}, Values{});
      }(),
      ...);
}

inline void UseAssertions(const std::string& text) {
  UseComparisons<int, size_t, int64_t, double, bool, std::string, Json, std::vector<std::string>,
                 std::vector<int64_t>, Duration, ErrorCode, Outcome>();
  EXPECT_THAT(text, ::testing::HasSubstr(""));
  EXPECT_THAT(text, ::testing::Not(::testing::HasSubstr(text)));
  EXPECT_THAT(text, ::testing::StartsWith(""));
}

}  // namespace warpsmith::precompiled
