// The names of libcu++'s synchronization types, for aliases and signatures in the host part.
#pragma once

#include <stddef.h>

namespace cuda {

enum thread_scope {
  thread_scope_system = 0,
  thread_scope_device = 1,
  thread_scope_block = 2,
  thread_scope_thread = 10,
};

template <thread_scope kScope>
class alignas(8) barrier {
 public:
  using arrival_token = unsigned long long;
};
template <thread_scope kScope>
class pipeline;
template <thread_scope kScope, unsigned char kStages>
class pipeline_shared_state;
template <size_t kAlignment>
struct aligned_size_t;

namespace ptx {}
namespace device::experimental {}

}  // namespace cuda
