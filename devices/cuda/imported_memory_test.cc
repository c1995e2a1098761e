// The fake driver follows the description of virtual memory management in cuda.h.
#include "devices/cuda/imported_memory.h"

#include <gtest/gtest.h>

#include <array>
#include <map>

namespace warpsmith {
namespace {

struct FakeMemory {
  int imports = 0;
  CUdeviceptr next_address = 1 << 21;
  std::map<CUdeviceptr, CUmemAccess_flags> mapped;
};
FakeMemory fake_memory;

Driver FakeMappings() {
  fake_memory = {};
  Driver driver;
  driver.cuMemImportFromShareableHandle = [](CUmemGenericAllocationHandle* handle, void* fd,
                                             CUmemAllocationHandleType) {
    *handle = static_cast<CUmemGenericAllocationHandle>(++fake_memory.imports);
    return fd == nullptr ? CUDA_ERROR_INVALID_VALUE : CUDA_SUCCESS;
  };
  driver.cuMemAddressReserve = [](CUdeviceptr* address, size_t bytes, auto...) {
    *address = fake_memory.next_address;
    fake_memory.next_address += bytes;
    return CUDA_SUCCESS;
  };
  driver.cuMemMap = [](auto...) { return CUDA_SUCCESS; };
  driver.cuMemRelease = [](auto...) { return CUDA_SUCCESS; };
  driver.cuMemAddressFree = [](auto...) { return CUDA_SUCCESS; };
  driver.cuMemSetAccess = [](CUdeviceptr address, size_t, const CUmemAccessDesc* access, size_t) {
    fake_memory.mapped[address] = access->flags;
    return CUDA_SUCCESS;
  };
  driver.cuMemUnmap = [](CUdeviceptr address, size_t) {
    EXPECT_EQ(fake_memory.mapped.erase(address), 1U);
    return CUDA_SUCCESS;
  };
  return driver;
}

constexpr int kFd = 5;

BufferHandle HandleOf(uint64_t memory, Access access = Access::kReadWrite) {
  return {.mapping_bytes = 2 << 20, .size = 100, .access = access, .memory = memory};
}

TEST(ImportedMemory, KeepsOnlyTheMappingsThatTheOracleLists) {
  const Driver driver = FakeMappings();
  {
    ImportedMemory memory(driver, 0);
    const CUdeviceptr dropped = memory.Map(HandleOf(1), kFd).value();
    const CUdeviceptr kept = memory.Map(HandleOf(2), kFd).value();
    memory.KeepOnly(std::array<uint64_t, 2>{2, 3});
    EXPECT_FALSE(fake_memory.mapped.contains(dropped));
    EXPECT_EQ(memory.Map(HandleOf(2), kFd).value(), kept);
    EXPECT_EQ(fake_memory.imports, 2);
    EXPECT_NE(memory.Map(HandleOf(1), kFd).value(), kept);
    EXPECT_EQ(fake_memory.imports, 3);
  }
  EXPECT_TRUE(fake_memory.mapped.empty());
}

TEST(ImportedMemory, NeverGivesAnInputAWritableMapping) {
  const Driver driver = FakeMappings();
  ImportedMemory memory(driver, 0);
  const CUdeviceptr output = memory.Map(HandleOf(1), kFd).value();
  const CUdeviceptr input = memory.Map(HandleOf(1, Access::kReadOnly), kFd).value();
  EXPECT_EQ(fake_memory.mapped.at(output), CU_MEM_ACCESS_FLAGS_PROT_READWRITE);
  EXPECT_EQ(fake_memory.mapped.at(input), CU_MEM_ACCESS_FLAGS_PROT_READ);
}

TEST(ImportedMemory, ReusesNeitherUnknownMemoryNorAFailedImport) {
  const Driver driver = FakeMappings();
  ImportedMemory memory(driver, 0);
  const CUdeviceptr first = memory.Map(HandleOf(0), kFd).value();
  EXPECT_NE(memory.Map(HandleOf(0), kFd).value(), first);
  EXPECT_FALSE(memory.Map(HandleOf(1), 0).has_value());
  EXPECT_TRUE(fake_memory.mapped.contains(memory.Map(HandleOf(1), kFd).value()));
}

}  // namespace
}  // namespace warpsmith
