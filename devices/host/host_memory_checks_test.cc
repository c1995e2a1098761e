// Misaligned accesses and overruns of dynamic shared memory fault on the host device.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "devices/host/test_lane.h"

namespace warpsmith {
namespace {

using testing::StartsWith;

// One kernel that holds many accesses, so that a test compiles once. A run selects one access and
// gives it the integer `n`. The buffers `x` and `y` hold 100 floats, and start 16 bytes after a
// multiple of 32. `d` is dynamic shared memory, and `s` is a static shared array.
class AccessKernel {
 public:
  AccessKernel(const std::string& helpers, const std::vector<std::string>& accesses) {
    std::string cases;
    for (size_t i = 0; i < accesses.size(); ++i)
      cases += fmt::format("case {}: {{ {}; }} break;\n", i, accesses[i]);
    compiled_ = MustCompile(CandidateText("k", "1", "1", "x, y, access, n", helpers + R"(
__global__ void k(const float* x, float* y, int access, int n) {
  extern __shared__ float d[];
  __shared__ float s[64];
  switch (access) {
)" + cases + R"(}
  __syncthreads();
  y[99] = s[n & 63];
})",
                                          "bytes"));
  }

  // Returns the fault without its thread, or "none".
  [[nodiscard]] std::string Fault(size_t access, int n, int shared_bytes = 256) const {
    if (compiled_.binary.empty()) return "the kernel did not compile";
    TestLane lane;
    lane.Dim("access", static_cast<int64_t>(access)).Dim("n", n).Dim("bytes", shared_bytes);
    lane.Floats("x", std::vector<float>(100, 1.0F)).Output("y", Dtype::kFloat32, 100);
    const Outcome outcome = lane.Run(compiled_);
    const auto* fault = std::get_if<DeviceFault>(&outcome);
    if (fault == nullptr) return IsCorrect(outcome) ? "none" : Describe(outcome);
    return fault->code.substr(0, fault->code.find(", block ("));
  }

 private:
  CompiledCandidate compiled_;
};

constexpr const char* kAccessHelpers = R"(
#define AT(type, base) reinterpret_cast<type*>((char*)(base) + n)
struct alignas(32) Wide { float v[8]; };
struct View { float* p; };
template <class T> __device__ __noinline__ void put(T* p) { *p = T{}; }
__device__ __noinline__ float get(const View& view, int i) { return view.p[i]; }
__device__ __noinline__ float sum(const float4& v) { return v.x + v.y + v.z + v.w; }
)";

struct AlignedAccess {
  std::string code;
  int alignment = 0;
  std::string kind;
};

// Each access must pass at CUDA's alignment, and fault at half of it.
void ExpectAlignments(const std::vector<AlignedAccess>& accesses) {
  std::vector<std::string> codes;
  codes.reserve(accesses.size());
  for (const AlignedAccess& access : accesses) codes.push_back(access.code);
  const AccessKernel kernel(kAccessHelpers, codes);
  for (size_t i = 0; i < accesses.size(); ++i) {
    const auto& [code, alignment, kind] = accesses[i];
    EXPECT_EQ(kernel.Fault(i, alignment), "none") << code;
    EXPECT_THAT(
        kernel.Fault(i, alignment / 2),
        StartsWith(fmt::format("misaligned address: the {} needs {}-byte", kind, alignment)))
        << code;
  }
}

TEST(HostAlignment, EveryTypeHasItsAlignmentInCuda) {
  const std::map<int, std::vector<const char*>> types = {
      {2, {"half", "__nv_bfloat16", "short", "char2", "uchar2"}},
      {4,
       {"float", "float3", "int", "half2", "__half2_raw", "__nv_bfloat162", "char4", "uchar4",
        "short2", "ushort2"}},
      {8, {"double", "double3", "uint64_t", "float2", "int2", "uint2", "short4", "ushort4"}},
      {16,
       {"float4", "int4", "uint4", "double2", "double4", "long2", "ulong2", "longlong2",
        "ulonglong2", "longlong4", "double4_32a", "Wide"}}};
  std::vector<AlignedAccess> accesses;
  for (const auto& [alignment, names] : types) {
    for (const char* type : names) {
      accesses.push_back({fmt::format("*({0}*)y = *AT(const {0}, x)", type), alignment, "read"});
      accesses.push_back({fmt::format("*AT({0}, s) = *(const {0}*)x", type), alignment, "write"});
    }
  }
  ExpectAlignments(accesses);
}

