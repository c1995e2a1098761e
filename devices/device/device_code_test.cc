#include "devices/device/device_code.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using testing::HasSubstr;

StrippedText Stripped(std::string_view text) { return std::get<StrippedText>(StripText(text)); }

std::string Refusal(std::string_view text) {
  const auto rejected = CheckDeviceCode(Stripped(text));
  return rejected ? rejected->why : "none";
}

std::string HostFunction(std::string_view text) {
  return FindHostCode(Stripped(text)).value_or("none");
}

TEST(FindHostCode, KnowsWhatIsDeviceCode) {
  for (const char* text :
       {"__device__ int f(int a) { if (a) { return 1; } return 2; }",
        "template <typename T, int N = (3 > 2)> __global__ void __launch_bounds__(256) k(T* p) {}",
        "#define DEV __device__ __forceinline__\nDEV float f() { return 1; }",
        "#define KERNEL(name) __global__ void name(float* y)\nKERNEL(k) { y[0] = 1; }",
        "namespace a { namespace b { static __device__ void f() {} } }",
        "extern \"C\" { __global__ void k() {} }",
        "struct alignas(16) V { float v[4]; __device__ float& operator[](int i) { return v[i]; } "
        "};",
        "struct __align__(8) P { float a, b; };\n__device__ P make(float a) { return {a, a}; }",
        "__constant__ float t[2] = {1, 2}; enum class E : int { a = (1), b };",
        "constexpr int n = 4; const float t[2] = {1, 2}; extern __shared__ float s[];",
        "#define TABLE __constant__ float\nTABLE t[3];\nstruct S { float v; int n[2]; };\nusing T "
        "= int;",
        "template <> struct S<int> { static constexpr int v = 3; };",
        "// int main() {}\nconst char* s = \"int main() {\";",
        "__device__ auto f(int a) -> decltype(a) { return a; }", "int broken() {"})
    EXPECT_EQ(HostFunction(text), "none") << text;
}

TEST(FindHostCode, WalksAsDeepAsATextGoes) {
  std::string deep, end;
  for (int i = 0; i < 100'000; ++i) deep += "extern{", end += '}';
  EXPECT_EQ(HostFunction(deep + end), "none");
  EXPECT_EQ(HostFunction(deep + "int f() { return 1; }" + end), "f (line 1)");
}

TEST(FindHostCode, KnowsHostCode) {
  EXPECT_EQ(HostFunction("#include <x>\n\nvoid launch(float* y) { }"), "launch (line 3)");
  EXPECT_EQ(HostFunction("namespace a {\nstatic inline int f() { return 1; }\n}"), "f (line 2)");
  EXPECT_EQ(HostFunction("template <typename T> T g(T a) { return a; }"), "g (line 1)");
  EXPECT_EQ(HostFunction("struct S {\n  int get() const { return 1; }\n};"), "get (line 2)");
  EXPECT_EQ(HostFunction("__device__ void ok() {}\nint main(int argc, char** argv) { return 0; }"),
            "main (line 2)");
}

TEST(FindHostCode, KnowsHostVariables) {
  EXPECT_EQ(HostFunction("float kept;"), "kept (line 1)");
  EXPECT_EQ(HostFunction("namespace a {\nstatic int n = 3;\n}"), "n (line 2)");
  EXPECT_EQ(HostFunction("int t[3] = {1, 2, 3};"), "t (line 1)");
}

TEST(CheckDeviceCode, AcceptsOrdinaryHelpersAndClasses) {
  for (const char* text :
       {"constexpr int up(int a) { return a + 1; }",
        "template <class T> static inline consteval T twice(T a) { return 2 * a; }",
        "struct S { int n; constexpr S(int a) : n(a) {} constexpr int get() const { return n; } };",
        "#define HELPER INLINE int\n#define INLINE inline constexpr\nHELPER f() { return 1; }",
        "struct S { int a, b, c; __device__ S() : a{0}, b(1), c{2} {} };",
        "struct S { int a; int2 b; __device__ S() : a{0}, b(int2{1, 2}) {} };",
        "#define ALIGN(n) __align__(n)\nstruct ALIGN(16) V { float v[4]; };",
        "struct __builtin_align__(16) V { float v[ceil_div(7, 2)]{}; };",
        "#define CHECK(n) static_assert(n);\nCHECK(1)\nstruct S { int a; };",
        "template <int N> requires(N > 0) struct S { int a; };",
        "typedef struct { int a; } S, *Pointer;"})
    EXPECT_EQ(Refusal(text), "none") << text;
  EXPECT_EQ(HostFunction("struct S { int a, b; __device__ S() : a{0}, b(1) {}\nint f() {} };"),
            "f (line 2)");
  EXPECT_EQ(HostFunction("#define A(n) alignas(n)\nstruct A(8) S { int f() {} };"), "f (line 2)");
  EXPECT_EQ(HostFunction("int a, b;"), "b (line 1)");
}

