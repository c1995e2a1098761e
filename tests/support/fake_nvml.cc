// A libnvidia-ml.so.1 for tests, whose GPUs are folders: $FAKE_NVML/GPU-.../. A lock is a file
// there, so that it outlives the process that set it, as a driver's does. What stands in the
// folders says how the library lies and fails:
//
//   GPU-.../bus_id      its PCI bus id
//   GPU-.../locked      the clock that it is locked at; no file: it is not
//   GPU-.../clock       the clock that it really has, whatever was set
//   GPU-.../watts       the power that its energy counter integrates; no file: it has no counter
//   GPU-.../idle        it rests: its clock is 345 MHz
//   GPU-.../locks, resets, looks   the code that locking, resetting, reading it ends with
//   GPU-.../ecc         its uncorrectable ECC errors; no file: 2
//   GPU-.../remap       a row remap is pending
//   GPU-.../xid         an Xid, which the next wait for an event takes
//   code                the code of every call
//   delay_ms            how long locking takes
//   pause-clocks, pause-before-lock, pause-after-lock, pause-before-reset
//                       a call stops there, says so in `paused`, and goes on once the file is gone
//   calls               what was changed: a line "lock GPU-... 1980" or "reset GPU-..."
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <type_traits>

#include "devices/cuda/nvml.h"

// An event set watches one device.
struct warpsmith::NvmlEventSetTag {
  NvmlDevice device = nullptr;
};

namespace {

namespace fs = std::filesystem;
using warpsmith::NvmlDevice;
using warpsmith::NvmlEventSet;

constexpr int kInvalidArgument = 2, kNotSupported = 3, kNotFound = 6, kInsufficientSize = 7;
constexpr unsigned kClocks[] = {1980, 1965, 1410, 345};

fs::path Root() { return std::getenv("FAKE_NVML"); }

bool Is(const fs::path& path) {
  std::error_code ignored;
  return fs::exists(path, ignored);
}

template <typename T>
T Read(const fs::path& path, T otherwise) {
  std::ifstream file(path);
  T value{};
  return file >> value ? value : otherwise;
}

int Code() { return Read(Root() / "code", 0); }

void PauseAt(const char* name) {
  if (!Is(Root() / name)) return;
  std::ofstream(Root() / "paused") << name;
  while (Is(Root() / name)) ::usleep(1000);
}

std::set<std::string> Names() {
  std::set<std::string> names;
  for (const auto& entry : fs::directory_iterator(Root()))
    if (entry.is_directory()) names.insert(entry.path().filename());
  return names;
}

// Handles are names that live as long as the process.
int Give(const std::string& name, NvmlDevice* device) {
  static std::set<std::string> handles;
  if (!Is(Root() / name / "bus_id")) return kNotFound;
  *device = reinterpret_cast<NvmlDevice>(const_cast<char*>(handles.insert(name).first->c_str()));
  return Code();
}

const char* NameOf(NvmlDevice device) { return reinterpret_cast<const char*>(device); }
fs::path FolderOf(NvmlDevice device) { return Root() / NameOf(device); }

int Looks(NvmlDevice device) {
  if (const int code = Code(); code != 0) return code;
  return Is(FolderOf(device)) ? Read(FolderOf(device) / "looks", 0) : kNotFound;
}

void Note(const std::string& call) {
  std::ofstream(Root() / "calls", std::ios::app) << call + "\n";
}

int Fill(const unsigned* from, unsigned size, unsigned* count, unsigned* into) {
  const unsigned room = *count;
  *count = size;
  if (into == nullptr || room < size) return kInsufficientSize;
  std::memcpy(into, from, size * sizeof *from);
  return 0;
}

}  // namespace

