#include "common/model/candidates/file_sections.h"

#include <gtest/gtest.h>

#include <array>

#include "common/base/random.h"

namespace warpsmith {
namespace {

TEST(MarkedFileName, AcceptsOnlyAPathOnTheFirstLine) {
  EXPECT_EQ(MarkedFileName("// file:\tk/a-1.cu \r\nint a;"), "k/a-1.cu");
  EXPECT_EQ(MarkedFileName("# file: größe.py"), "größe.py");
  for (const char* text : {"", "# file:", "# file:\na.py", "// file: see a.cu", "x\n# file: a.py"})
    EXPECT_EQ(MarkedFileName(text), "") << text;
}

TEST(SplitFiles, ReversesJoinedFile) {
  // Neither a closed string nor a syntax error hides the next marker.
  const std::string python = "a = '''\n// file: k.cu\n'''\nb = 'open\n";
  const std::string cuda = "// '''\n";
  const std::string source = "lead\n" + JoinedFile("a.py", python) + JoinedFile("k.cu", cuda) +
                             JoinedFile("empty.h", "") + JoinedFile("b.py", "x");
  std::vector<std::string> parts;
  for (const FileSection& file : SplitFiles(source, /*starts_in_python=*/false))
    parts.insert(parts.end(), {std::string(file.name), std::string(file.text)});
  EXPECT_EQ(parts, (std::vector<std::string>{"", "lead\n", "a.py", python, "k.cu", cuda, "empty.h",
                                             "", "b.py", "x\n"}));
}

TEST(WithoutFileMarkers, KeepsTheLineNumbers) {
  EXPECT_EQ(WithoutFileMarkers("a\n// file: k.cu\nb"), "a\n\nb");
}

TEST(CommentOutOtherFiles, KeepsOnlyPythonAsCode) {
  EXPECT_EQ(
      CommentOutOtherFiles("# file: a.py\nx = \"'''\"  # it's\n// file: k.cu\nchar c = '\"';\r\n\n"
                           "# file: b.py\ny = 2\n# file: k.h\na\rb"),
      "# file: a.py\nx = \"'''\"  # it's\n#|// file: k.cu\n#|char c = '\"';\r\n#|\n"
      "# file: b.py\ny = 2\n#|# file: k.h\n#|a\r#|b");
}

TEST(CommentOutOtherFiles, LeavesASinglePythonFileAlone) {
  for (const char* source : {"", "cuda = '''\\'''\n// file: k.cu\n'''\n", "# file: notes\nx = 1\n",
                             "# file: see k.cu\n#| a comment\n"}) {
    EXPECT_EQ(CommentOutOtherFiles(source), source);
    EXPECT_EQ(UncommentOtherFiles(source), source);
  }
}

TEST(UncommentOtherFiles, RestoresEveryByte) {
  constexpr std::array kPieces = {
      "// file: k.cu\n", "# file: a.py\n", "// file: b.py\n", "'''", "\"", "\\", "\n", "\r", "#| x",
      "// file:"};
  Random random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string source;
    for (int piece = 0; piece < 12; ++piece) source += kPieces.at(random.Below(kPieces.size()));
    ASSERT_EQ(UncommentOtherFiles(CommentOutOtherFiles(source)), source);
  }
}

}  // namespace
}  // namespace warpsmith
