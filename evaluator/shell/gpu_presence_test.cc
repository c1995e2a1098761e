#include "evaluator/shell/gpu_presence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/runtime/files.h"

namespace warpsmith {
namespace {

std::string ProblemWithPciDevice(const std::string& vendor, const std::string& pci_class,
                                 const std::string& driver) {
  const TempDirectory root = *TempDirectory::Make("gpu-presence");
  const auto device = root.path() / "sys/bus/pci/devices/0000:3b:00.0";
  EXPECT_TRUE(WriteFileAtomically(device / "vendor", vendor + "\n"));
  EXPECT_TRUE(WriteFileAtomically(device / "class", pci_class + "\n"));
  if (!driver.empty()) std::filesystem::create_symlink("../drivers/" + driver, device / "driver");
  return HiddenGpuProblem(root.path());
}

TEST(GpuPresence, AGpuWithoutItsDriverIsAProblem) {
  for (const char* driver : {"", "nouveau"})
    EXPECT_THAT(ProblemWithPciDevice("0x10de", "0x030200", driver),
                testing::HasSubstr("0000:3b:00.0 has no NVIDIA driver"));
}

TEST(GpuPresence, OtherDevicesAndOthersGpusAreNone) {
  EXPECT_EQ(ProblemWithPciDevice("0x10de", "0x030200", "nvidia"), "");
  EXPECT_EQ(ProblemWithPciDevice("0x10de", "0x030200", "vfio-pci"), "");
  EXPECT_EQ(ProblemWithPciDevice("0x10de", "0x068000", ""), "") << "an NVSwitch";
  EXPECT_EQ(ProblemWithPciDevice("0x1a03", "0x030000", ""), "") << "a server's console";
}

TEST(GpuPresence, WslIsRefusedByName) {
  const TempDirectory root = *TempDirectory::Make("gpu-presence");
  ASSERT_TRUE(WriteFileAtomically(root.path() / "dev/dxg", ""));
  EXPECT_EQ(HiddenGpuProblem(root.path()), "");
  ASSERT_TRUE(WriteFileAtomically(root.path() / "usr/lib/wsl/lib/libcuda.so.1", ""));
  EXPECT_THAT(HiddenGpuProblem(root.path()), testing::HasSubstr("WSL"));
}

}  // namespace
}  // namespace warpsmith
