#include "common/model/edits.h"

#include <gmock/gmock.h>

#include "common/base/random.h"
#include "common/model/reply.h"

namespace warpsmith {
namespace {

std::string EditBlock(const std::string& search, const std::string& replacement) {
  return "<<<<<<< SEARCH\n" + search + "\n=======\n" + replacement + "\n>>>>>>> REPLACE\n";
}

// Returns the edited kernel, or the feedback.
std::string AfterEdits(const std::string& reply, const std::vector<std::string_view>& kernels) {
  const auto edits = EditsIn(reply);
  if (!edits) return edits.error().message;
  const auto edited = ApplyEdits(*edits, kernels);
  return edited ? *edited : edited.error().message;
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
            "block: 128\nz();\n");
}

TEST(Edits, GoToTheFirstKernelThatHasAllTheirTexts) {
  EXPECT_EQ(AfterEdits(EditBlock("a", "1") + EditBlock("b", "2"), {"", "a", "ab", "ba"}), "12");
}

TEST(Edits, ReasoningAndAWholeCandidateHideThem) {
  const std::string whole = "```\n/* warpsmith\n*/\n__global__ void k() {}\n```\n";
  for (const std::string& reply :
       {"<think>\n" + EditBlock("a", "b") + "</think>", EditBlock("a", "b") + whole, whole})
    EXPECT_EQ(EditsIn(reply), std::vector<KernelEdit>()) << reply;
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
