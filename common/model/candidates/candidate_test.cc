#include "common/model/candidates/candidate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

TEST(FormOf, PrefersAPlanComment) {
  EXPECT_EQ(FormOf("/* warpsmith\nlaunches: [\n*/ void f() { k<<<1, 1>>>(); }"),
            CandidateForm::kPlan);
}

TEST(FormOf, TreatsDeviceCodeWithoutALaunchAsAPlan) {
  for (const char* source : {"", "/* warpsmth\nlaunches: */ __global__ void k() {}",
                             "// k<<<1, 1>>>()\n__global__ void solve(float* x) {}",
                             "class ModelNew {};", "/* warpsmith"})
    EXPECT_EQ(FormOf(source), CandidateForm::kPlan) << source;
}

TEST(FormOf, RecognizesLaunchers) {
  for (const char* source :
       {"void f() { k<<<1, 1>>>(); }", "void f() { k << <1, 1 >> >(); }",
        "#define RUN(k) k<<<1, 1>>>()", "void f() { cudaLaunchKernel(k, 1, 1, 0, 0, 0); }",
        "extern \"C\" void solve(float* x) {}"})
    EXPECT_EQ(FormOf(source), CandidateForm::kLauncher) << source;
}

TEST(FormOf, RecognizesModelNew) {
  for (const char* source :
       {"import torch\nsrc = 'k<<<1, 1>>>()'\nclass ModelNew(nn.Module):\n  pass",
        "\xef\xbb\xbf"
        "class ModelNew:\r\n  pass",
        "# file: model_new.py\nModelNew = Fused",
        "import triton\n'__global__'\nclass ModelNew(M):"})
    EXPECT_EQ(FormOf(source), CandidateForm::kModelNew) << source;
}

TEST(FormOf, RecognizesTriton) {
  EXPECT_EQ(FormOf("import torch\n\n@triton.jit\ndef k(): pass\nclass ModelNew(M):"),
            CandidateForm::kModelNew);
  EXPECT_EQ(FormOf("import triton\ndef solve(x, y): pass"), CandidateForm::kPythonFunction);
  for (const char* source : {"import torch, triton", "  @triton.jit\n'__global__'",
                             "from triton import jit\n'__global__'"})
    EXPECT_TRUE(UsesTriton(source)) << source;
  for (const char* source : {"import triton\n'__global__'", "import torch  # no triton", ""})
    EXPECT_FALSE(UsesTriton(source)) << source;
}

TEST(FormOf, RejectsOtherPython) {
  EXPECT_THAT(FormOf("import triton.language as tl").error().message, HasSubstr("`solve`"));
  EXPECT_EQ(FormOf("import torch\nclass Model(nn.Module):"), CandidateForm::kModelNew);
  EXPECT_EQ(FormOf("def custom_kernel(data):"), CandidateForm::kModelNew);
  EXPECT_THAT(FormOf("import torch\nclass Other(nn.Module):").error().message,
              HasSubstr("no class ModelNew"));
}

TEST(TopLevelEntry, IgnoresMethodsAndComments) {
  EXPECT_EQ(TopLevelEntry("class Solver:\n  def solve(self): pass\n# class ModelNew(M):"),
            PythonEntry::kNone);
  EXPECT_EQ(TopLevelEntry("class ModelNew:  # fused\nclass Model(M):"), PythonEntry::kModelNew);
}

TEST(PythonProgramOf, PrefersTheLeadingTextAndThenTheLastFileWithTheEntry) {
  const std::string base = "# file: base.py\nclass ModelNew(M): pass\n";
  const PythonProgram program = PythonProgramOf("from base import ModelNew\n" + base);
  EXPECT_EQ(program.main_file, "solution.py");
  EXPECT_THAT(program.files, ElementsAre(Pair("base.py", "class ModelNew(M): pass\n"),
                                         Pair("solution.py", "from base import ModelNew\n")));
  EXPECT_EQ(PythonProgramOf("# A ModelNew.\n" + base + "# file: a.py\nModelNew = 1\n" +
                            "# file: z.py\nx = 1  # for ModelNew\n// file: k.cu\nModelNew\n")
                .main_file,
            "a.py");
}

TEST(PythonProgramOf, ChoosesTheMainFileOfTheCandidatesForm) {
  EXPECT_EQ(
      PythonProgramOf("import torch\ndef solve(x): pass\n# file: net.py\nclass Model(M): pass\n")
          .main_file,
      "solution.py");
}

TEST(PythonProgramOf, KeepsOneFileWholeIfItsMarkersAreCommentsOrStrings) {
  for (const char* source : {"# file: a.py\nimport torch\ndef solve(x): pass\n",
                             "import torch\n# file: k.cu\nclass ModelNew(M): pass\n",
                             "import torch\n# file: solution.py\nclass ModelNew(M): pass\n",
                             "class ModelNew(M): pass\ncuda = '''\n// file: k.cu\n'''\n"})
    EXPECT_THAT(PythonProgramOf(source).files, ElementsAre(Pair("solution.py", source)));
}

}  // namespace
}  // namespace warpsmith