TEST(CheckDeviceCode, OnlyBracketsInCodeCountInAMacro) {
  for (const char* text :
       {"#define RANGE \"index in [0, n)\"", "#define SAY(x) printf(\"(\" x \"]\", \"\\\")\")",
        "#define OPEN '('", "#define RANGE R\"x([0, n)\")x\"", "#define N 4  // in [0, 8)",
        "#define F(x) (x /* in [0, 8)\n or not */ + 1)", "#define F(x) f(x, \\\n \":-)\", \\\n 1)"})
    EXPECT_EQ(Refusal(text), "none") << text;
  for (const char* text :
       {"#define N \"(\" )", "#define N 8 /*\n*/ ), section(\"x\"", "#define N R\"(()\" )"})
    EXPECT_THAT(Refusal(text), HasSubstr("the brackets of the macro N do not match")) << text;
}

TEST(CheckDeviceCode, OnlyHarmlessAttributesAreAllowed) {
  for (const char* text :
       {"__attribute__((section(\".text\"))) __device__ int a;",
        "__attribute__ ( (constructor)) __device__ void f() {}",
        "[[gnu::section(\"x\")]] __device__ int a;", "[ [gnu::alias(\"x\")]] __device__ void f();",
        "__attribute__((aligned(8), section(\"x\"))) __device__ int a;",
        "#define unused section(\"x\")\n__attribute__((unused)) __device__ int a;",
        "#define A __attribute__\nA((section(\"x\"))) __device__ int a;",
        "#define N 8), section(\"x\"\n__attribute__((aligned(N))) __device__ int a;",
        "#define P(a, b) a##b\nP(__attri, bute__)((section(\"x\"))) __device__ int a;",
        "<:<:gnu::section(\"x\")]] __device__ int a;",
        "__declspec(allocate(\"x\")) __device__ int a;"})
    EXPECT_THAT(Refusal(text), testing::AnyOf(HasSubstr("not"), HasSubstr("write ["))) << text;
  for (const char* text :
       {"struct __attribute__((aligned(16), packed)) V { float v[4]; };",
        "[[nodiscard]] __device__ int f() { return 1; }",
        "#define N 16\nstruct __align__(N) V { float v[4]; };",
        "__device__ int f(int* t, int* i) { return t[i[0]]; }",
        "#define INLINE __attribute__((always_inline)) __device__\nINLINE int f() { return 1; }",
        "__device__ int f(int a) { switch (a) { case 1: ++a; [[fallthrough]]; default: return a; } "
        "}",
        "template <class T> struct S {}; __device__ S<::S<int>> s;"})
    EXPECT_EQ(Refusal(text), "none") << text;
}

TEST(CheckDeviceCode, NobodyLearnsWhichFilesThereAre) {
  for (const char* text : {"#if __has_include(\"/etc/passwd\")\n#endif",
                           "#define P(a, b) a##b\n#if P(__has_, include)(\"/etc/passwd\")\n#endif",
                           "#define P(a, b, c) a##b##c\n#if P(__has, _incl, ude)(<x>)\n#endif",
                           "#define S(x) #x\n_Pragma(S(GCC dependency \"/etc/passwd\"))",
                           "_Pragma(\"GCC dependency \\\"/etc/passwd\\\"\")",
                           "#define P(a, b) a##b\nP(_Pra, gma)(\"GCC dependency\")"})
    EXPECT_NE(Refusal(text), "none") << text;
  for (const char* text : {"_Pragma(\"unroll\")", "_Pragma (\"GCC unroll 4\")",
                           "#define P(a, b) a##b\n__device__ int P(in, clude) = 1;"})
    EXPECT_EQ(Refusal(text), "none") << text;
}

TEST(CheckDeviceCode, ATextSaysNotWhichFileItIs) {
  for (const char* text :
       {"#line 1 \"/etc/passwd\"", "# 1 \"/etc/passwd\"", "#/*\n*/line 1", "%: line 3"})
    EXPECT_THAT(Refusal(text), HasSubstr("#line is not allowed")) << text;
  EXPECT_EQ(Refusal("#\n# \n#if 1\n#endif"), "none");
}

TEST(CheckDeviceCode, OurNamesAreTaken) {
  EXPECT_THAT(Refusal("#define warpsmith_kernels x"), HasSubstr("line 1: warpsmith_kernels"));
  EXPECT_THAT(Refusal("\n__device__ int warpsmith_parameters_0;"), HasSubstr("line 2"));
  EXPECT_EQ(Refusal("__device__ float f(float x) { return block_reduce(x, warpsmith_max()); }"),
            "none");
  EXPECT_EQ(Refusal("#define a_macro_with_a_name_that_is_long_and_says_warpsmith 1"), "none");
}

}  // namespace
}  // namespace warpsmith
