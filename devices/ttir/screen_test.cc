#include "devices/ttir/screen.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace warpsmith::ttir {
namespace {

using testing::HasSubstr;

std::string Screened(const std::string& body, const std::string& other_function = "") {
  const auto problem = Screen("module {\n  tt.func public @k(%x: i32) {\n    " + body +
                              " loc(#loc2)\n    tt.return\n  }\n" + other_function + "\n}\n" +
                              "#loc1 = loc(\"/solution/a.py\":7:1)\n"
                              "#loc2 = loc(callsite(\"/triton/b.py\":3:1 at #loc1))\n");
  return problem ? Describe(*problem) : "";
}

std::string ScreenedAssembly(const std::string& ptx, const std::string& constraints = "=r,r") {
  return Screened("%r = tt.elementwise_inline_asm \"" + ptx + "\" {constraints = \"" + constraints +
                  "\", packed_element = 1 : i32, pure = true} %x : i32 -> i32");
}

TEST(Screen, AcceptsAssemblyThatComputesInRegisters) {
  for (const char* ptx :
       {"tanh.approx.f32 $0, $1;", "griddepcontrol.wait; // dummy $0", "mov.u32 $0, %smid;",
        "{\\0A.reg .pred %p<2>;\\0A setp.gt.s32 %p1, $1, -1;\\0A @!%p1 mov.b32 $0, {a, b};\\0A}"})
    EXPECT_EQ(ScreenedAssembly(ptx), "") << ptx;
}

TEST(Screen, RejectsAssemblyThatReadsClocksOrLeavesItsRegisters) {
  EXPECT_EQ(ScreenedAssembly("mov.u64 $0, %globaltimer;"),
            "inline assembly may only compute in registers, but uses `%globaltimer` (line 7)");
  for (const char* ptx :
       {"mov.u32 $0, %clock;", "mov.u64 $0, %clock64;", "mov.u32 $0, %pm0;",
        "mov.u32 $0, \\25clock;", "mov.u32 $0, %clo$(ck$);", "mov.u32 $0, %r/**/clock;",
        "ld.global.u32 $0, [$1];", "mov.b32 $0, 0; st.shared.u32 [0], 1;", "@p bra L;",
        "// x\\0Dexit;", "{ nanosleep.u32 9; }", "L: trap;", ".global .u32 state;",
        "mov.b32 $0, 0\\0A#include <x>"})
    EXPECT_THAT(ScreenedAssembly(ptx), HasSubstr("may only compute in registers")) << ptx;
  EXPECT_THAT(ScreenedAssembly("mov.u32 $0, $1;", "=r,{clock}"), HasSubstr("`=r,{clock}`"));
}

TEST(Screen, RejectsOtherWaysToTheSameInstructions) {
  for (const char* body : {
           "%t = nvvm.read.ptx.sreg.clock : i32",
           "%a = arith.addi %x, %x : i32 %t = nvvm.read.ptx.sreg.clock : i32",
           R"(%t = "nvvm.read.ptx.sreg.clock"() : () -> i32)",
           R"(%t = "\74t.elementwise_inline_asm"() : () -> i32)",
           R"(%t = tt.elementwise_inline_asm "" {asm_string = "mov.u32 $0, %clock;"} -> i32)",
           R"(%t = tt.extern_elementwise {symbol = "llvm.nvvm.read.ptx.sreg.clock"} : () -> i32)",
           R"(%t = tt.extern_elementwise {libpath = "/a.bc", symbol = "__nv_f"} : () -> i32)",
           R"(gpu.barrier {"llvm.module_asm" = 1})",
           "gpu.barrier {a = #ttg<b>}",
           "%p = ub.poison : !tt.ptr<f32 //> %t = nvvm.read.ptx.sreg.clock : i32\n>",
           R"(gpu.barrier loc("a\0Atrap;":1:1))",
       })
    EXPECT_NE(Screened(body), "") << body;
  for (const char* name : {"llvm.nvvm.read.ptx.sreg.clock", "malloc", R"("\6Clvm.trap")"})
    EXPECT_THAT(Screened("gpu.barrier", std::string("tt.func private @") + name + "()"),
                HasSubstr("a function may not be named"));
  EXPECT_EQ(Screened("gpu.barrier", "tt.func private @\"a.f__(1,)\"() {\ntt.return\n}"), "");
}

TEST(Screen, BoundsSizeAndNesting) {
  EXPECT_THAT(Screened(std::string(9 << 20, ' ')), HasSubstr("exceeds 8 MiB"));
  EXPECT_THAT(Screened(std::string(100, '(') + std::string(100, ')')), HasSubstr("too deeply"));
}

}  // namespace
}  // namespace warpsmith::ttir
