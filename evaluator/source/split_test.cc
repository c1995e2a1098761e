// Tests the split of a source into its host part and its device part, without a compiler.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "devices/device/device_code.h"
#include "evaluator/source/device_source.h"
#include "evaluator/source/host_source.h"
#include "evaluator/source/kernel_name.h"
#include "evaluator/source/messages.h"

namespace warpsmith {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

struct SplitParts {
  SourceProgram program;
  HostSource host;
  DeviceSource device;
};

Result<SplitParts> SplitForTest(std::string_view source,
                                const std::vector<DeviceReference>& kernels = {{0, "k"}},
                                SourceOptions options = {}) {
  SplitParts parts;
  ASSIGN_OR_RETURN(parts.program, ParseProgram(source, std::move(options)));
  ASSIGN_OR_RETURN(parts.host, MakeHostSource(parts.program));
  ASSIGN_OR_RETURN(parts.device, MakeDeviceSource(parts.program, kernels, {}));
  return parts;
}

// Removes line directives and white space.
std::string Squeezed(std::string text) {
  for (size_t at = text.find("#line"); at != std::string::npos; at = text.find("#line", at))
    text.erase(at, text.find('\n', at) - at);
  std::erase_if(text, [](char c) { return c == ' ' || c == '\n'; });
  return text;
}

// Each of these two functions returns the squeezed part, or the error.
std::string HostOf(std::string_view source) {
  const auto parts = SplitForTest(source);
  return parts ? Squeezed(parts->host.units[0].text) : parts.error().message;
}
std::string DeviceOf(const std::string& source) {
  const auto parts = SplitForTest(source + "\nvoid solve(float* x) { k<<<1, 1>>>(x); }");
  return parts ? Squeezed(parts->device.text) : parts.error().message;
}

TEST(HostPart, RewritesLaunches) {
  const std::pair<std::string, std::string> cases[] = {
      {"k<<<g, b>>>(x);", "(WARPSMITH_LAUNCH(g,b)k(x));"},
      {"k << <g, b, 0, s >> > ();", "(WARPSMITH_LAUNCH(g,b,0,s)k());"},
      {"::a::k<P<int>, (1 > 2), 1 << 2><<<n >> 1, f<2>>>>(x);",
       "(WARPSMITH_LAUNCH(n>>1,f<2>)::a::k<P<int>,(1>2),1<<2>(x));"},
      {"if (n) (*p)<<<1, 1>>>(f(x));", "if(n)(WARPSMITH_LAUNCH(1,1)(*p)(f(x)));"},
      {"if (n) ::k<<<1, 1>>>();", "if(n)(WARPSMITH_LAUNCH(1,1)::k());"},
      {"return table[i].k<<<1, 1>>>();", "return(WARPSMITH_LAUNCH(1,1)table[i].k());"},
      {"run([&] { k<<<{1, 2}, 1>>>(); });", "run([&]{(WARPSMITH_LAUNCH({1,2},1)k());});"},
      {"operator<<<int>(a, b);", "{operator<<<int>(a,b);}"}};
  for (const auto& [statement, rewritten] : cases)
    EXPECT_THAT(HostOf("void solve() {" + statement + "}"), HasSubstr(rewritten));
  EXPECT_THAT(HostOf("void solve() {\nk<<<1, 1>>(x); }"),
              StartsWith("candidate.cu:2: error: a launch must have the form"));
}

TEST(HostPart, ReplacesKernelsByStubsThatNameEveryParameter) {
  const std::string host = HostOf(
      "template <class T, class... A> __global__ void __launch_bounds__(256) k(const T* "
      "__restrict__ "
      "x, unsigned int, Pair<T, 2> p, const ns::Size, float v[4], float (*f)(int), A... rest) "
      "{ body(); }\nvoid solve() { k<<<1, 1>>>(); }");
  EXPECT_THAT(host, Not(HasSubstr("body")));
  EXPECT_THAT(host, ::testing::ContainsRegex("BODY.x,warpsmith_unnamed_[0-9]+,p,warpsmith_unnamed_"
                                             "[0-9]+,v,f,rest[.][.][.].;}"));
}

TEST(HostPart, KeepsOnlyWhatTheEntryReaches) {
  const std::string host = HostOf(R"(
#include <random>
#include "solve.h"
__device__ int min(int a, int b) { return on_device(a, b); }
__host__ __device__ int blocks(int n) {
#ifdef __CUDA_ARCH__
  return on_device(n);
#else
  return on_host(n);
#endif
}
struct Params { int n; __device__ int get() const { return on_device(n); } };
__constant__ float table[4], unused_table[4];
__global__ void k(Params) {}
__global__ void unused_kernel() {}
std::mt19937 unused_generator(1);
void solve(float* x, int, int n = 3) {
  cudaMemcpyToSymbol(table, x, 4);
  k<<<blocks(min(n, 2)), 1>>>({});
}
int main() { asm("nop"); solve(0, 0); unused_kernel<<<1, 1>>>(); })");
  EXPECT_THAT(host, AllOf(HasSubstr("on_host"), HasSubstr("structParams{intn;};"),
                          HasSubstr("WARPSMITH_VARIABLE(table);"),
                          HasSubstr("WARPSMITH_ENTRY(solve,\"x,,n\")")));
  for (const char* absent :
       {"on_device", "unused_kernel", "generator", "main", "random", "solve.h"})
    EXPECT_THAT(host, Not(HasSubstr(absent)));
}

TEST(HostPart, RejectsWhatCouldOpenAFile) {
  const std::pair<std::string, std::string> cases[] = {
      {"#include \"/etc/passwd\"", "line 1: #include of \"/etc/passwd\" is not allowed"},
      {"#include <../../etc/passwd>", "is not allowed"},
      {"#define F </etc/passwd>\n#include F", "line 2: #include of"},
      {"#embed \"x\"", "#embed is not allowed"},
      {"#define J(a, b) a##b\nint f() { J(as, m)(\".incbin x\"); }", "line 2: asm is not allowed"},
      {"int f() { return __has_include(<x>); }", "__has_include is not allowed"},
      {"int f __attribute__((section(\"x\"))) = 1;", "the attribute section is not allowed"}};
  for (const auto& [source, why] : cases)
    EXPECT_THAT(HostOf(source + "\nvoid solve() { f(); }"), HasSubstr(why));
}

TEST(HostPart, ReportsUnmatchedBrackets) {
  EXPECT_EQ(HostOf("void solve() {\n  f(1;\n}"),
            "candidate.cu:3: error: expected `)` before `}`, to close the `(` on line 2");
  EXPECT_EQ(HostOf("void solve() {\n"), "candidate.cu:1: error: `{` has no closing `}`");
}

TEST(LauncherEntry, IsTheOutermostLaunchingFunctionThatTakesAPointer) {
  const std::string kernel = "__global__ void k() {}\nvoid step(float* x) { k<<<1, 1>>>(); }\n";
  const std::pair<std::string, std::string> cases[] = {
      {"", "ENTRY(step,"},
      {"namespace a { void all(float x[]) { step(x); } }", "ENTRY(a::all,"},
      {"void fill(float* x) {} void test() { step(0); } int main(int, char** v) { test(); }",
       "ENTRY(step,"},
      {"void solution(float* x) {}", "ENTRY(solution,"},
      {"extern \"C\" void other(float* x) { k<<<1, 1>>>(); }", "ENTRY(other,"},
      {"void other(float* x) { k<<<1, 1>>>(); }", "both `step` and `other` could be the entry"},
      {"torch::Tensor f(torch::Tensor x) { step(0); }", "line 3: `f` takes PyTorch tensors"}};
  for (const auto& [source, expected] : cases)
    EXPECT_THAT(HostOf(kernel + source), HasSubstr(expected));
  EXPECT_THAT(HostOf("int main() { k<<<1, 1>>>(); }"), HasSubstr("`main` is never run"));
}

TEST(DevicePart, KeepsOnlyWhatTheKernelsReach) {
  EXPECT_EQ(
      DeviceOf(R"(
#include <iostream>
#include <mma.h>
#include <cub/cub.cuh>
using namespace nvcuda;
using namespace std::chrono;
using std::vector;
template <int A, int B> constexpr int sum() { return A + B; }
constexpr int kA = 1, kUnroll = sum<kA, kA>();
enum class Mode : int { kOne = 1 };
typedef struct { int n; } Size;
struct Timer { std::vector<int> times; };
struct P { P(std::string) : s{1}, t(2) {} Size s; __host__ __device__ int n() { return 1; } };
int counter;
extern "C" { __global__ void k(P p, Mode) {
#pragma unroll kUnroll
  for (;;) counter; } })"),
      Squeezed("template <int A, int B> constexpr int sum() { return A + B; }"
               "constexpr int kA = 1, kUnroll = sum<kA, kA>();"
               "enum class Mode : int { kOne = 1 }; typedef struct { int n; } Size;"
               "struct P { Size s; __device__ int n() { return 1; } };"
               "__global__ void k(P p, Mode) { _Pragma(\"unroll kUnroll\") for (;;) counter; }"));
}

TEST(DevicePart, KeepsOperatorsSpecializationsAndUsedHeaders) {
  EXPECT_THAT(DeviceOf("#include <mma.h>\nusing namespace nvcuda;\n"
                       "__device__ float2 operator+(float2 a, float2 b) { return a; }\n"
                       "template <class T> struct W; template <> struct W<int> { int y; };\n"
                       "__global__ void k(W<int>) { wmma::fill_fragment(); }"),
              AllOf(StartsWith("#include<mma.h>usingnamespacenvcuda;"), HasSubstr("operator+"),
                    HasSubstr("structW<int>{inty;};")));
}

TEST(DevicePart, LeavesAMissingSemicolonToTheCompiler) {
  EXPECT_EQ(DeviceOf("constexpr int n = 4\n__global__ void k() { n; }"),
            "constexprintn=4__global__voidk(){n;}");
}

TEST(DevicePart, RejectsDynamicParallelism) {
  EXPECT_THAT(DeviceOf("__global__ void k() {\n k<<<1, 1>>>(); }"),
              StartsWith("line 2: device code cannot launch a kernel"));
}

TEST(DevicePart, SeparatesTranslationUnitsAndOverloads) {
  const auto parts = SplitForTest(
      "// file: a.cu\nstruct Op {};\ntemplate <class T> __global__ void k() {}\n"
      "// file: b.cu\n__global__ void k(int) {}\n__global__ void k(float) {}\nvoid solve() {}",
      {{0, "k<Op>"}, {1, "k", 2}});
  ASSERT_TRUE(parts) << parts.error().message;
  EXPECT_THAT(parts->device.kernels,
              ElementsAre("source_file1::k<source_file1::Op>", "source_file2::k_overload2"));
  EXPECT_THAT(parts->device.text, HasSubstr("k_overload2 (float)"));
}

TEST(DevicePart, AddsOnlyThePyTorchTypesThatItUses) {
  SourceOptions options;
  options.torch_device_header = "namespace c10 { struct Half {}; struct BFloat16 {}; }";
  const std::string source = "template <class T> __global__ void k() {}\nvoid solve() {}";
  EXPECT_THAT(SplitForTest(source, {{0, "k<c10::Half>"}}, options)->device.text,
              AllOf(HasSubstr("struct Half"), Not(HasSubstr("BFloat16"))));
  EXPECT_THAT(SplitForTest(source, {{0, "k<float>"}}, options)->device.text, Not(HasSubstr("c10")));
}

TEST(DeviceKernelName, RespellsDemangledNames) {
  KernelNameContext context;
  context.long_is_int64 = true;
  EXPECT_EQ(DeviceKernelName("a::k<long, unsigned long, long long, (Mode)1, -4l>", context),
            "a::k<long long, unsigned long, long long, (Mode)1, -4l>");
  EXPECT_EQ(DeviceKernelName("k<&(a::relu(float)), &(float twice<float, 2>(float)), 1>", context),
            "k<&a::relu, &twice<float, 2>, 1>");
  for (const char* name : {"k<solve(float*)::{lambda(int)#1}>", "k<solve(float*)::Op>", "k; int x"})
    EXPECT_EQ(DeviceKernelName(name, context), std::nullopt) << name;
}

TEST(Messages, NameTheAuthorsFileAndLine) {
  const auto parts = SplitForTest(
      "// file: a.cu\n#include \"k.cuh\"\nvoid solve() { oops; }\n// file: k.cuh\n\n"
      "__global__ void k() {}");
  ASSERT_TRUE(parts) << parts.error().message;
  const SourceFiles& files = parts->program.files;
  EXPECT_EQ(MapDeviceLines("candidate.cu:2:9: a, candidate.cu(2): b (line 2), inline 2",
                           parts->device.origins, files),
            "k.cuh:2:9: a, k.cuh(2): b (line 2 of k.cuh), inline 2");
  EXPECT_EQ(PublicHostLog("a.cu: In function 'void solve()':\na.cu:2:16: error: no oops\n", files),
            "a.cu:2:16: error: no oops\n    2 | void solve() { oops; }");
  EXPECT_THAT(PublicHostLog("a.cu:2:1:   required from here\n/usr/x/vector:9: error: bad\n", files),
              AllOf(StartsWith("a.cu:2: error: bad\n"), Not(HasSubstr("/usr"))));
}

// Writes random programs in random layouts. Each word that starts with `in_` must end up in the
// part that it names, and on its own line.
class ProgramGenerator {
 public:
  explicit ProgramGenerator(unsigned seed) : random_(seed) {}

