#include "common/model/candidates/edits.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "common/model/candidates/reply.h"

namespace warpsmith {
namespace {

std::string EditBlock(const std::string& search, const std::string& replacement) {
  return "<<<<<<< SEARCH\n" + search + "\n=======\n" + replacement + "\n>>>>>>> REPLACE\n";
}

// Returns the edited kernel, or the feedback.
std::string AfterEditsIn(const std::string& reply, const EditContext& context) {
  const auto edited = EditedKernelIn(reply, context);
  return edited ? edited->value_or("no edits") : edited.error().message;
}

std::string AfterEdits(const std::string& reply, const std::vector<std::string_view>& kernels) {
  EditContext context;
  for (const std::string_view kernel : kernels) context.kernels.push_back({"", kernel});
  return AfterEditsIn(reply, context);
}

std::string ScaleKernel(const std::string& factor, const std::string& threads = "128") {
  return "/* warpsmith\nlaunches: [{kernel: k, block: " + threads +
         "}]\n*/\n__global__ void k(float* y) {\n  y[0] *= " + factor + ";\n}\n";
}

std::string InFence(const std::string& label, const std::string& text) {
  return "```" + label + "\n" + text + "```\n";
}

constexpr std::string_view kToEdit = "block: 128\n  int i = 0;\n  y[i] = x[i];\n";

TEST(Edits, ApplyInOrderToPartsOfLinesInsideOrOutsideFences) {
  const std::string reply = "Wider blocks.\nkernel.cu\n```cuda\n" + EditBlock("128", "256") +
                            "```\n" + EditBlock("256\n  int i = 0;", "512");
  EXPECT_EQ(AfterEdits(reply, {kToEdit}), "block: 512\n  y[i] = x[i];\n");
  EXPECT_EQ(NoteIn("Wider blocks.\n" + EditBlock("a", "b")), "Wider blocks.");
}

TEST(Edits, TolerateOtherIndentationMarkerLengthsAndLineEnds) {
  EXPECT_EQ(AfterEdits(
                "<<<<<< SEARCH\r\nint i = 0;\r\ny[i] = x[i];\r\n========\r\nz();\r\n>>>>>> REPLACE",
                {kToEdit}),
            "block: 128\n  z();\n");
}

TEST(Edits, GoToTheFirstKernelThatHasAllTheirTexts) {
  EXPECT_EQ(AfterEdits(EditBlock("a", "1") + EditBlock("b", "2"), {"", "a", "ab", "ba"}), "12");
}

TEST(Edits, ReasoningProseAndCodeAreNoEdits) {
  const std::string whole = InFence("cuda", ScaleKernel("2"));
  for (const std::string& reply :
       {"<think>\n" + EditBlock("a", "b") + "</think>", whole,
        whole + "Notes\n=======\n- fewer loads\n+ more registers\n---\n",
        InFence("cuda", ScaleKernel("2") + "enum Phase {\n  SEARCH\n};\n")})
    EXPECT_EQ(AfterEdits(reply, {"a"}), "no edits") << reply;
}

TEST(Edits, ChangeAKernelThatTheReplyQuotes) {
  const std::string reply = InFence("cuda", ScaleKernel("2")) + EditBlock("*= 2", "*= 3");
  EXPECT_EQ(AfterEdits(reply, {ScaleKernel("2", "64"), ScaleKernel("2")}), ScaleKernel("3"));
  EXPECT_EQ(CandidateAfterEdits(reply), ScaleKernel("3"));
  EXPECT_FALSE(HasCandidate(CandidateAfterEdits(reply + EditBlock("absent", "b"))));
}

TEST(Edits, AreNotAppliedAgainToAKernelThatHasTheirChanges) {
  const std::string result = InFence("cuda", ScaleKernel("2 * 3"));
  const std::string edit = EditBlock("*= 2", "*= 2 * 3");
  for (const std::string& reply : {edit + result, result + edit}) {
    EXPECT_EQ(AfterEdits(reply, {ScaleKernel("2")}), ScaleKernel("2 * 3")) << reply;
    EXPECT_EQ(CandidateAfterEdits(reply), ScaleKernel("2 * 3")) << reply;
  }
}

TEST(Edits, PreferAWholeKernelToAFragment) {
  EXPECT_EQ(AfterEdits(EditBlock("*= 2", "*= 3"), {"y[0] *= 2;\n", ScaleKernel("2")}),
            ScaleKernel("3"));
}

TEST(Edits, GoToTheKernelThatTheyName) {
  const std::string last = ScaleKernel("2", "32"), best = ScaleKernel("2", "64");
  const EditContext context{.kernels = {{"last", last}, {"best", best}, {"kernel 2", best}}};
  const std::string rest = "\n*= 2\n=======\n*= 3\n>>>>>>> REPLACE\n";
  const std::string hunk = "@@\n-  y[0] *= 2;\n+  y[0] *= 3;\n";
  for (const std::string& reply :
       {"<<<<<<< SEARCH best" + rest, "<<<<<<< SEARCH (Kernel 2)" + rest,
        "best.cu\n```\n<<<<<<< SEARCH" + rest, "--- a/best.cu\n+++ b/best.cu\n" + hunk,
        "*** Begin Patch\n*** Update File: best.cu\n" + hunk + "*** End Patch\n"})
    EXPECT_EQ(AfterEditsIn(reply, context), ScaleKernel("3", "64")) << reply;
  EXPECT_EQ(AfterEditsIn("<<<<<<< SEARCH" + rest, context), ScaleKernel("3", "32"));
  EXPECT_THAT(AfterEditsIn("<<<<<<< SEARCH starter" + rest, context),
              testing::HasSubstr("there is no kernel `starter`"));
  EXPECT_THAT(AfterEditsIn("<<<<<<< SEARCH fastest" + rest, context),
              testing::HasSubstr("after SEARCH, write"));
  EXPECT_THAT(AfterEditsIn("<<<<<<< SEARCH best" + rest + "<<<<<<< SEARCH last" + rest, context),
              testing::HasSubstr("name both"));
}

TEST(Edits, KeepPythonLinesInTheirLoop) {
  const std::string head = "import torch\ndef f():\n    for i in r:\n";
  const std::string kernel = head + "        a(i)\n        b(i)\n    c()\n";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {EditBlock("b(i)", "m = i\nb(m)"), "        a(i)\n        m = i\n        b(m)\n"},
      {EditBlock("b(i)", "m = i\n        b(m)"), "        a(i)\n        m = i\n        b(m)\n"},
      {EditBlock("b(i)", "        m = i\n        b(m)"),
       "        a(i)\n        m = i\n        b(m)\n"},
      {EditBlock("b(i)", "if i:\n    b(i)"), "        a(i)\n        if i:\n            b(i)\n"},
      {EditBlock("a(i)\nb(i)", "if i:\n    a(i)"), "        if i:\n            a(i)\n"},
      {InFence("diff", " a(i)\n-b(i)\n+d(i)\n"), "        a(i)\n        d(i)\n"}};
  for (const auto& [reply, body] : cases)
    EXPECT_EQ(AfterEdits(reply, {kernel}), head + body + "    c()\n") << reply;
  EXPECT_THAT(AfterEdits(EditBlock("b(i)\nc()", "d(i)\ne()"), {kernel}),
              testing::HasSubstr("its indentation differs"));
}

TEST(Edits, PatchesApplyWithOrWithoutHeadersFencesAndCorrectCounts) {
  const std::string change = "-  y[0] *= 2;\n+  y[0] *= 3;\n";
  const std::string headers =
      "diff --git a/k.cu b/k.cu\nindex 1..2 100644\n--- a/k.cu\n+++ b/k.cu\n";
  const std::string patch = "*** Begin Patch\n*** Update File: k.cu\n@@ void k\n" + change +
                            " }\n*** End of File\n*** End Patch\n";
  for (const std::string& reply :
       {InFence("diff", change), InFence("", change),
        InFence("diff", headers + "@@ -40,9 +40,2 @@ void k\n" + change + " }\n"),
        "Triple it.\n" + headers + "@@ -5,2 +5,2 @@\n" + change + " }\n\nThat is all.\n", patch,
        InFence("", patch), InFence("sh", "apply_patch <<'EOF'\n" + patch + "EOF\n")})
    EXPECT_EQ(AfterEdits(reply, {ScaleKernel("2")}), ScaleKernel("3")) << reply;
  EXPECT_EQ(AfterEdits("*** Begin Patch\n*** Add File: k.cu\n+/* warpsmith\n+*/\n"
                       "+__global__ void k() {}\n*** End Patch\n",
                       {}),
            "/* warpsmith\n*/\n__global__ void k() {}\n");
}

TEST(Edits, AHunkChoosesAmongEqualLinesByItsNumberOrAnchor) {
  constexpr std::string_view kTwice = "f:\nx\ng:\nx\n";
  EXPECT_EQ(AfterEdits("@@ -4 +4 @@\n-x\n+y\n", {kTwice}), "f:\nx\ng:\ny\n");
  EXPECT_EQ(AfterEdits("@@ g:\n-x\n+y\n", {kTwice}), "f:\nx\ng:\ny\n");
  EXPECT_EQ(AfterEdits("@@ -0,0 +1,2 @@\n+a\n+b\n@@ -4 +6 @@\n-x\n+y\n", {kTwice}),
            "a\nb\nf:\nx\ng:\ny\n");
  for (const char* reply : {"@@\n-x\n+y\n", "@@ -3 +3 @@\n-x\n+y\n"})
    EXPECT_THAT(AfterEdits(reply, {kTwice}), testing::HasSubstr("more than once")) << reply;
}

TEST(Edits, AnUnknownFormGetsFeedbackThatShowsTheRightOne) {
  for (const char* reply :
       {"<<<<<<< ORIGINAL\n128\n=======\n64\n>>>>>>> UPDATED\n",
        "------- SEARCH\n128\n=======\n64\n+++++++ REPLACE\n", "<<< SEARCH\n128\n===\n64\n",
        "SEARCH:\n128\nREPLACE:\n64\n", "<old_str>128</old_str>\n<new_str>64</new_str>\n",
        "```json\n{\"old_string\": \"128\", \"new_string\": \"64\"}\n```\n",
        "```diff\n1c1\n< block: 128\n---\n> block: 64\n```\n", "sed -i s/128/64/ k.cu\n"})
    EXPECT_THAT(AfterEdits(reply, {kToEdit}), testing::HasSubstr("<<<<<<< SEARCH\nthe old text"))
        << reply;
}

TEST(Edits, ACutOffReplyChangesNothing) {
  EXPECT_THAT(AfterEditsIn(EditBlock("128", "64"), {.kernels = {{"", kToEdit}}, .cut_off = true}),
              testing::HasSubstr("cut off"));
}

TEST(Edits, AnyMixtureOfMarkersEndsWithAKernelOrFeedback) {
  const std::vector<std::string> lines = {"<<<<<<< SEARCH",
                                          "=======",
                                          ">>>>>>> REPLACE",
                                          "```",
                                          "```diff",
                                          "@@ -9,0 +1 @@",
                                          "@@ -1 +1 @@",
                                          "@@ x",
                                          "--- /dev/null",
                                          "--- a",
                                          "+++ b",
                                          "*** Begin Patch",
                                          "*** End Patch",
                                          "*** End of File",
                                          "*** Add File: a",
                                          "-x",
                                          "+y",
                                          " x",
                                          "x",
                                          "",
                                          "..."};
  Random random(11);
  int edited = 0;
  for (int trial = 0; trial < 3000; ++trial) {
    std::string reply;
    for (uint64_t i = random.Below(10); i > 0; --i)
      reply += lines[random.Below(lines.size())] + "\n";
    const auto result = EditedKernelIn(reply, {.kernels = {{"last", "w\nx\n"}}});
    if (!result) {
      EXPECT_EQ(result.error().code, ErrorCode::kInvalidInput) << reply;
    } else if (*result) {
      EXPECT_THAT(**result, testing::HasSubstr("w\n")) << reply;
      ++edited;
    }
  }
  EXPECT_GT(edited, 10);
}

TEST(Edits, FeedbackNamesTheEditAndTheCause) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {EditBlock("128", "64") + EditBlock("int i = 0;\nz[i] = 1;", ""),
       "edit 2 does not apply, so none was made: the kernel does not contain `z[i] = 1;`"},
      {EditBlock("[i]", "[0]"), "occurs more than once"},
      {EditBlock("block: 128\ny[i] = x[i];", ""), "not consecutive"},
      {EditBlock(" ", "a"), "is empty"},
      {EditBlock("128", "128"), "unchanged"},
      {"<<<<<<< SEARCH\n128\n>>>>>>> REPLACE\n", "lacks the line `=======`"},
      {"<<<<<<< SEARCH\n128\n=======\n64\n" + EditBlock("int", "long"),
       "edit 1 does not apply, so none was made: it lacks the line `>>>>>>> REPLACE`"}};
  for (const auto& [reply, feedback] : cases)
    EXPECT_THAT(AfterEdits(reply, {kToEdit, "other"}), testing::HasSubstr(feedback));
  EXPECT_THAT(AfterEdits(EditBlock("a", "b"), {""}), testing::HasSubstr("no kernel to edit"));
  EXPECT_THAT(AfterEdits(EditBlock("a", "b"), {"aa", "a"}), testing::HasSubstr("more than once"));
}

