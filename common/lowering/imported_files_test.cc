#include "common/lowering/imported_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "common/model/candidates/candidate.h"
#include "common/runtime/files.h"

namespace warpsmith {
namespace {

class ImportedFiles : public testing::Test {
 protected:
  void Write(const std::string& name, const std::string& text) {
    std::filesystem::create_directories((root_.path() / name).parent_path());
    ASSERT_TRUE(WriteFileAtomically(root_.path() / name, text, Sync::kNo));
  }
  Result<std::string> With(const std::string& candidate) {
    const std::array folders{root_.path() / "solution", root_.path() / "problem"};
    return WithImportedFiles(candidate, task_, folders);
  }

  TempDirectory root_ = TempDirectory::Make("imported-files").value();
  Task task_;
};

TEST_F(ImportedFiles, FollowsImportsThroughFilesAndPackages) {
  Write("problem/shapes.py", "from sizes import wide as w\nSHAPES = 1");
  Write("problem/sizes/wide.py", "import shapes\n");
  Write("problem/unused.py", "");
  const std::string solution = "try: import os, shapes as unused  # import unused\nfinally: pass\n";
  EXPECT_EQ(With(solution).value(),
            solution +
                "# file: shapes.py\nfrom sizes import wide as w\nSHAPES = 1\n"
                "# file: sizes/wide.py\nimport shapes\n");
}

TEST_F(ImportedFiles, AreThoseThatPythonsImportStatementsName) {
  const std::map<std::string, std::string> imported = {
      {"ops/__init__.py", "from .square import square\nfrom . import (\n  deep,\n)\n"},
      {"ops/square.py", "import math, \\\n  größe\n"},
      {"ops/deep/__init__.py", "from ..cube import *\n"},
      {"ops/cube.py", "text = '''\nimport unused\n'''\nfrom ... import unused\n"},
      {"größe.py", ""}};
  for (const auto& [name, text] : imported) Write("problem/" + name, text);
  for (const char* name : {"unused.py", "square.py", "ops/unused.py"})
    Write(std::string("problem/") + name, "");
  PythonProgram program =
      PythonProgramOf(With("\xef\xbb\xbfimport ops\r\nclass ModelNew(M): pass\r\n").value());
  EXPECT_EQ(program.files.erase(program.main_file), 1);
  EXPECT_EQ(program.files, imported);
}

TEST_F(ImportedFiles, LeaveASyntaxErrorToTheEvaluator) {
  Write("problem/shapes.py", "");
  EXPECT_EQ(With("import shapes\ndef (").value(), "import shapes\ndef (");
}

TEST_F(ImportedFiles, PrefersTheCandidatesSectionAndThenTheEarlierFolder) {
  Write("solution/shapes.py", "near = 1\n");
  Write("problem/shapes.py", "far = 1\n");
  EXPECT_EQ(With("import shapes").value(), "import shapes\n# file: shapes.py\nnear = 1\n");
  const std::string joined = "import shapes\n# file: shapes.py\n";
  EXPECT_EQ(With(joined).value(), joined);
}

TEST_F(ImportedFiles, LeavesProvidedModulesAndOtherFoldersAlone) {
  task_.problem = KernelBenchProblem{.source = "rows = 4\n"};
  for (const char* name : {"problem/reference.py", "problem/triton.py", "outside.py"})
    Write(name, "x = 1\n");
  const std::string solution = "import reference, triton.language, local\nfrom .. import outside\n";
  Write("problem/local/notes.txt", "");
  EXPECT_EQ(With(solution).value(), solution);
}

TEST_F(ImportedFiles, MakesTheProblemsFileAnAliasOfTheReference) {
  task_.problem = KernelBenchProblem{.source = "rows = 4\n"};
  Write("problem/softmax.py", "rows = 4\r\n");
  EXPECT_THAT(With("from softmax import *\n").value(),
              testing::EndsWith("sys.modules[__name__] = reference\n"));
}

TEST_F(ImportedFiles, RefusesTooManyFiles) {
  std::string solution;
  for (int i = 0; i < 65; ++i) {
    Write("problem/m" + std::to_string(i) + ".py", "");
    solution += "import m" + std::to_string(i) + "\n";
  }
  EXPECT_THAT(With(solution).error().message, testing::HasSubstr("over 64 local files"));
}

TEST_F(ImportedFiles, AreTakenOutOfACandidateAgain) {
  task_.problem = KernelBenchProblem{"class Model(Module): pass\n"};
  Write("problem/scale.py", task_.problem->source);
  Write("problem/sizes/wide.py", "WIDE = 1\n");
  const std::array folders{root_.path() / "problem"};
  const std::string imports = "import scale\nimport sizes.wide\n";
  for (const std::string& solution :
       {imports, "# file: model_new.py\n" + imports + "// file: kernels/a.cu\nint a;\n"}) {
    std::string joined = WithImportedFiles(solution, task_, folders, MarkerStyle::kSlashes).value();
    EXPECT_THAT(TakeImportedFiles(joined),
                testing::ElementsAre(testing::Pair("sizes/wide.py", "WIDE = 1\n")));
    EXPECT_EQ(joined, solution);
  }
  for (std::string own : {"// file: main.py\nx = 1\n", "x = 1\n// file: ../outside.py\n"})
    EXPECT_THAT(TakeImportedFiles(own), testing::IsEmpty());
}

TEST_F(ImportedFiles, BesideAProblemAreNeitherOtherProblemsNorSolutions) {
  task_.problem = KernelBenchProblem{"class Model(Module): pass\n"};
  Write("problem/scale.py", task_.problem->source);
  Write("problem/other.py", "class Model(Other): pass\n");
  Write("problem/answer.py", "import torch\nclass ModelNew(Module): pass\n");
  for (const std::string name : {"shapes.py", "sizes/__init__.py", "sizes/wide.py", "1_relu.py",
                                 "build/made.py", "reference.py", "notes.txt"})
    Write("problem/" + name, "");
  using testing::Key;
  EXPECT_THAT(ModulesBesideProblem(root_.path() / "problem", task_),
              testing::ElementsAre(Key("scale.py"), Key("shapes.py"), Key("sizes/__init__.py"),
                                   Key("sizes/wide.py")));
}

}  // namespace
}  // namespace warpsmith
