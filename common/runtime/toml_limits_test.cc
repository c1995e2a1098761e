#include "common/runtime/toml_limits.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

std::string TomlProblemOf(const std::string& text) {
  const Status checked = CheckTomlLimits(text, "a.toml");
  return checked ? "" : checked.error().message;
}

std::string DottedName(int parts) {
  std::string name = "a";
  while (--parts > 0) name += " . 'b'";
  return name;
}

TEST(TomlLimits, HeadersNamesAndBracketsAddUpToTheDepth) {
  const auto nested = [](int header_parts) {
    return "[[" + DottedName(header_parts) + "]]\nx = [[1.5], 2]\n" + DottedName(11) +
           " = [\n0.5, {c.d = 1, " + DottedName(11) + " = 1.5}]\n[e]\n" + DottedName(32) + " = 1";
  };
  EXPECT_EQ(TomlProblemOf(nested(10)), "");
  EXPECT_THAT(TomlProblemOf(nested(11)), testing::StartsWith("a.toml:4: nested deeper than 32"));
}

TEST(TomlLimits, StringsAndCommentsAreNoStructure) {
  const std::string deep = std::string(40, '[') + std::string(40, '.');
  for (const std::string& value :
       {"1 # '" + deep, R"("\")" + deep + R"(\\")", "'" + deep + "\\'", std::string("''"),
        "\"\"\"\n\"" + deep + "\"\"\"\"\"", "'''\n''" + deep + "''''"}) {
    EXPECT_EQ(TomlProblemOf("a = " + value + "\nb = 1"), "") << value;
    EXPECT_NE(TomlProblemOf("a = " + value + "\nb = " + deep), "") << value;
  }
}

}  // namespace
}  // namespace warpsmith
