// The operating system's threads in a candidate's process.
#pragma once

#include <limits.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>

#include "devices/host/runtime/fault.h"

namespace warpsmith::host {

// Sleeps while an atomic word is `value`; gives what it is then.
inline uint32_t AwaitOtherThan(uint32_t* word, uint32_t value) {
  uint32_t now;
  while ((now = __atomic_load_n(word, __ATOMIC_SEQ_CST)) == value)
    syscall(SYS_futex, word, FUTEX_WAIT_PRIVATE, value, nullptr, nullptr, 0);
  return now;
}
inline void FutexWakeAll(uint32_t* word) {
  syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, INT_MAX, nullptr, nullptr, 0);
}

// For the rest of the process's life. Only before the second filter of system calls.
inline void StartThread(void* (*main)(void*), void* argument) {
  constexpr size_t kStackBytes = (1536 + 4096) * 1024;  // It includes the static shared memory.
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_t thread;
  if (pthread_create(&thread, &attributes, main, argument) != 0)
    Die(FaultKind::kProtocol, "a worker thread does not start");
}

}  // namespace warpsmith::host
