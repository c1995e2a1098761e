#include "devices/host/random_kernel.h"

#include <random>
#include <string_view>
#include <vector>

namespace warpsmith {
namespace {

using Choices = std::vector<std::string_view>;

// In a template, $ and a letter stand for a random expansion of that letter's rule.
const Choices kFrames = {"const T i = block + rank; if (i < n) { $B }",
                         "const T i = block + rank; if (i >= n) return; $B",
                         "for (T i = block + rank; i < n; i += gridDim.x * threads) { $B }",
                         "for (T row = blockIdx.x; row * cols < n; row += gridDim.x)\n"
                         "for (T col = rank; col < cols; col += threads) {\n"
                         "const T i = row * cols + col; if (i >= n) break; $B }"};
const Choices kIndexTypes = {"int", "unsigned", "long", "size_t"};
const Choices kBodies = {
    "float f = x[i], g = 1; int j = k[i], u = cols, r = 0; T a = i;\n$S $S $S $S\n"
    "y[i] = f + g; z[4 * i] = j; z[4 * i + 1] = u + r + a;",
    "float f = x[i], g = 0; int j = i, u = 2, r = 0; T a = i;\n$S $S $S\n"
    "y[i] = f - g; ((int4*)z)[i] = make_int4(j, u, r, a);",
    "const float4 v = ((const float4*)x)[i]; const int2 w = ((const int2*)k)[i];\n"
    "float f = v.x - v.z, g = v.y * v.w; int j = w.x, u = 1, r = w.y; T a = i;\n$S $S $S\n"
    "y[i] = f * g; c[i] = j + u + r + a;",
    "const auto v = load_vec<4>(x + 4 * i); auto w = load_vec<4>(k + 4 * i);\n"
    "float f = v[0] - v[2], g = v[1] * v[3]; int j = w[1], u = 3, r = 0; T a = i;\n$S $S\n"
    "for (int t = 0; t < 4; ++t) w[t] += j * t + r;\n"
    "y[i] = f + g + u + a; store_vec(z + 4 * i, w);"};
// Each index is in [0, n).
const Choices kIndices = {"i",        "i",        "i",      "a",      "a",      "n - 1 - i",
                          "i % cols", "i / cols", "i >> 3", "i & 15", "i % 10", "cols - 1"};
const Choices kLeafFloats = {"f", "f", "g", "x[$A]", "x[$A]", "0.375f", "float(cols)"};
const Choices kFloats = {"($F + $F)",
                         "($F - $F)",
                         "($F * $F)",
                         "($F / $F)",
                         "fmaxf($F, $F)",
                         "($C ? $F : $F)",
                         "sqrtf(fabsf($F))",
                         "float($I)",
                         "fmaf($F, $F, $F)",
                         "floorf($F)",
                         "-($F)",
                         "tanhf($F)",
                         "(i > 0 ? x[i - 1] : $F)",
                         "(x[2 * i + 1] - x[3 * i] * x[4 * i])",
                         "(i + 1 < n ? x[3 * n + i + 1] : $F)"};
const Choices kLeafInts = {"j", "j", "u", "r", "int(i)", "int($A)", "k[$A]", "h[$A]", "cols", "5"};
const Choices kInts = {"($I + $I)",
                       "($I * $I)",
                       "($I ^ $I)",
                       "min($I, $I)",
                       "($I >> ($I & 31))",
                       "($I << 3)",
                       "($I / 7)",
                       "int($F)",
                       "short($I)",
                       "uchar($I + $I)",
                       "int($C)",
                       "($C ? $I : $I)",
                       "((int(i) - 20) % cols)",
                       "(int(i) / -cols)",
                       "int(unsigned($I) >> 2)"};
// These expressions halve the lanes, or run lane by lane.
const Choices kCostly = {"f = f * 0.1 + $F;",
                         "j = int(long($I) * $I >> 13);",
                         "g += x[unsigned($I) % n];",
                         "if (j & 3) j = $I / (j & 3);",
                         "g = fmodf($F, 3.0f);",
                         "j += int(long(int(i) + 0x7ffffff5) >> 20);",
                         "f += float(unsigned($I)); j ^= unsigned($F);",
                         "g = __half2float(__float2half($F));"};
const Choices kConditions = {"$F < $F",  "$F >= 0",       "$I < $I",      "($I & 1) != 0",
                             "cols > 9", "u > 2",         "i % cols < 3", "(i / cols & 1) != 0",
                             "r == 1",   "rank % 16 == 5"};
const Choices kLogic = {"($c)", "($c)", "($c && $c)", "($c || $c)", "(($c) != ($c))"};
const Choices kLeafStatements = {"f = $F;",    "f = $F;",    "g += $F;",      "j = $I;",
                                 "j += $I;",   "a = $A;",    "u = i / cols;", "u += 1;",
                                 "y[i] = $F;", "c[i] = $I;", "g += y[i];",    "c[i] += 1;"};
const Choices kStatements = {"if ($C) { $S $S }",
                             "if ($C) { $S } else { $S $S }",
                             "if ($C) return;",
                             "$X",
                             "for (int t = 0; t < $N; ++t) { f += x[t * n + i]; r = t; $S $J $S }",
                             "for (int t = 0; t < $N; ++t) { $J g = g * x[i] + t; $S u += 2; }"};
// Each trip count is at most 4.
const Choices kTripCounts = {"cols % 5", "n % 3 + 2", "(j & 3)", "(u & 3)", "(i / cols & 3) + 1"};
const Choices kJumps = {"", "", "if ($C) break;", "if ($C) continue;", "if ($C) { $S break; }"};

class Generator {
 public:
  explicit Generator(uint32_t seed) : random_(seed) {}

  std::string Expand(std::string_view pattern, int statement_depth, int expression_depth) {
    std::string out;
    for (size_t i = 0; i < pattern.size(); ++i) {
      if (pattern[i] != '$') {
        out += pattern[i];
        continue;
      }
      const char rule = pattern[++i];
      const bool statement = rule == 'S';
      const bool expression = rule == 'F' || rule == 'I';
      const int depth = statement ? statement_depth : expression_depth;
      const Choices& choices = Rule(rule, depth >= 2 || random_() % 2 == 0);
      out += Expand(choices[random_() % choices.size()], statement_depth + statement,
                    expression_depth + expression);
      if (statement) out += '\n';
    }
    return out;
  }

 private:
  static const Choices& Rule(char rule, bool leaf) {
    switch (rule) {
      case 'K': return kFrames;
      case 'T': return kIndexTypes;
      case 'B': return kBodies;
      case 'A': return kIndices;
      case 'F': return leaf ? kLeafFloats : kFloats;
      case 'I': return leaf ? kLeafInts : kInts;
      case 'X': return kCostly;
      case 'c': return kConditions;
      case 'C': return kLogic;
      case 'N': return kTripCounts;
      case 'J': return kJumps;
      default: return leaf ? kLeafStatements : kStatements;
    }
  }

  std::mt19937 random_;
};

}  // namespace

std::string RandomKernel(const std::string& name, uint32_t seed) {
  return "__global__ void " + name +
         Generator(seed).Expand(
             "(const float* x, const int* k, const short* h, float* y, int* z, char* c, int n, "
             "int cols) {\nusing T = $T;\n"
             "const T threads = blockDim.x * blockDim.y, block = blockIdx.x * threads;\n"
             "const T rank = threadIdx.y * blockDim.x + threadIdx.x;\n$K\n}\n",
             0, 0);
}

}  // namespace warpsmith
