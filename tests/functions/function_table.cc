#include "tests/functions/function_table.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/random.h"
#include "common/model/outcomes/outcome.h"
#include "devices/cuda/nvrtc_compiler.h"
#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

constexpr size_t kThreads = 256;
constexpr size_t kCallsAtOnce = 120;  // of one candidate

// Bits of a floating number: zeros, subnormal numbers, powers of two, halves, infinities, NaN.
uint64_t DrawNumber(Random& random, int exponent_bits, int digits) {
  const int bias = (1 << (exponent_bits - 1)) - 1;
  const int powers[] = {-bias, 1 - bias, -4, -1, -1, 0, 0, 1, 1, 2, 5, 9, 31, 63, bias, bias + 1};
  const uint64_t all = (uint64_t{1} << digits) - 1;
  const int power = std::min(powers[random.Below(16)], bias + 1);
  const uint64_t kinds[] = {0, all << (digits - 3) & all, all, all};
  const uint64_t low = random.Bits64() & kinds[random.Below(4)];
  const uint64_t high = random.Below(2) << exponent_bits | static_cast<uint64_t>(power + bias);
  return high << digits | low;
}

// Small numbers, powers of two and their neighbours, words of bytes that are edges, any bits.
uint64_t DrawWhole(Random& random) {
  const uint64_t small = random.Below(40), power = uint64_t{1} << random.Below(64);
  const uint64_t edges[] = {0, 1, 127, 128, 255};
  uint64_t bytes = 0;
  for (int i = 0; i < 8; ++i) bytes = bytes << 8 | edges[random.Below(5)];
  const uint64_t kinds[] = {small, 0 - small, power, power - 1, bytes, bytes, random.Bits64()};
  return kinds[random.Below(7)];
}

std::vector<Draw> Draws() {
  Random random(7);
  std::vector<Draw> draws(kThreads);
  for (Draw& draw : draws)
    for (size_t at = 0; at < 4; ++at) {
      draw.f[at] = std::bit_cast<float>(static_cast<uint32_t>(DrawNumber(random, 8, 23)));
      draw.d[at] = std::bit_cast<double>(DrawNumber(random, 11, 52));
      draw.m[at] = DrawWhole(random);
      draw.h[at] = static_cast<uint16_t>(DrawNumber(random, 5, 10));
      draw.b[at] = static_cast<uint16_t>(DrawNumber(random, 8, 7));
    }
  return draws;
}

constexpr char kKernel[] = R"(
template <typename T> __device__ Word same(T x) { return static_cast<Word>(x); }
__device__ Word same(float x) { return x != x ? 0x7fffffffu : __float_as_uint(x); }
__device__ Word same(double x) { return x != x ? ~0ull >> 1 : (Word)__double_as_longlong(x); }
__device__ Word same(__half x) { return x != x ? 0x7fff : __half_as_ushort(x); }
__device__ Word same(__nv_bfloat16 x) { return x != x ? 0x7fff : __bfloat16_as_ushort(x); }
__device__ Word same(__half2 v) { return same(v.x) | same(v.y) << 16; }
__device__ Word same(__nv_bfloat162 v) { return same(v.x) | same(v.y) << 16; }
__device__ Word same(float2 v) { return same(v.x) | same(v.y) << 32; }
template <typename T> __device__ Word near(T x) {
  return (Word)__double_as_longlong(static_cast<double>(static_cast<float>(x)));
}
__device__ Word near(double x) { return (Word)__double_as_longlong(x); }
template <typename T> __device__ T* held() {
  __shared__ ulonglong2 cells[256];
  return reinterpret_cast<T*>(&cells[threadIdx.x]);
}
template <typename T> __device__ T* holds(T value) {
  *held<T>() = value;
  return held<T>();
}
#define ALL(type, name, from)                                                  \
  [[maybe_unused]] const type name = from[0], name##1 = from[1], name##2 = from[2], \
                              name##3 = from[3]
