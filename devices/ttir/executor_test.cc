// Tests IR that Triton's front end does not write. tests/ttir checks the results of real kernels.
#include "devices/ttir/executor.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace warpsmith::ttir {
namespace {

std::string ModuleWith(const std::string& body, const std::string& other_functions = "") {
  return "module {\ntt.func public @k(%p: !tt.ptr<i32>, %n: i64) {\n" + body + "\ntt.return\n}\n" +
         other_functions + "}\n";
}

std::string LoadProblem(const std::string& text) {
  const auto kernel = Kernel::Load(text);
  const auto* problem = std::get_if<Problem>(&kernel);
  return problem ? Describe(*problem) : "";
}

// %p points to `memory`, and the other buffer follows it directly.
std::optional<Fault> RunOn(std::vector<int32_t>& memory, const std::string& body, int64_t n,
                           Launch launch = {}) {
  const size_t half = memory.size() / 2;
  const std::array<Buffer, 2> buffers = {
      {{memory.data(), half * 4, true}, {memory.data() + half, half * 4, true}}};
  const std::array<Argument, 2> arguments = {{{.buffer = 0}, {.bits = static_cast<uint64_t>(n)}}};
  launch.buffers = buffers;
  launch.arguments = arguments;
  return std::get<Kernel>(Kernel::Load(ModuleWith(body))).Run(launch);
}

TEST(Executor, ChecksEveryByteOfAnAccess) {
  const std::string store_at_byte = R"(%b = tt.bitcast %p : !tt.ptr<i32> -> !tt.ptr<i8>
    %c = tt.addptr %b, %n : !tt.ptr<i8>, i64
    %d = tt.bitcast %c : !tt.ptr<i8> -> !tt.ptr<i32>
    %one = arith.constant 1 : i32
    tt.store %d, %one : !tt.ptr<i32>)";
  std::vector<int32_t> memory(4);
  for (const int64_t offset : {-4L, -1L, 5L, 8L, 1L << 35, -(1L << 35)}) {
    const auto fault = RunOn(memory, store_at_byte, offset);
    ASSERT_TRUE(fault) << offset;
    EXPECT_EQ(fault->kind, Fault::Kind::kAccess);
    EXPECT_EQ(fault->buffer, 0);
    EXPECT_EQ(fault->offset, offset);
  }
  EXPECT_EQ(RunOn(memory, store_at_byte, 2).value().kind, Fault::Kind::kMisaligned);
  EXPECT_FALSE(RunOn(memory, store_at_byte, 4));
  EXPECT_THAT(memory, testing::ElementsAre(0, 1, 0, 0));
}

TEST(Executor, APointerFromMemoryIsUnsupportedAndNoFault) {
  std::vector<int32_t> memory(2);
  const std::string load = "%q = tt.int_to_ptr %n : i64 -> !tt.ptr<i32>\n%v = tt.load %q : i32";
  EXPECT_EQ(RunOn(memory, load, reinterpret_cast<intptr_t>(memory.data())).value().kind,
            Fault::Kind::kUnsupported);
  EXPECT_EQ(RunOn(memory, load, 0).value().kind, Fault::Kind::kAccess);
}

TEST(Executor, ThreadsShareAtomics) {
  std::vector<int32_t> memory(2);
  EXPECT_FALSE(
      RunOn(memory,
            "%one = arith.constant 1 : i32\n"
            "%old = tt.atomic_rmw add, relaxed, gpu, %p, %one : (!tt.ptr<i32>, i32) -> i32",
            0, {.grid = {50, 10, 4}, .threads = 4}));
  EXPECT_EQ(memory[0], 2000);
}

TEST(Executor, AWaitThatNeverEndsIsATimeout) {
  std::vector<int32_t> memory(2);
  const auto fault = RunOn(memory, R"(scf.while : () -> () {
      %v = tt.load %p {isVolatile = true} : !tt.ptr<i32>
      %waits = arith.cmpi eq, %v, %v : i32
      scf.condition(%waits)
    } do {
    })",
                           0, {.grid = {3, 1, 1}, .threads = 2, .expired = [] { return true; }});
  EXPECT_EQ(fault.value().kind, Fault::Kind::kTimeout);
}

TEST(Executor, RejectsAGridThatCudaRejects) {
  std::vector<int32_t> memory(2);
  EXPECT_EQ(RunOn(memory, "", 0, {.grid = {1, 65536, 1}}).value().text,
            "the grid exceeds 65535 along axis 1");
  EXPECT_FALSE(RunOn(memory, "", 0, {.grid = {0, 1, 1}}));
}

TEST(Executor, TellsMalformedIrFromUnsupportedIr) {
  EXPECT_EQ(LoadProblem(ModuleWith(R"(%a = tt.dot_scaled %n : i64 loc("/solution/a.py":4:0))")),
            "unsupported on the host device: the operation `tt.dot_scaled` (line 4)");
  EXPECT_EQ(LoadProblem(ModuleWith("%a = arith.addi %n, %b : i64")),
            "invalid Triton IR: `%b` is not defined");
  EXPECT_EQ(LoadProblem(ModuleWith("%a = arith.addi %n, %p : i64")),
            "invalid Triton IR: operands differ in type");
  EXPECT_EQ(LoadProblem(""), "invalid Triton IR: the text must hold exactly one module");
}

TEST(Executor, BoundsTheWorkAndMemoryOfASmallText) {
  const auto calls = [](int callee) {
    return fmt::format("tt.call @m.f{0}() : () -> ()\ntt.call @m.f{0}() : () -> ()\n", callee);
  };
  const auto function = [](int index, const std::string& body) {
    return fmt::format("tt.func private @m.f{}() {{\n{}tt.return\n}}\n", index, body);
  };
  EXPECT_THAT(LoadProblem(ModuleWith(calls(0), function(0, calls(0)))),
              testing::HasSubstr("recursion"));
  // A long operation exhausts the budget in few calls.
  std::string doubling = function(40, "gpu.barrier {" + std::string(1 << 20, 'a') + "}\n");
  for (int i = 0; i < 40; ++i) doubling += function(i, calls(i + 1));
  EXPECT_THAT(LoadProblem(ModuleWith(calls(0), doubling)), testing::HasSubstr("after inlining"));

  EXPECT_THAT(LoadProblem(ModuleWith("%a = ub.poison : tensor<2048x1024xf32>")),
              testing::HasSubstr("a tensor is too large"));
  std::string ranges, prints;
  for (int i = 0; i < 70; ++i) {
    ranges += fmt::format("%r{0} = tt.make_range {{start = {0} : i32}} : tensor<1048576xi32>\n", i);
    prints += fmt::format("tt.print \"\" {{isSigned = array<i32: 1>}} : %r{}\n", i);
  }
  EXPECT_THAT(LoadProblem(ModuleWith(ranges + prints)), testing::HasSubstr("over 256 MiB"));
}

}  // namespace
}  // namespace warpsmith::ttir
