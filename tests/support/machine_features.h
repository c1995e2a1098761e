// Probes for the features whose absence lets a test skip. They use no code of the product, so that
// a bug in the product fails a test instead of skipping it.
#pragma once

#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

namespace warpsmith {

// util-linux mounts a file system in new user and mount namespaces, and makes it the root.
inline bool MachineHasUserNamespaces() {
  return std::system(
             "PATH=$PATH:/usr/sbin:/sbin unshare --map-root-user --mount sh -c "
             "'mount -t tmpfs none /proc && cd /proc && pivot_root . .' 2>/dev/null") == 0;
}

inline bool MachineHasLandlock() {
  constexpr unsigned kReturnVersion = 1;
  return syscall(SYS_landlock_create_ruleset, nullptr, 0, kReturnVersion) > 0;
}

inline bool MachineHasSeccomp() { return prctl(PR_GET_SECCOMP, 0, 0, 0, 0) >= 0; }

inline bool MachineHasGpu() { return access("/dev/nvidiactl", F_OK) == 0; }

inline bool MachineHasAvx2() { return __builtin_cpu_supports("avx2") != 0; }

// Returns whether more processes were runnable in the last minute than the machine has cores.
inline bool MachineIsBusy() {
  double load = 0;
  return getloadavg(&load, 1) == 1 && load > static_cast<double>(sysconf(_SC_NPROCESSORS_ONLN));
}

}  // namespace warpsmith
