// The fake driver follows the descriptions in cuda.h, and uses host memory as device memory.
#include "devices/cuda/bound_steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstring>

#include "devices/cuda/step_arguments.h"

namespace warpsmith {
namespace {

struct FakeDevice {
  std::vector<size_t> parameter_sizes;
  std::vector<std::string> parameters;
  std::map<CUlaunchAttributeID, CUlaunchAttributeValue> attributes;
  std::map<const char*, std::vector<char>> pinned;
  int encoded_maps = 0;

  bool IsPinned(const void* pointer) const {
    const auto* at = static_cast<const char*>(pointer);
    return std::ranges::any_of(pinned, [&](const auto& entry) {
      return at >= entry.first && at < entry.first + entry.second.size();
    });
  }
};
FakeDevice fake_device;

char* HostPointer(CUdeviceptr address) {
  return reinterpret_cast<char*>(address);  // NOLINT(performance-no-int-to-ptr)
}

Driver FakeTransfers() {
  Driver driver;
  driver.cuMemHostAlloc = [](void** pointer, size_t bytes, unsigned) {
    std::vector<char> memory(bytes);
    char* start = memory.data();
    *pointer = start;
    fake_device.pinned.emplace(start, std::move(memory));
    return CUDA_SUCCESS;
  };
  driver.cuMemFreeHost = [](void* pointer) {
    EXPECT_EQ(fake_device.pinned.erase(static_cast<char*>(pointer)), 1U);
    return CUDA_SUCCESS;
  };
  driver.cuMemsetD8Async = [](CUdeviceptr to, unsigned char value, size_t bytes, CUstream) {
    std::memset(HostPointer(to), value, bytes);
    return CUDA_SUCCESS;
  };
  driver.cuMemsetD2D8Async = [](CUdeviceptr to, size_t pitch, unsigned char value, size_t width,
                                size_t height, CUstream) {
    for (size_t y = 0; y < height; ++y) std::memset(HostPointer(to + y * pitch), value, width);
    return CUDA_SUCCESS;
  };
  driver.cuMemcpyDtoDAsync = [](CUdeviceptr to, CUdeviceptr from, size_t bytes, CUstream) {
    std::memcpy(HostPointer(to), HostPointer(from), bytes);
    return CUDA_SUCCESS;
  };
  driver.cuMemcpyHtoDAsync = [](CUdeviceptr to, const void* from, size_t bytes, CUstream) {
    EXPECT_TRUE(fake_device.IsPinned(from));
    std::memcpy(HostPointer(to), from, bytes);
    return CUDA_SUCCESS;
  };
  driver.cuMemcpy3DAsync = [](const CUDA_MEMCPY3D* copy, CUstream) {
    if (copy->srcPitch < copy->WidthInBytes || copy->dstPitch < copy->WidthInBytes ||
        copy->srcHeight < copy->Height || copy->dstHeight < copy->Height || copy->Depth != 1)
      return CUDA_ERROR_INVALID_VALUE;
    const bool host = copy->srcMemoryType == CU_MEMORYTYPE_HOST;
    EXPECT_EQ(host, fake_device.IsPinned(copy->srcHost));
    const char* from =
        host ? static_cast<const char*>(copy->srcHost) : HostPointer(copy->srcDevice);
    for (size_t y = 0; y < copy->Height; ++y)
      std::memcpy(HostPointer(copy->dstDevice + y * copy->dstPitch), from + y * copy->srcPitch,
                  copy->WidthInBytes);
    return CUDA_SUCCESS;
  };
  return driver;
}

Driver FakeDriver() {
  Driver driver = FakeTransfers();
  driver.cuLaunchKernelEx = [](const CUlaunchConfig* config, CUfunction, void** values, void**) {
    fake_device.parameters.clear();
    for (const size_t size : fake_device.parameter_sizes)
      fake_device.parameters.emplace_back(static_cast<const char*>(*values++), size);
    fake_device.attributes.clear();
    for (const CUlaunchAttribute& attribute : std::span(config->attrs, config->numAttrs))
      fake_device.attributes[attribute.id] = attribute.value;
    return CUDA_SUCCESS;
  };
  driver.cuTensorMapEncodeTiled = [](CUtensorMap* map, CUtensorMapDataType, cuuint32_t rank,
                                     void* address, const cuuint64_t* shape,
                                     const cuuint64_t* strides, const cuuint32_t* box,
                                     const cuuint32_t*, CUtensorMapInterleave,
                                     CUtensorMapSwizzle swizzle, CUtensorMapL2promotion,
                                     CUtensorMapFloatOOBfill) {
    if (reinterpret_cast<uintptr_t>(map) % 64 != 0 || (rank > 1 && strides[0] % 16 != 0))
      return CUDA_ERROR_INVALID_VALUE;
    ++fake_device.encoded_maps;
    *map = {{reinterpret_cast<uintptr_t>(address), rank, shape[0], strides[0], box[0], swizzle}};
    return CUDA_SUCCESS;
  };
  return driver;
}

ResolvedArgument PointerInto(int32_t buffer, int64_t offset = 0) {
  return {.buffer = buffer, .type = ParameterType::kPointer, .offset = offset};
}

ResolvedArgument AggregateOf(std::string bytes) {
  return {.type = ParameterType::kAggregate, .aggregate = std::move(bytes)};
}

uint64_t WordAt(const std::string& bytes, size_t at) {
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + at, sizeof(word));
  return word;
}

EmbeddedTensorMap TileMap(uint32_t at) {
  return {.at = at,
          .buffer = 1,
          .offset = 32,
          .shape = {64, 8},
          .stride_bytes = {256},
          .box = {16, 4},
          .element_strides = {1, 1},
          .swizzle = CU_TENSOR_MAP_SWIZZLE_64B};
}

class BoundStepsTest : public testing::Test {
 protected:
  BoundStepsTest() {
    fake_device = {};
    plan_.buffers.resize(2);
  }

