// Compares the CPU time of each reader for two sizes of the inputs that are hardest for it.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <string>

#include "common/model/candidates/candidate.h"
#include "common/model/candidates/edits.h"
#include "common/model/candidates/reply.h"
#include "common/model/candidates/same_kernel.h"
#include "common/suite/suite_file.h"
#include "common/wire/from_json.h"
#include "common/wire/json_reader.h"

namespace warpsmith {
namespace {

constexpr size_t kSmallInputBytes = 16 << 10;
constexpr size_t kGrowth = 24;
// Caches and page faults make a larger input slower per byte. A quadratic reader is 24 times so.
constexpr double kMaxSlowdownPerByte = 5;

using InputOfSize = std::function<std::string(size_t bytes)>;
using InputReader = std::function<void(const std::string&)>;

// Each `%` in `unit` becomes the number of its copy.
std::string Filled(std::string_view unit, size_t bytes) {
  std::string text;
  for (size_t copy = 0; text.size() < bytes; ++copy)
    for (const char c : unit) text += c == '%' ? fmt::format("{:06}", copy) : std::string(1, c);
  return text;
}

// Each part of `pattern` between a pair of `$` is repeated until it has the size.
InputOfSize Stretched(std::string_view pattern) {
  return [pattern](size_t bytes) {
    std::string text;
    bool repeats = false;
    for (size_t at = 0; at < pattern.size(); repeats = !repeats) {
      const std::string_view part = pattern.substr(at, pattern.find('$', at) - at);
      text += repeats ? Filled(part, bytes) : part;
      at += part.size() + 1;
    }
    return text;
  };
}

double CpuSecondsToRead(const InputReader& read, const std::string& input) {
  timespec begin{}, end{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &begin);
  read(input);
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end);
  return static_cast<double>(end.tv_sec - begin.tv_sec) +
         (static_cast<double>(end.tv_nsec - begin.tv_nsec) * 1e-9);
}

void ExpectLinearTime(const InputReader& read, std::initializer_list<std::string_view> patterns) {
  for (const std::string_view pattern : patterns) {
    const InputOfSize input = Stretched(pattern);
    const std::string small = input(kSmallInputBytes), large = input(kGrowth * kSmallInputBytes);
    read(small);
    double slowdown = kGrowth;
    for (int attempt = 0; attempt < 3 && slowdown > kMaxSlowdownPerByte; ++attempt)
      slowdown = CpuSecondsToRead(read, large) / CpuSecondsToRead(read, small) / kGrowth;
    EXPECT_LE(slowdown, kMaxSlowdownPerByte) << pattern;
  }
}

TEST(TimedGrowth, JsonIsReadAndWrittenInLinearTime) {
  ExpectLinearTime(
      [](const std::string& text) {
        const Result<Json> json = ReadJson(text);
        ASSERT_TRUE(json);
        EXPECT_FALSE(ParseJson(text).is_discarded());
        std::map<std::string, int> members;
        if (FromJson(*json, members)) {
          EXPECT_EQ(ToJson(members).size(), members.size());
        }
      },
      {R"({$"name%": 1,$ "": 1})", R"({$"a": 1,$ "": 1})", "[${},$ 1]", "[$0,$ 1]",
       R"({"a": [$0,$ 1], $"name%": [],$ "": 1})"});
}

TEST(TimedGrowth, EditsApplyOrFailInLinearTime) {
  const auto read = [](const std::string& text) {
    const size_t end = text.find('|');
    const EditContext context{.kernels = {{"last", std::string_view(text).substr(0, end)}}};
    const auto edited = EditedKernelIn(text.substr(end + 1), context);
    EXPECT_TRUE(!edited || edited->has_value());
  };
  constexpr const char* kEditAfterCode =
      "|```\n__global__ k<<<1, 1>>>\n$line %\n$```\n"
      "<<<<<<< SEARCH\nold\n=======\n$line %\n$>>>>>>> REPLACE";
  // The kernel stands before the bar, and the reply after it.
  ExpectLinearTime(
      read,
      {"$line %\n$|<<<<<<< SEARCH\n$line %\n$absent\n=======\n>>>>>>> REPLACE",
       "$line %;\n$|<<<<<<< SEARCH\n$line %\n$absent\n=======\n>>>>>>> REPLACE",
       "$a$|<<<<<<< SEARCH\n$a$b\n=======\n>>>>>>> REPLACE",
       "$a$$a$|<<<<<<< SEARCH\n$a$b\n=======\n>>>>>>> REPLACE", "$a\n$$a\n$|```diff\n$ a\n$-b\n```",
       "$a\n$|$@@ a\n$+b\n", "$ $a\n|<<<<<<< SEARCH\na\n=======\n$b\n$>>>>>>> REPLACE",
       "a|$x$\n$<<<<<<< SEARCH\na\n=======\nb\n>>>>>>> REPLACE\n$", kEditAfterCode});
}

TEST(TimedGrowth, RepliesAndSourcesAreReadInLinearTime) {
  ExpectLinearTime(
      [](const std::string& reply) {
        (void)CandidateAfterEdits(reply);
        (void)SourceInArgument(reply);
        (void)NoteIn(reply);
        (void)FormOf(reply);
        (void)KernelDigest(reply);
      },
      {"$code ```\n$", "$\r~~~\n$", "$```\n$", "$/* $```", "$R\"(\n$```", "$</think>$",
       "$<think>\n$", "$```\n// file: %.h\n```\n$", "$<<<<<<< SEARCH\n$", "$*** Begin Patch\n$",
       "$@@\n+a\n$", "$ $", "$'$", "$\\ $"});
}

TEST(TimedGrowth, SuitesAreReadInLinearTime) {
  ExpectLinearTime([](const std::string& text) { EXPECT_FALSE(ParseSuite(text, "s.yaml", {})); },
                   {"$name%: 1\n$", "$[$", "$[a,$", "tasks:\n$- {id: t%}\n$", "$k%: &a% 1\n$",
                    "tasks: [{cases: {train: [{$d%: 1,$}]}}]"});
}

}  // namespace
}  // namespace warpsmith
