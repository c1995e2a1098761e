// The pool with real compilers on machines that lack something: nobody is blamed who wrote a
// candidate, and the message says what to do.
#include "evaluator/shell/compiler_pool.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <future>

#include "common/model/outcomes/outcome.h"
#include "common/runtime/install.h"
#include "evaluator/core/compiled.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

class Compilers : public testing::Test {
 protected:
  void SetUp() override { path_ = std::getenv("PATH"); }
  void TearDown() override { setenv("PATH", path_.c_str(), 1); }

  fs::path Script(const std::string& name, const std::string& text) {
    const fs::path path = folder_.path() / name;
    std::ofstream(path) << "#!/bin/sh\n" << text << "\n";
    fs::permissions(path, fs::perms::owner_all);
    return path;
  }
  void FirstOnThePath() { setenv("PATH", (folder_.path().string() + ":" + path_).c_str(), 1); }

  // How each text ends, one after the other, in one pool.
  std::vector<std::string> Compile(const std::vector<std::string>& texts) {
    auto pool = CompilerPool::Start({.program = program_, .scratch_directory = scratch_});
    std::vector<std::string> ends;
    for (const std::string& text : texts) {
      std::promise<CompileDone> done;
      (*pool)->Submit({.text = text, .architecture = "x86_64"},
                      [&](CompileDone result) { done.set_value(std::move(result)); });
      const CompileDone result = done.get_future().get();
      const auto* outcome = std::get_if<Outcome>(&result.result);
      ends.push_back(outcome ? Describe(*outcome) : "compiled");
    }
    return ends;
  }
  std::string Compile(const std::string& text) { return Compile(std::vector{text}).front(); }

  const std::string right_ = kControlCandidate;
  const std::string wrong_ = right_ + "__device__ int f() { return undeclared; }\n";
  TempDirectory folder_ = std::move(*TempDirectory::Make("compilers"));
  fs::path program_ = ProgramDirectory() / "warpsmith-compiler";
  fs::path scratch_;
  std::string path_;
};

TEST_F(Compilers, OnASoundMachineAMistakeIsItsAuthorsAlsoTheFirst) {
  EXPECT_THAT(
      Compile({wrong_, right_, wrong_ + " "}),
      testing::ElementsAre(StartsWith("compile_error"), "compiled", StartsWith("compile_error")));
}

TEST_F(Compilers, ALimitOfFilesIsTheMachines) {
  program_ = Script("limited", "ulimit -f 100\nexec " + program_.string() + " \"$@\"");
  for (const std::string& text : {right_, right_ + " "})
    EXPECT_THAT(Compile(text), AllOf(StartsWith("infrastructure"), HasSubstr("ulimit")));
}

TEST_F(Compilers, ACompilerThatLacksAPartIsTheMachines) {
  Script("g++", "echo \"g++: fatal error: cannot execute 'cc1plus'\" >&2\nexit 1");
  FirstOnThePath();
  for (const std::string& text : {right_, wrong_})
    EXPECT_THAT(Compile(text), AllOf(StartsWith("infrastructure"), HasSubstr("PATH")));
}

TEST_F(Compilers, ASourceThatBreaksTheLinkerHasProvokedItsFailure) {
  const auto pool = CompilerPool::Start({.program = program_});
  std::string text = kControlLauncher;
  // One of the arrays is beyond the reach of a 32-bit relocation.
  text.insert(text.rfind('}'), "static volatile char a[3UL << 30], b[3UL << 30]; a[0] = b[0];");
  std::promise<CompileDone> done;
  (*pool)->Submit({.text = text, .architecture = "x86_64", .form = CandidateForm::kLauncher},
                  [&](CompileDone result) { done.set_value(std::move(result)); });
  const Outcome outcome = std::get<Outcome>(done.get_future().get().result);
  ASSERT_TRUE(IsInfrastructure(outcome)) << Describe(outcome);
  EXPECT_TRUE(std::get<Infrastructure>(outcome).provoked);
}

TEST_F(Compilers, ScratchMayBeNamedFromHere) {
  scratch_ = fs::relative(folder_.path());
  EXPECT_EQ(Compile(right_), "compiled");
}

TEST_F(Compilers, ACompilersCacheIsPassedOver) {
  std::ofstream(folder_.path() / "ccache") << "";
  fs::permissions(folder_.path() / "ccache", fs::perms::owner_all);
  fs::create_symlink(folder_.path() / "ccache", folder_.path() / "g++");
  FirstOnThePath();
  EXPECT_EQ(Compile(right_), "compiled");
}

TEST(WhomItBlames, TheTextOnlyWhereSomethingPointsAtIt) {
  const auto blamed = [](std::string log) { return WhomItBlames(CompileError{std::move(log)}); };
  EXPECT_EQ(blamed("candidate.cu:7:3: error: 'w' was not declared"), Blame::kText);
  EXPECT_EQ(blamed("candidate.cu(7): error: identifier \"w\" is undefined"), Blame::kText);
  EXPECT_EQ(blamed("candidate.cu:7:3: internal compiler error: Segmentation fault"),
            Blame::kMachine);
  EXPECT_EQ(blamed("g++: error: unrecognized command-line option '-std=c++20'"), Blame::kMachine);
  EXPECT_EQ(blamed("unit.o: No space left on device"), Blame::kMachine);
  EXPECT_EQ(blamed(""), Blame::kMachine);
  EXPECT_EQ(WhomItBlames(ResourceError{.cause = Cause::kCompiler}), Blame::kMachine);
  EXPECT_EQ(WhomItBlames(Rejected{.cause = Cause::kCompilesOnlyForGpu}), Blame::kMachine);
  EXPECT_EQ(WhomItBlames(Rejected{"`code that NVRTC compiles and g++ does not`"}), Blame::kNobody);
  EXPECT_EQ(WhomItBlames(ResourceError{"static shared memory of 65536 bytes"}), Blame::kText);
  EXPECT_EQ(WhomItBlames(Rejected{"host code"}), Blame::kNobody);
}

}  // namespace
}  // namespace warpsmith
