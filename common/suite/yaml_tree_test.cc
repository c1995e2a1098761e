#include "common/suite/yaml_tree.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/suite/run_file.h"
#include "common/suite/suite_file.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr std::string_view kPlainSuite = R"(suite: s
tasks:
  - id: twice
    description: doubles x
    inputs: {x: {dtype: float32, shape: [n]}}
    outputs:
      y: {dtype: float32, shape: [n], rtol: 0.0001, equal_nan: true}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases: {train: [{n: 1024}]}
)";

Result<Suite> ParseSavedSuite(std::string_view text) {
  return ParseSuite(text, "s.yaml", [](const std::string&) { return std::string(); });
}

std::string ProblemsOfSuite(std::string_view text) {
  const auto suite = ParseSavedSuite(text);
  return suite ? "" : suite.error().message;
}

std::string EditedSuite(std::string_view from, std::string_view to,
                        std::string text = std::string(kPlainSuite)) {
  EXPECT_THAT(text, HasSubstr(std::string(from)));
  for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

void ExpectSameSuite(std::string_view text, std::string_view plain = kPlainSuite) {
  ASSERT_EQ(ProblemsOfSuite(plain), "");
  ASSERT_EQ(ProblemsOfSuite(text), "") << text;
  EXPECT_TRUE(ParseSavedSuite(text) == ParseSavedSuite(plain)) << text;
}

TEST(YamlAliases, AcceptsTheOutputOfSafeDump) {
  ExpectSameSuite(R"(suite: s
tasks:
- cases:
    train:
    - n: 1024
  description: doubles x
  id: twice
  inputs:
    x:
      dtype: float32
      shape: &id001
      - n
  outputs:
    y:
      dtype: float32
      equal_nan: true
      rtol: 0.0001
      shape: *id001
  reference: "def reference(x: Tensor) -> Tensor:\n    return x * 2\n"
)");
}

TEST(YamlAliases, MergeKeysCopyATaskAndOwnKeysWin) {
  const std::string anchored = EditedSuite("- id:", "- &first\n    id:");
  const std::string second = EditedSuite("twice", "again").substr(kPlainSuite.find("  - id"));
  const std::string plain = std::string(kPlainSuite) + second;
  ExpectSameSuite(anchored + "  - {<<: *first, id: again}\n", plain);
  ExpectSameSuite(anchored + "  - {id: again, <<: *first}\n", plain);
  ExpectSameSuite(anchored + "  - <<: [{id: again}, *first]\n", plain);
  EXPECT_THAT(ProblemsOfSuite(anchored + "  - *first\n"),
              StartsWith("s.yaml:13:5: a task s/twice"));
  EXPECT_THAT(ProblemsOfSuite(anchored + "  - <<: first\n"), HasSubstr("`<<` merges maps"));
}

TEST(YamlAliases, ReportsAMistakeInASharedValueOnce) {
  const std::string text =
      EditedSuite("- id:", "- &first\n    precision: half\n    id:") + "  - {<<: *first, id: b}\n";
  EXPECT_THAT(ProblemsOfSuite(text), StartsWith("s.yaml:4:16: precision is `half`"));
  EXPECT_THAT(ProblemsOfSuite(text), testing::Not(HasSubstr("\n")));
}

TEST(YamlAliases, BoundsWideLongAndDeepExpansions) {
  const auto repeated = [](const std::string& first, int levels, int copies) {
    std::string text = "k0: &a0 " + first + "\n";
    for (int i = 1; i <= levels; ++i) {
      text += "k" + std::to_string(i) + ": &a" + std::to_string(i) + " [";
      for (int copy = 0; copy < copies; ++copy) text += "*a" + std::to_string(i - 1) + ", ";
      text += "]\n";
    }
    return text;
  };
  EXPECT_THAT(ProblemsOfSuite(repeated("x", 9, 9)), HasSubstr("expand to more than 64 MiB"));
  EXPECT_THAT(ProblemsOfSuite(repeated(std::string(100000, 'x'), 1, 1000)),
              HasSubstr("expand to more than 64 MiB"));
  EXPECT_THAT(ProblemsOfSuite(repeated("x", 100, 1)), HasSubstr("nested too deeply"));
  const auto run = ParseRun(repeated("x", 6, 9), "r.yaml", {});
  ASSERT_FALSE(run);
  EXPECT_THAT(run.error().message, HasSubstr("expand to more than 1 MiB"));
}

TEST(YamlLimits, OpenBracketsInTextAreNoNesting) {
  const std::string brackets(10'000, '[');
  EXPECT_EQ(ProblemsOfSuite(EditedSuite("doubles x", "in " + brackets)), "");
  YamlProblems problems;
  EXPECT_TRUE(ParseYaml("{a: [{b: [['" + brackets + "']]}]}", {.max_depth = 5}, &problems));
  EXPECT_THAT(ProblemsOfSuite("tasks: " + brackets), HasSubstr("nested more than 16 deep"));
}

TEST(YamlAliases, RejectsCyclesAndUndefinedAnchors) {
  EXPECT_THAT(ProblemsOfSuite("tasks: &a [*a]"), HasSubstr("inside the value that it refers to"));
  EXPECT_THAT(ProblemsOfSuite("tasks: *a"), HasSubstr("anchor is not defined"));
}

TEST(YamlText, AcceptsEncodingsLineEndingsAndDocumentMarkers) {
  const std::string plain(kPlainSuite);
  ExpectSameSuite("\ufeff" + EditedSuite("\n", "\r\n"));
  ExpectSameSuite(EditedSuite("\n", "\r"));
  ExpectSameSuite("%YAML 1.1\n---\n" + plain + "...\n");
  ExpectSameSuite("---\n" + plain + "---\n");
  ExpectSameSuite(EditedSuite("true", "True"));
  for (const bool big_endian : {false, true}) {
    std::u16string units = u"\ufeff" + std::u16string(plain.begin(), plain.end());
    units.replace(units.find(u"doubles"), 7, u"\u00e9\u2264\U0001F600");
    std::string bytes;
    for (const char16_t unit : units)
      for (const bool high : {big_endian, !big_endian})
        bytes += static_cast<char>(high ? unit >> 8 : unit & 0xff);
    ExpectSameSuite(bytes, EditedSuite("doubles", "\u00e9\u2264\U0001F600"));
  }
  EXPECT_THAT(ProblemsOfSuite(plain + "---\n---\n" + plain), HasSubstr("a second document"));
}

TEST(YamlText, NamesTabsInvisibleSpacesAndFencesAsTheOnlyProblem) {
  const std::string plain(kPlainSuite);
  const std::vector<std::pair<std::string, std::string>> samples = {
      {EditedSuite("  ", "\t"), "3:1: a tab in the indentation"},
      {EditedSuite("    cases", "\tcases"), "11:1: a tab in the indentation"},
      {EditedSuite("      y:", "    \ty:"), "7:5: a tab in the indentation"},
      {EditedSuite("      def", "\tdef"), "9:1: a tab in the indentation"},
      {EditedSuite("  ", "\u00a0 "), "3:1: a no-break space (U+00A0)"},
      {EditedSuite("id: ", "id:\u00a0"), "3:8: a no-break space (U+00A0)"},
      {EditedSuite("suite: s", "suite: s\u200b"), "1:9: a zero-width space (U+200B)"},
      {"```yaml\n" + plain + "```\n", "1:1: a Markdown code fence"},
      {"Here is the suite:\n\n~~~\n" + plain + "~~~\n", "3:1: a Markdown code fence"},
      {plain + "```\n", "12:1: a Markdown code fence"}};
  for (const auto& [text, cause] : samples) {
    EXPECT_THAT(ProblemsOfSuite(text), StartsWith("s.yaml:" + cause)) << text;
    EXPECT_THAT(ProblemsOfSuite(text), testing::Not(HasSubstr("\n"))) << text;
  }
  const auto run = ParseRun("```yaml\nrun: r\n```\n", "r.yaml", {});
  ASSERT_FALSE(run);
  EXPECT_THAT(run.error().message, StartsWith("r.yaml:1:1: a Markdown code fence"));
}

TEST(YamlText, DoesNotBlameCharactersThatYamlAllows) {
  for (const std::string& text :
       {EditedSuite("    return", "\treturn"), EditedSuite("doubles x", "10\u00a0ms #\u00a0"),
        EditedSuite("doubles x", "\"a:\u00a0b\""), EditedSuite("doubles x", "|\n      ```")}) {
    EXPECT_EQ(ProblemsOfSuite(text), "") << text;
    EXPECT_THAT(ProblemsOfSuite(EditedSuite("suite: s", "suite: s!", text)),
                HasSubstr("suite is `s!`"));
  }
}

TEST(YamlText, ShowsInvisibleSpacesInsideAValue) {
  EXPECT_THAT(ProblemsOfSuite(EditedSuite("1024", "1\u202f024")), HasSubstr("`1<U+202F>024`"));
}

TEST(YamlText, ExplainsPythonTags) {
  EXPECT_THAT(ProblemsOfSuite(EditedSuite("[n]", "!!python/tuple [n]")),
              HasSubstr("yaml.safe_dump"));
}

}  // namespace
}  // namespace warpsmith