TEST(HostAlignment, EveryFormOfAccessIsChecked) {
  std::vector<AlignedAccess> accesses = {
      {"float4 v = *AT(const float4, x); y[0] = fmaxf(v.y, v.w)", 16, "read"},
      {"y[0] = AT(const float2, x)->y", 8, "read"},
      {"y[0] = sum(reinterpret_cast<const float4&>(x[n / 4]))", 16, "read"},
      {"y[0] = __half22float2(*AT(half2, d)).x", 4, "read"},
      {"y[0] = *AT(volatile int, d)", 4, "read"},
      {"*AT(float4, y) = make_float4(0, 0, 0, 0)", 16, "write"},
      {"for (int i = 0; i < n; ++i) AT(float2, y)[i] = make_float2(i, i)", 8, "write"},
      {"put(AT(double, d))", 8, "write"},
      {"put(AT(int4, y))", 16, "write"},
      {"y[0] = load_vec<4>(x + n / 4)[1]", 16, "read"},
      {"y[0] = load_nc<8>(x + n / 4)[1]", 16, "read"},
      {"y[0] = load_cs<2>(AT(const half, x))[1]", 4, "read"},
      {"store_vec(s + n / 4, load_cg<2>(x))", 8, "write"},
      {"copy_async<4>(s, x + n / 4)", 16, "read"},
      {"copy_async<2>(d + n / 4, x + 1, false)", 8, "write"},
      {"atomicAdd(AT(float, y), 1.0f)", 4, "atomic"},
      {"atomicAdd(AT(half2, y), half2(half(1), half(1)))", 4, "atomic"},
      {"atomicAdd(AT(float4, y), float4{})", 16, "atomic"},
      {"atomicMax_block(AT(int, s), 1)", 4, "atomic"},
      {"atomicCAS(AT(unsigned short, d), 1, 2)", 2, "atomic"},
      {"atomicCAS(AT(unsigned long long, d), 1, 2)", 8, "atomic"}};
  for (const char* load : {"__ldg", "__ldca", "__ldcg", "__ldcs", "__ldlu", "__ldcv"})
    accesses.push_back({fmt::format("y[0] = {}(AT(const float4, x)).z", load), 16, "read"});
  for (const char* store : {"__stwb", "__stcg", "__stcs", "__stwt"})
    accesses.push_back({fmt::format("{}(AT(float2, y), float2{{}})", store), 8, "write"});
  ExpectAlignments(accesses);
}

TEST(HostAlignment, TheFaultNamesTheMemory) {
  const AccessKernel kernel("",
                            {"y[0] = ((const float4*)(x + 5))->x", "*(float4*)&s[2] = float4{}"});
  EXPECT_EQ(kernel.Fault(0, 0),
            "misaligned address: the read needs 16-byte alignment: argument 0 (x), byte offset 20");
  EXPECT_EQ(kernel.Fault(1, 0),
            "misaligned address: the write needs 16-byte alignment: shared memory, 8 bytes past an "
            "aligned address");
}