  CudaResult<std::unique_ptr<BoundSteps>> Bind(const std::vector<uint64_t>& addresses) {
    EXPECT_EQ(MalformedStep(plan_, 1), std::nullopt);
    return BoundSteps::Create(driver_, plan_, symbols_, addresses);
  }

  void Run(const std::vector<uint64_t>& addresses) {
    auto steps = Bind(addresses);
    ASSERT_TRUE(steps.has_value());
    for (size_t i = 0; i < plan_.launches.size(); ++i)
      ASSERT_TRUE((*steps)->Enqueue(i).has_value());
  }

  void AddTransfer(StepKind kind, ResolvedArgument to, ResolvedArgument from, Transfer transfer) {
    plan_.launches.push_back({.arguments = {std::move(to), std::move(from)},
                              .kind = kind,
                              .transfer = std::move(transfer)});
  }

  static uint64_t AddressOf(std::string& memory) {
    return reinterpret_cast<uintptr_t>(memory.data());
  }

  Driver driver_ = FakeDriver();
  ResolvedPlan plan_;
  ModuleSymbols symbols_{.kernels = {nullptr}};
};

TEST_F(BoundStepsTest, PassesOffsetsNullPointersAndScalars) {
  plan_.launches = {{.arguments = {PointerInto(1, 24),
                                   PointerInto(-1),
                                   {.type = ParameterType::kInt16, .bits = {'a', 'b', 'c'}}}}};
  fake_device.parameter_sizes = {8, 8, 2};
  Run({0x1000, 0x2000});
  EXPECT_EQ(WordAt(fake_device.parameters[0], 0), 0x2018U);
  EXPECT_EQ(WordAt(fake_device.parameters[1], 0), 0U);
  EXPECT_EQ(fake_device.parameters[2], "ab");
  EXPECT_TRUE(fake_device.attributes.empty());
}

TEST_F(BoundStepsTest, RelocatesAnAggregateOncePerBufferSet) {
  ResolvedArgument aggregate = AggregateOf(std::string(160, 'x'));
  aggregate.pointers = {{.at = 8, .buffer = 0, .offset = 4}};
  aggregate.tensor_maps = {TileMap(24)};
  plan_.launches = {{.arguments = {aggregate}}};
  fake_device.parameter_sizes = {160};
  auto first = Bind({0x1000, 0x2000});
  auto second = Bind({0x5000, 0x6000});
  ASSERT_TRUE(first && second);
  for (const auto& [steps, base] : {std::pair{first->get(), 0x1000U}, {second->get(), 0x5000U}}) {
    ASSERT_TRUE(steps->Enqueue(0).has_value());
    const std::string& bytes = fake_device.parameters[0];
    EXPECT_EQ(WordAt(bytes, 8), base + 4);
    std::vector<uint64_t> map;
    for (size_t at = 24; at < 72; at += 8) map.push_back(WordAt(bytes, at));
    EXPECT_THAT(map,
                testing::ElementsAre(base + 0x1020, 2, 64, 256, 16, CU_TENSOR_MAP_SWIZZLE_64B));
    EXPECT_EQ(bytes.substr(0, 8) + bytes.substr(16, 8) + bytes.substr(152), std::string(24, 'x'));
  }
  EXPECT_EQ(fake_device.encoded_maps, 2);
}

TEST_F(BoundStepsTest, DescribesATensorMapThatTheDriverRejects) {
  ResolvedArgument aggregate = AggregateOf(std::string(128, '\0'));
  aggregate.tensor_maps = {TileMap(0)};
  aggregate.tensor_maps[0].stride_bytes = {100};
  plan_.launches = {{.arguments = {aggregate}}};
  const auto steps = Bind({0x1000, 0x2000});
  ASSERT_FALSE(steps.has_value());
  EXPECT_THAT(steps.error().doing, testing::HasSubstr("byte strides [100]"));
}

TEST_F(BoundStepsTest, SetsClusterCooperativeAndCarveoutTogether) {
  plan_.launches = {{.cluster = {2, 3, 1}, .cooperative = true, .carveout_percent = 0}};
  Run({0, 0});
  const auto& attributes = fake_device.attributes;
  EXPECT_EQ(attributes.at(CU_LAUNCH_ATTRIBUTE_CLUSTER_DIMENSION).clusterDim.y, 3U);
  EXPECT_EQ(attributes.at(CU_LAUNCH_ATTRIBUTE_COOPERATIVE).cooperative, 1);
  EXPECT_EQ(attributes.at(CU_LAUNCH_ATTRIBUTE_PREFERRED_SHARED_MEMORY_CARVEOUT).sharedMemCarveout,
            0U);
}

TEST_F(BoundStepsTest, TransfersContiguousAndPitchedRanges) {
  std::string from = "abcdefgh";
  std::string to(24, '.');
  const ResolvedArgument zero{.type = ParameterType::kUint8, .bits = {'0'}};
  AddTransfer(StepKind::kMemset, PointerInto(1, 1), zero, {.bytes = 2});
  AddTransfer(StepKind::kMemset, PointerInto(1, 4), zero,
              {.bytes = 1, .rows = 2, .destination_pitch = 2});
  AddTransfer(StepKind::kCopy, PointerInto(1, 8), PointerInto(0, 6), {.bytes = 2});
  AddTransfer(StepKind::kCopy, PointerInto(1, 11), PointerInto(0),
              {.bytes = 2, .rows = 2, .destination_pitch = 3, .source_pitch = 4});
  AddTransfer(StepKind::kUpload, PointerInto(1, 17), AggregateOf("UV"), {.bytes = 2});
  AddTransfer(StepKind::kUpload, PointerInto(1, 20), AggregateOf("XY"),
              {.bytes = 1, .rows = 2, .destination_pitch = 3});
  AddTransfer(StepKind::kUpload, PointerInto(1), AggregateOf(""), {.bytes = 0});
  Run({AddressOf(from), AddressOf(to)});
  EXPECT_EQ(to, ".00.0.0.gh.ab.ef.UV.X..Y");
  EXPECT_TRUE(fake_device.pinned.empty());
}

TEST_F(BoundStepsTest, UploadsRelocatedPointersToAVariable) {
  std::string variable(16, '.');
  symbols_.variables["table"] = AddressOf(variable);
  ResolvedArgument data = AggregateOf(std::string(8, '\0'));
  data.pointers = {{.at = 0, .buffer = 1, .offset = 2}};
  AddTransfer(StepKind::kUpload, PointerInto(-1, 8), data, {.bytes = 8, .symbol = "table"});
  Run({0x1000, 0x2000});
  EXPECT_EQ(variable.substr(0, 8), "........");
  EXPECT_EQ(WordAt(variable, 8), 0x2002U);
}

TEST_F(BoundStepsTest, DetectsMalformedSteps) {
  ResolvedArgument late_pointer = AggregateOf(std::string(12, '\0'));
  late_pointer.pointers = {{.at = 8, .buffer = 0}};
  ResolvedArgument late_map = AggregateOf(std::string(128, '\0'));
  ResolvedArgument short_box = late_map;
  late_map.tensor_maps = {TileMap(8)};
  short_box.tensor_maps = {TileMap(0)};
  short_box.tensor_maps[0].box.pop_back();
  const std::vector<ResolvedLaunch> steps = {
      {.kernel = 1},
      {.arguments = {PointerInto(2)}},
      {.arguments = {AggregateOf("")}},
      {.arguments = {late_pointer}},
      {.arguments = {late_map}},
      {.arguments = {short_box}},
      {.arguments = {PointerInto(0)}, .kind = StepKind::kMemset},
      {.arguments = {PointerInto(-1), PointerInto(0)}, .kind = StepKind::kCopy},
      {.arguments = {PointerInto(0), PointerInto(-1)}, .kind = StepKind::kCopy},
      {.arguments = {PointerInto(0), AggregateOf("abc")},
       .kind = StepKind::kUpload,
       .transfer = {.bytes = 4}}};
  for (size_t i = 0; i < steps.size(); ++i) {
    plan_.launches = {steps[i]};
    EXPECT_NE(MalformedStep(plan_, 1), std::nullopt) << i;
  }
}

}  // namespace
}  // namespace warpsmith
