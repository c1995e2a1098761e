// devices/device/prelude.md and the prelude say the same, and the page's examples compile for
// sm_90a.
#include "tests/support/prelude_page.h"

#include <gtest/gtest.h>

#include <regex>

#include "common/model/outcomes/outcome.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "tests/support/prelude_kernels.h"

namespace warpsmith {

extern const char kCandidatePrelude[];
extern const char kBulkCopies[];
extern const char kMatrixProducts[];

namespace {

std::vector<PreludeExample> Examples() { return PreludeExamples(WARPSMITH_PRELUDE_PAGE); }

// Functions and types outside of all brackets, and those that a macro makes by its first argument.
std::set<std::string> Offered() {
  std::set<std::string> names;
  for (const std::string text : {kCandidatePrelude, kBulkCopies, kMatrixProducts}) {
    const std::regex definition(
        "\n(?:(?:__host__ )?__device__ [^\n(]*?|WARPSMITH_\\w+\\(|struct alignas[^\n]* "
        ")\\b([a-z]\\w*)"
        "(?:\\(| \\{|,)");
    for (std::sregex_iterator at(text.begin(), text.end(), definition), end; at != end; ++at)
      if (const std::string name = (*at)[1]; !name.starts_with("warpsmith_")) names.insert(name);
  }
  return names;
}

TEST(PreludePage, DescribesWhatThereIsAndNothingElse) {
  std::set<std::string> described;
  for (PreludeExample& example : Examples()) {
    for (const std::string& name : example.described)
      EXPECT_TRUE(std::regex_search(example.code, std::regex("\\b" + name + "\\b[<(]")))
          << "no example of " << name;
    described.merge(example.described);
  }
  const std::set<std::string> offered = Offered();
  EXPECT_GT(offered.size(), 50u);
  EXPECT_EQ(described, offered);
}

// Without a word of the compiler's: ptxas tells when it makes wgmma wait for each product.
void ExpectCompiles(const std::string& candidate) {
  const CompileReply reply = NvrtcCompiler().Compile(
      {.text = candidate, .device_kind = DeviceKind::kCuda, .architecture = "sm_90a"});
  if (const auto* compiled = std::get_if<CompiledCandidate>(&reply.result)) {
    EXPECT_EQ(compiled->log, "") << candidate;
    return;
  }
  const auto& outcome = std::get<Outcome>(reply.result);
  const auto* error = std::get_if<CompileError>(&outcome);
  ADD_FAILURE() << candidate << (error ? error->log : Describe(outcome));
}

TEST(PreludePage, ItsExamplesCompile) {
  for (const PreludeExample& example : Examples()) ExpectCompiles(example.candidate);
}

// What they compute is seen on a GPU (prelude_gpu_test.cc).
TEST(PreludeKernels, Compile) {
  std::set<std::string> seen;  // some differ in their number of threads only
  for (const PreludeKernel& kernel : PreludeKernels())
    if (seen.insert(kernel.code).second) ExpectCompiles(CandidateOf(kernel));
}

}  // namespace
}  // namespace warpsmith
