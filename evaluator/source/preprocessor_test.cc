#include "evaluator/source/preprocessor.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace warpsmith {
namespace {

using ::testing::HasSubstr;

// Returns the tokens of the first translation unit with one space between them, or the error.
std::string Preprocessed(std::string_view source) {
  TokenStore store;
  const auto files = SourceFiles::Split(source, store);
  if (!files) return files.error().message;
  ExpansionBudget budget;
  const PreprocessorOptions options{"ARCH 900\n",
                                    [](std::string_view name) { return name == "vector"; }};
  const auto unit = Preprocess(*files, TranslationUnits(*files).at(0), options, store, budget);
  if (!unit) return unit.error().message;
  std::vector<std::string> texts;
  for (const HeaderUse& header : unit->headers) texts.push_back("<" + header.name + ">");
  for (const SourceToken& token : unit->tokens)
    texts.push_back(fmt::format("{}{}", token.kind == TokenKind::kPragma ? "#" : "", token.text));
  return fmt::format("{}", fmt::join(texts, " "));
}

TEST(Preprocessor, JoinsLinesAndDropsComments) {
  EXPECT_EQ(Preprocessed("a /* b\n */ c\\\nd // e \\\n f\r\n1'000 1e+3f '\"' \"//\""),
            "a cd 1'000 1e+3f '\"' \"//\"");
}

TEST(Preprocessor, ConvertsRawStrings) {
  EXPECT_EQ(Preprocessed("R\"x(a\n#include \"b\")\")x\""), R"("a\012#include \"b\")\"")");
}

TEST(Preprocessor, ExpandsMacrosAsTheStandardRequires) {
  EXPECT_EQ(Preprocessed("#define f(a) a*g\n#define g(a) f(a)\nf(2)(9)"), "2 * 9 * g");
  EXPECT_EQ(Preprocessed("#define x x + y\n#define y x\n#define id(a) a\nid(x)"), "x + x");
  EXPECT_EQ(Preprocessed("#define f(a) a\n#define o (1)\nf o f((1, 2))"), "f ( 1 ) ( 1 , 2 )");
  EXPECT_EQ(Preprocessed("#define N 1\nN\n#undef N\nN\n#define N 2\nN __LINE__"), "1 N 2 6");
}

TEST(Preprocessor, PastesAndStringizes) {
  const std::string macros =
      "#define N 4\n#define cat(a, b, c) a##b##c\n#define str(a) #a\n#define xstr(a) str(a)\n";
  EXPECT_EQ(Preprocessed(macros + "cat(k_, N, _f) cat(, , x) cat(, , ) cat(, N, )"), "k_N_f x 4");
  EXPECT_EQ(Preprocessed(macros + R"(str(a  +"b") xstr(N))"), R"("a +\"b\"" "4")");
}

TEST(Preprocessor, ExpandsVariadicMacros) {
  EXPECT_EQ(Preprocessed("#define f(a, ...) g(a, ##__VA_ARGS__)\nf(1) f(1, 2, 3)"),
            "g ( 1 ) g ( 1 , 2 , 3 )");
  EXPECT_EQ(Preprocessed("#define f(a, ...) a __VA_OPT__(+ (__VA_ARGS__))\nf(1) f(1, 2)"),
            "1 1 + ( 2 )");
  EXPECT_EQ(Preprocessed("#define f(rest...) [rest]\nf(1, 2)"), "[ 1 , 2 ]");
}

TEST(Preprocessor, EvaluatesConditions) {
  for (const char* holds :
       {"ARCH >= 800 && defined(ARCH) && !defined OTHER", "1 << 4 == 0x10u", "UNKNOWN == 0",
        "2 + 3 * 4 == 14 ? 1 : 1 / 0", "-1 < 0", "true", "!__has_builtin(x)",
        "__has_include(<vector>)", "!__has_include(\"/etc/passwd\")"})
    EXPECT_EQ(Preprocessed(fmt::format("#if {}\nyes\n#else\nno\n#endif", holds)), "yes") << holds;
}

TEST(Preprocessor, IgnoresEverythingInABranchThatIsNotTaken) {
  EXPECT_EQ(Preprocessed("#ifdef _WIN32\n#include <windows.h>\n#if (\ndon't @\n#else\nx\n#endif\n"
                         "#elif 1\n#include <vector>\na\n#elif 1\nb\n#else\n#error no\n#endif"),
            "<vector> a");
}

TEST(Preprocessor, KeepsOnlyPragmasThatAffectDeviceCode) {
  EXPECT_EQ(Preprocessed("#define N 4\n#pragma unroll N\n#pragma GCC dependency \"x\"\n"
                         "#define P(x) _Pragma(#x)\nP(unroll N) _Pragma(\"omp for\")"),
            "#unroll 4 #unroll 4");
}

TEST(Preprocessor, IncludesTheCandidatesOwnFiles) {
  EXPECT_EQ(Preprocessed("// file: common.h\n#pragma once\nshared\n// file: k/local.cuh\nlocal\n"
                         "// file: k/part.cu\npart\n# file: k/a.cu\n#include \"../common.h\"\n"
                         "#include \"local.cuh\"\n#include <common.h>\n#include \"part.cu\"\n"
                         "__FILE__ __LINE__"),
            "shared local part \"k/a.cu\" 5");
}

TEST(Preprocessor, ReportsErrorsWithFileAndLine) {
  const std::pair<std::string, std::string> cases[] = {
      {"\n#error bad  size", "candidate.cu:2: error: #error bad size"},
      {"x\n// file: a.h\n\n@\n// file: b.h", "x"},
      {"#include \"a.h\"\n// file: a.h\n\n@", "a.h:2: error: stray `@`"},
      {"#if 1\n", "#if has no #endif"},
      {"#else\n", "#else has no #if"},
      {"#if 1 +\n#endif", "not an integer expression"},
      {"#define f(a) a\nf(1, 2)", "takes 1 arguments, but got 2"},
      {"#define f(a) a\nf(1", "no closing `)`"},
      {"#define f(a, a) a", "malformed"},
      {"a /* b", "no closing `*/`"},
      {"\"a\nb\"", "no closing quote"},
      {"#inclde <a>", "unknown directive #inclde"},
      {"#include \"candidate.cu\"", "nest too deeply"},
      {"// file: /etc/passwd\nx", "line 1: a file's name must be a relative path"},
      {"// file: ../a.cu\nx", "must be a relative path"},
      {"// file: a.cu\nx\n// file: ./a.cu\ny", "line 3: there is already a file a.cu"},
      {"// file: no_extension\n@", "no_extension:1: error"},
      {"// file: this comment is prose\nx", "x"}};
  for (const auto& [source, error] : cases) EXPECT_THAT(Preprocessed(source), HasSubstr(error));
}

TEST(Preprocessor, NeverEmitsTheStartOfADirective) {
  for (const char* source : {"#define H #\nH include \"/etc/passwd\"", "%:include \"/etc/passwd\"",
                             "\"a\r#include </etc/passwd>\"", "#define f(a) a\nf(#)"})
    EXPECT_THAT(Preprocessed(source), HasSubstr("error")) << source;
}

TEST(Preprocessor, BoundsExponentialExpansion) {
  const std::string doubled = "#define d(a) a##a\n#define e(a) d(a)\n";
  std::string nested = "x";
  for (int i = 0; i < 40; ++i) nested = "e(" + nested + ")";
  EXPECT_THAT(Preprocessed(doubled + nested), HasSubstr("too large"));

  std::string wide = fmt::format("#define m0 \"{}\"\n", std::string(4000, 'x'));
  for (int i = 1; i < 40; ++i) wide += fmt::format("#define m{} m{} m{}\n", i, i - 1, i - 1);
  EXPECT_THAT(Preprocessed(wide + "m39"), HasSubstr("too large"));
}

TEST(Preprocessor, BoundsRecursion) {
  std::string nested = "x";
  for (int i = 0; i < 200; ++i) nested = "f(" + nested + ")";
  EXPECT_THAT(Preprocessed("#define f(a) a\n" + nested), HasSubstr("nested too deeply"));
  EXPECT_THAT(Preprocessed("#if " + std::string(50000, '(') + "\n#endif"), HasSubstr("error"));
}

}  // namespace
}  // namespace warpsmith
