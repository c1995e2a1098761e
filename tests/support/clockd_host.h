// A host with two GPUs of the fake NVML (fake_nvml.cc) and a real clockd, for tests.
#pragma once

#include <signal.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "common/runtime/files.h"
#include "common/runtime/install.h"
#include "common/runtime/subprocess.h"
#include "tests/support/proc.h"
#include "worker/clockd/client.h"
#include "worker/clockd/clockd_lock.h"

namespace warpsmith {

class ClockdHost {
 public:
  static constexpr const char* kFirst = "GPU-00000000-aaaa";
  static constexpr const char* kSecond = "GPU-11111111-bbbb";

  ClockdHost() : folder_(std::move(*TempDirectory::Make("clockd-test"))) {
    std::filesystem::create_directories(gpus());
    Set(std::string(kFirst) + "/bus_id", "00000000:3B:00.0");
    Set(std::string(kSecond) + "/bus_id", "00000000:1A:00.0");
  }

  std::filesystem::path directory() const { return folder_.path() / "clockd"; }
  std::filesystem::path gpus() const { return folder_.path() / "gpus"; }
  // Returns the clock locks of one device slot, as a worker passes them to its evaluator.
  auto Locks() const { return LocksOfClockd(directory(), 0); }

  // A file that tells the library how to be.
  template <typename T>
  void Set(const std::string& name, const T& value) {
    std::filesystem::create_directories((gpus() / name).parent_path());
    std::ofstream(gpus() / name) << value;
  }
  void Unset(const std::string& name) { std::filesystem::remove(gpus() / name); }
  bool Is(const std::string& name) const { return std::filesystem::exists(gpus() / name); }
  // What it is locked at; 0: it is not.
  unsigned Locked(const std::string& gpu) const {
    unsigned mhz = 0;
    std::ifstream(gpus() / gpu / "locked") >> mhz;
    return mhz;
  }
  // How often a call was made: "lock GPU-", "reset GPU-".
  int Calls(const std::string& begin) const {
    std::ifstream file(gpus() / "calls");
    int count = 0;
    for (std::string line; std::getline(file, line);) count += line.starts_with(begin);
    return count;
  }
  std::string Log() const {
    std::ifstream file(folder_.path() / "log");
    return (std::ostringstream() << file.rdbuf()).str();
  }

  // Starts clockd. False: it has ended before it listened.
  bool Start(const std::vector<std::string>& flags = {}) {
    Launch(flags);
    Soon([&] { return !clockd_->running() || ClockdClient::Connect(directory()).has_value(); });
    return clockd_->running();
  }
  // Without waiting for it.
  void Launch(const std::vector<std::string>& flags = {}) {
    const char* libraries = std::getenv("LD_LIBRARY_PATH");
    SubprocessOptions options{
        .argv = {ProgramDirectory() / "warpsmith-clockd", "--directory", directory()},
        .env = {{"FAKE_NVML", gpus()},
                {"LD_LIBRARY_PATH",
                 WARPSMITH_FAKE_NVML + std::string(libraries ? ":" : "") + (libraries ?: "")}},
        .stderr_path = folder_.path() / "log"};
    options.argv.insert(options.argv.end(), flags.begin(), flags.end());
    clockd_ = std::move(*Subprocess::Start(options));
  }
  void Kill() {
    clockd_->Signal(SIGKILL);
    clockd_->Wait(std::chrono::seconds(20));
  }
  // By SIGTERM, or by itself.
  int Status() { return clockd_->Wait(std::chrono::seconds(20)).value_or(ExitReport{-2}).status; }
  int Stop() {
    clockd_->Signal(SIGTERM);
    return Status();
  }
  Subprocess& clockd() { return *clockd_; }

 private:
  TempDirectory folder_;
  std::optional<Subprocess> clockd_;
};

}  // namespace warpsmith