TEST(Edits, AHunkOfThousandsOfLinesApplies) {
  std::string kernel, hunk;
  for (int i = 0; i < 3000; ++i) {
    kernel += "line " + std::to_string(i) + "\n";
    hunk += "-line " + std::to_string(i) + "\n";
  }
  EXPECT_EQ(AfterEdits(InFence("diff", hunk + "+short\n"), {kernel}), "short\n");
}

TEST(Edits, IndentationCannotMultiplyTheSizeOfAKernel) {
  std::string lines;
  for (int i = 0; i < 100'000; ++i) lines += "b\n";
  EXPECT_THAT(AfterEdits(EditBlock("a", lines), {std::string(100'000, ' ') + "a\n"}),
              testing::HasSubstr("at most 1 MiB"));
}

TEST(Edits, AnEditOfAnyUniqueTextChangesOnlyThatText) {
  Random random(7);
  int unique = 0;
  for (int trial = 0; trial < 2000; ++trial) {
    std::string kernel;
    for (uint64_t i = 2 + random.Below(60); i > 0; --i) kernel += "ab \n<=>;"[random.Below(8)];
    const size_t first = random.Below(kernel.size());
    const std::string search = kernel.substr(first, 1 + random.Below(12));
    const std::string result = AfterEdits(EditBlock(search, "X"), {kernel});
    if (kernel.find(search) != kernel.rfind(search) ||
        search.find_first_not_of(" \n") == std::string::npos ||
        search.find("=====") != std::string::npos) {
      EXPECT_THAT(result, testing::HasSubstr("does not apply"));
      continue;
    }
    ++unique;
    EXPECT_EQ(result, kernel.replace(first, search.size(), "X"));
  }
  EXPECT_GT(unique, 1000);
}

}  // namespace
}  // namespace warpsmith