  std::string Generate() {
    // Each declaration is followed by its use in the kernel and by its use in the entry function.
    constexpr std::string_view kShapes[][3] = {
        {"__device__ int d@ ( int a = 1 ) { return in_device@ ; }", "d@ ( ) ;", ""},
        {"static inline int h@ ( ) noexcept { return in_host@ < 2 ; }", "", "h@ ( ) ;"},
        {"template < class T , int N = 2 > __host__ __device__ auto b@ ( T ) -> T { in_both@ ; }",
         "b@ ( 1 ) ;", "b@ ( 2 ) ;"},
        {"struct alignas ( 8 ) S@ : Base < 1 , 2 > { int in_both@ ; S@ ( ) : a { 1 } , b ( 2 ) { "
         "in_host@ ; } __device__ int operator ( ) ( ) const { in_device@ ; } } ;",
         "S@ s ;", "S@ s ;"},
        {"namespace n@ { constexpr int c@ = f < 1 , 2 > ( in_both@ ) ; }", "n@ :: c@ ;",
         "n@ :: c@ ;"},
        {"extern \"C\" __global__ void __launch_bounds__ ( 1 ) u@ ( ) { in_neither@ ; }", "", ""},
        {"int g@ [ ] = { in_neither@ , 2 } ;", "", ""}};
    std::string kernel = "__global__ void k ( ) { in_device ; ";
    std::string entry = "void solve ( ) { k < < < in_host , 1 > > > ( ) ; ";
    for (unsigned i = 0, count = 1 + Below(8); i < count; ++i) {
      const auto& shape = kShapes[Below(std::size(kShapes))];
      Write(Numbered(shape[0], i));
      kernel += Numbered(shape[1], i) + " ";
      entry += Numbered(shape[2], i) + " ";
    }
    Write(kernel + "}");
    Write(entry + "}");
    return text_;
  }