__global__ void probe(const float* fs, const double* ds, const Word* ms, const __half* hs,
                      const __nv_bfloat16* bs, Word* out) {
  const int at = threadIdx.x * 4;
  fs += at; ds += at; ms += at; hs += at; bs += at;
  ALL(float, f, fs); ALL(double, d, ds); ALL(int, i, ms); ALL(unsigned, u, ms);
  ALL(long long, l, ms); ALL(Word, m, ms); ALL(__half, h, hs); ALL(__nv_bfloat16, b, bs);
  [[maybe_unused]] const __half2 hh(h, h1), hh1(h2, h3), hh2(h1, h2);
  [[maybe_unused]] const __nv_bfloat162 bb(b, b1), bb1(b2, b3), bb2(b1, b2);
  [[maybe_unused]] float f_out, f_out1;
  [[maybe_unused]] double d_out, d_out1;
  [[maybe_unused]] int i_out;
  [[maybe_unused]] bool p_out, p_out1;
  Word result = 0;
  switch (blockIdx.x) {
)";

bool IsNear(double got, double expected, double tolerance) {
  if (std::isnan(expected)) return std::isnan(got);
  if (got == expected) return true;
  return std::fabs(got - expected) <= tolerance * (std::fabs(expected) + 1e-300);
}

std::string ArgumentsText(const Draw& draw) {
  return fmt::format("f {} {} {}, d {} {} {}, m {:x} {:x} {:x}, h {:x} {:x} {:x}, b {:x} {:x} {:x}",
                     draw.f[0], draw.f[1], draw.f[2], draw.d[0], draw.d[1], draw.d[2], draw.m[0],
                     draw.m[1], draw.m[2], draw.h[0], draw.h[1], draw.h[2], draw.b[0], draw.b[1],
                     draw.b[2]);
}

template <typename T, size_t N>
std::vector<T> Column(const std::vector<Draw>& draws, std::array<T, N> Draw::*member) {
  std::vector<T> column;
  for (const Draw& draw : draws)
    column.insert(column.end(), (draw.*member).begin(), (draw.*member).end());
  return column;
}

}  // namespace

void FunctionTable::Check(const std::string& includes) const {
  for (size_t begin = 0; begin < calls_.size(); begin += kCallsAtOnce)
    CheckSome(begin, std::min(begin + kCallsAtOnce, calls_.size()), includes);
}

void FunctionTable::CheckSome(size_t begin, size_t end, const std::string& includes) const {
  const auto draws = Draws();
  std::string code = includes + "typedef unsigned long long Word;" + kKernel;
  for (size_t i = begin; i < end; ++i)
    code += fmt::format("    case {}: result = {}({}); break;\n", i - begin, calls_[i].kind,
                        calls_[i].text);
  code += "  }\n  out[blockIdx.x * 256 + threadIdx.x] = result;\n}\n";

  const size_t count = end - begin;
  const std::string text =
      CandidateText("probe", std::to_string(count), "256", "f, d, m, h, b, out", code);
  const CompileReply on_gpu = NvrtcCompiler().Compile(
      {.text = text, .device_kind = DeviceKind::kCuda, .architecture = "sm_90a"});
  if (const auto* refused = std::get_if<Outcome>(&on_gpu.result);
      refused && !IsInfrastructure(*refused))
    ADD_FAILURE() << "for a GPU: " << Describe(*refused);

  TestLane lane;
  lane.Input("f", Dtype::kFloat32, Column(draws, &Draw::f))
      .Input("d", Dtype::kFloat64, Column(draws, &Draw::d))
      .Input("m", Dtype::kInt64, Column(draws, &Draw::m))
      .Input("h", Dtype::kFloat16, Column(draws, &Draw::h))
      .Input("b", Dtype::kBFloat16, Column(draws, &Draw::b))
      .Output("out", Dtype::kInt64, static_cast<int64_t>(count * kThreads));
  const Outcome outcome = lane.Run(text);
  ASSERT_TRUE(IsCorrect(outcome)) << Describe(outcome);
  const auto results = lane.Get<uint64_t>("out");
  for (size_t i = begin; i < end; ++i)
    for (size_t t = 0; t < kThreads; ++t) {
      const Call& call = calls_[i];
      const uint64_t got = results[(i - begin) * kThreads + t], expected = call.expected(draws[t]);
      const double got_number = std::bit_cast<double>(got);
      const double expected_number = std::bit_cast<double>(expected);
      if (call.kind == "same" ? got == expected
                              : IsNear(got_number, expected_number, call.tolerance))
        continue;
      ADD_FAILURE() << call.text << " = "
                    << (call.kind == "same"
                            ? fmt::format("{:#x}, expected {:#x}", got, expected)
                            : fmt::format("{:.17g}, expected {:.17g}", got_number, expected_number))
                    << "; " << ArgumentsText(draws[t]);
      break;
    }
}

}  // namespace warpsmith