TEST(HostAlignment, AccessesThatWorkOnAGpuPass) {
  const std::vector<std::string> accesses = {
      "auto* p = (const float4*)(x + n); y[0] = (uintptr_t)p % 16 == 0 ? p->x : x[n]",
      "float4 v; memcpy(&v, x + n, 16); memcpy(y + n, &v, 16)",
      "half odd[1], h[4]; put(odd); put((uint2*)h); y[0] = h[n]",
      "__shared__ char odd[3]; __shared__ half h[4]; put(odd); put((uint2*)h); y[0] = h[n]",
      "float r[8] = {}; ((float4*)r)[n] = *(const float4*)x; y[0] = r[5]",
      "struct __attribute__((packed)) P { char c; int i; }; y[0] = AT(const P, x)->i",
      "((Wide*)y)[n] = ((const Wide*)x)[n]"};
  const AccessKernel kernel(kAccessHelpers, accesses);
  for (size_t i = 0; i < accesses.size(); ++i) EXPECT_EQ(kernel.Fault(i, 1), "none") << accesses[i];
}

TEST(HostDynamicSharedMemory, AnAccessMustEndWithinThePlansSize) {
  struct SizedAccess {
    std::string code;
    int bytes = 0;
    std::string kind;
  };
  // Each access is at byte offset n.
  const std::vector<SizedAccess> accesses = {
      {"d[n / 4] = x[0]", 4, "write"},
      {"y[0] = d[n / 4]", 4, "read"},
      {"y[0] = d[8]", 4, "read"},
      {"extern __shared__ char bytes[]; y[0] = bytes[n]", 1, "read"},
      {"*(float4*)y = *AT(float4, d)", 16, "read"},
      {"for (int i = 0; i <= n / 4; ++i) d[i] = x[i]", 4, "write"},
      {"y[0] = (x[0] > 0 ? d : s)[n / 4]", 4, "read"},
      {"y[0] = get(View{d}, n / 4) + get(View{s}, 63) + get(View{y}, 99)", 4, "read"},
      {"put(AT(double, d))", 8, "write"},
      {"y[0] = *(float*)(((uintptr_t)d + n + 15) / 16 * 16)", 4, "read"},
      {"memset(d + 8, 0, n - 29)", 3, "write"},
      {"copy_async<4>(d + n / 4, x)", 16, "write"},
      {"atomicAdd(d + n / 4, 1.0f)", 4, "atomic"},
      {"atomicOr(AT(int, d), 1)", 4, "atomic"},
      {"y[0] = atomicCAS(AT(int, d), 1, 2)", 4, "atomic"}};
  std::vector<std::string> codes;
  codes.reserve(accesses.size());
  for (const SizedAccess& access : accesses) codes.push_back(access.code);
  const AccessKernel kernel(kAccessHelpers, codes);
  for (size_t i = 0; i < accesses.size(); ++i) {
    const auto& [code, bytes, kind] = accesses[i];
    EXPECT_EQ(kernel.Fault(i, 32, 32 + bytes), "none") << code;
    EXPECT_EQ(kernel.Fault(i, 32, 31 + bytes),
              fmt::format("illegal memory access: out-of-range {} of {} bytes in dynamic shared "
                          "memory: byte offset 32, but the plan's `shared` is {}",
                          kind, bytes, 31 + bytes))
        << code;
    EXPECT_THAT(kernel.Fault(i, 32, 0), StartsWith("illegal memory access")) << code;
  }
  EXPECT_THAT(kernel.Fault(0, -4), testing::HasSubstr("byte offset -4,"));
  EXPECT_THAT(kernel.Fault(1, 1 << 24), testing::HasSubstr("byte offset 16777216,"));
}

TEST(HostDynamicSharedMemory, EachLaunchHasItsOwnSize) {
  TestLane lane(2);
  lane.Output("y", Dtype::kFloat32, 4);
  const Outcome outcome = lane.Run(R"(/* warpsmith
launches:
  - {kernel: k, grid: 4, block: 8, shared: 32, args: y}
  - {kernel: k, grid: 1, block: 8, shared: 28, args: y}
*/
extern "C" __global__ void k(float* y) {
  extern __shared__ float d[];
  d[threadIdx.x] = 1;
  __syncthreads();
  y[blockIdx.x] = d[0];
})");
  EXPECT_THAT(Describe(outcome),
              testing::HasSubstr("is 28, block (0,0,0) thread (7,0,0), launch 2"));
}

}  // namespace
}  // namespace warpsmith