extern "C" {

int nvmlInit_v2() { return std::getenv("FAKE_NVML") == nullptr ? 9 : Read(Root() / "init", 0); }
int nvmlSystemGetDriverVersion(char* text, unsigned size) {
  std::snprintf(text, size, "580.0");
  return Code();
}

int nvmlDeviceGetCount_v2(unsigned* count) {
  *count = static_cast<unsigned>(Names().size());
  return Code();
}
int nvmlDeviceGetHandleByIndex_v2(unsigned index, NvmlDevice* device) {
  const auto names = Names();
  if (index >= names.size()) return kInvalidArgument;
  return Give(*std::next(names.begin(), index), device);
}
int nvmlDeviceGetHandleByUUID(const char* uuid, NvmlDevice* device) {
  return Names().count(uuid) ? Give(uuid, device) : kNotFound;
}
int nvmlDeviceGetHandleByPciBusId_v2(const char* bus_id, NvmlDevice* device) {
  for (const std::string& name : Names())
    if (Read(Root() / name / "bus_id", std::string()) == bus_id) return Give(name, device);
  return kNotFound;
}

int nvmlDeviceGetUUID(NvmlDevice device, char* text, unsigned size) {
  std::snprintf(text, size, "%s", NameOf(device));
  return Code();
}
int nvmlDeviceGetPciInfo_v3(NvmlDevice device, warpsmith::NvmlPciInfo* info) {
  const auto bus_id = Read(FolderOf(device) / "bus_id", std::string());
  std::snprintf(info->bus_id, sizeof info->bus_id, "%s", bus_id.c_str());
  return Looks(device);
}
int nvmlDeviceGetMaxClockInfo(NvmlDevice device, int, unsigned* mhz) {
  *mhz = kClocks[0];
  return Looks(device);
}
int nvmlDeviceGetClockInfo(NvmlDevice device, int, unsigned* mhz) {
  const fs::path gpu = FolderOf(device);
  *mhz = Is(gpu / "idle") ? 345 : Read(gpu / "clock", Read(gpu / "locked", 1755u));
  return Looks(device);
}
int nvmlDeviceGetSupportedMemoryClocks(NvmlDevice device, unsigned* count, unsigned* clocks) {
  PauseAt("pause-clocks");
  constexpr unsigned kMemory[] = {3201, 2619};
  const int code = Looks(device);
  return code != 0 ? code : Fill(kMemory, 2, count, clocks);
}
int nvmlDeviceGetSupportedGraphicsClocks(NvmlDevice device, unsigned memory, unsigned* count,
                                         unsigned* clocks) {
  const int code = memory == 3201 ? Looks(device) : kInvalidArgument;
  return code != 0 ? code : Fill(kClocks, 4, count, clocks);
}

int nvmlDeviceSetGpuLockedClocks(NvmlDevice device, unsigned least, unsigned most) {
  PauseAt("pause-before-lock");
  ::usleep(1000 * Read(Root() / "delay_ms", 0u));
  const fs::path gpu = FolderOf(device);
  if (const int code = Read(gpu / "locks", Code()); code != 0) return code;
  if (least != most) return kInvalidArgument;
  std::ofstream(gpu / "locked") << most;
  Note(std::string("lock ") + NameOf(device) + " " + std::to_string(most));
  PauseAt("pause-after-lock");
  return 0;
}
int nvmlDeviceResetGpuLockedClocks(NvmlDevice device) {
  PauseAt("pause-before-reset");
  const fs::path gpu = FolderOf(device);
  if (const int code = Read(gpu / "resets", Code()); code != 0) return code;
  fs::remove(gpu / "locked");
  Note(std::string("reset ") + NameOf(device));
  return 0;
}

int nvmlDeviceGetCurrentClocksThrottleReasons(NvmlDevice device, unsigned long long* reasons) {
  const fs::path gpu = FolderOf(device);
  *reasons = Is(gpu / "idle") ? 0x1 : Is(gpu / "clock") ? 0x4 : 0;
  return Looks(device);
}
int nvmlDeviceGetTemperature(NvmlDevice device, int, unsigned* degrees) {
  *degrees = 41;
  return Looks(device);
}
int nvmlDeviceGetPowerUsage(NvmlDevice device, unsigned* milliwatts) {
  *milliwatts = 123'500;
  return Looks(device);
}
int nvmlDeviceGetTotalEnergyConsumption(NvmlDevice device, unsigned long long* millijoules) {
  if (!Is(FolderOf(device) / "watts")) return kNotSupported;
  constexpr std::chrono::milliseconds kPeriod(20);  // The counter changes only this often.
  const auto updates = std::chrono::steady_clock::now().time_since_epoch() / kPeriod;
  *millijoules = Read(FolderOf(device) / "watts", 0ULL) *
                 static_cast<unsigned long long>(updates * kPeriod.count());
  return Looks(device);
}
int nvmlDeviceGetTotalEccErrors(NvmlDevice device, int, int, unsigned long long* errors) {
  *errors = Read(FolderOf(device) / "ecc", 2ULL);
  return Looks(device);
}
int nvmlDeviceGetRemappedRows(NvmlDevice device, unsigned*, unsigned*, unsigned* pending,
                              unsigned* failed) {
  *pending = Is(FolderOf(device) / "remap");
  *failed = 0;
  return Looks(device);
}

int nvmlEventSetCreate(NvmlEventSet* set) {
  *set = new warpsmith::NvmlEventSetTag();
  return 0;
}
int nvmlDeviceRegisterEvents(NvmlDevice device, unsigned long long types, NvmlEventSet set) {
  set->device = device;
  return types == warpsmith::kNvmlXidEvent ? Code() : kNotSupported;
}
int nvmlEventSetWait_v2(NvmlEventSet set, warpsmith::NvmlEvent* event, unsigned) {
  constexpr int kTimeout = 10;
  const fs::path file = FolderOf(set->device) / "xid";
  *event = {set->device, warpsmith::kNvmlXidEvent, Read(file, 0ULL), 0, 0};
  return event->data != 0 && fs::remove(file) ? 0 : kTimeout;
}
int nvmlEventSetFree(NvmlEventSet set) {
  delete set;
  return 0;
}
}

// A call through a pointer of another type is undefined, and the sanitizer stops the caller there.
namespace warpsmith {
#define CHECK_SIGNATURE(member, symbol, parameters) \
  static_assert(std::is_same_v<decltype(symbol), int parameters>);
WARPSMITH_NVML_CALLS(CHECK_SIGNATURE)
}  // namespace warpsmith