 private:
  unsigned Below(size_t limit) { return static_cast<unsigned>(random_() % limit); }

  static std::string Numbered(std::string_view shape, unsigned number) {
    std::string text(shape);
    std::ranges::replace(text, '@', static_cast<char>('0' + number));
    return text;
  }

  void Write(const std::string& words) {
    constexpr std::string_view kGaps[] = {" ",       " ",      " ",
                                          "\n",      "\r\n\t", " /* } \n */ ",
                                          " // {\n", " \\\n",  "\n#if 0\n} '\n#endif\n"};
    const bool through_macro = Below(3) == 0;
    if (through_macro) text_ += "\n#define SAME(...) __VA_ARGS__\nSAME(";
    for (const char c : words)
      text_ += c == ' ' ? kGaps[Below(std::size(kGaps))] : std::string_view(&c, 1);
    text_ += through_macro ? ")\n" : "\n";
  }

  std::mt19937 random_;
  std::string text_;
};

int LineOfWord(const std::string& text, std::string_view word) {
  TokenStore store;
  for (const SourceToken& token : Lex(text, store))
    if (token.Is(word)) return token.line;
  return 0;
}

// Returns the line that a compiler reports for the word after following the `#line` directives.
int ReportedLine(const std::string& text, std::string_view word) {
  const int line = LineOfWord(text, word);
  if (line == 0) return 0;
  size_t at = 0;
  for (int i = 1; i < line; ++i) at = text.find('\n', at) + 1;
  const size_t directive = text.rfind("#line ", at);
  const std::string_view between = std::string_view(text).substr(directive, at - directive);
  return std::stoi(text.substr(directive + 6, 8)) +
         static_cast<int>(std::ranges::count(between, '\n')) - 1;
}

TEST(SplitProperty, EachWordReachesItsPartOnItsLine) {
  for (unsigned seed = 0; seed < 60; ++seed) {
    const std::string source = ProgramGenerator(seed).Generate();
    SCOPED_TRACE(fmt::format("seed {}:\n{}", seed, source));
    const auto parts = SplitForTest(source);
    ASSERT_TRUE(parts) << parts.error().message;
    const auto rejected = CheckDeviceCode(std::get<StrippedText>(StripText(parts->device.text)));
    ASSERT_FALSE(rejected) << rejected->why;
    TokenStore store;
    for (const SourceToken& token : Lex(source, store)) {
      const std::string_view word = token.text;
      if (!word.starts_with("in_") || word == "in_host") continue;  // A configuration is moved.
      const bool both = word.starts_with("in_both");
      EXPECT_EQ(ReportedLine(parts->host.units[0].text, word),
                both || word.starts_with("in_host") ? token.line : 0)
          << word;
      EXPECT_EQ(LineOfWord(parts->device.text, word),
                both || word.starts_with("in_device") ? token.line : 0)
          << word;
    }
  }
}

TEST(SplitProperty, DamagedSourcesGiveAnErrorOrOnlyGeneratedDirectives) {
  constexpr std::string_view kNoise[] = {
      "{",        ")", "<", "::", "#",      "\"",        "operator",
      "template", ";", "=", "~",  "struct", "namespace", "\n#include <x>\n"};
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::string source = ProgramGenerator(seed).Generate();
    std::mt19937 random(seed);
    for (int i = 0; i < 2; ++i)
      source.replace(random() % source.size(), random() % 4, kNoise[random() % std::size(kNoise)]);
    const auto parts = SplitForTest(source);
    if (!parts) {
      EXPECT_FALSE(parts.error().message.empty());
      continue;
    }
    EXPECT_THAT(parts->device.text, Not(HasSubstr("\n#"))) << source;
    EXPECT_THAT(parts->host.units[0].text, Not(HasSubstr("\n#include"))) << source;
  }
}

}  // namespace
}  // namespace warpsmith
