// Host device: assert, as NDEBUG says where this is included. <cassert> and <assert.h> include it
// again.
#undef assert
#ifdef NDEBUG
#define assert(condition) ((void)0)
#else
#define assert(condition) \
  ((condition)            \
       ? (void)0          \
       : warpsmith_trap(__FILE__ ":" WARPSMITH_TEXT(__LINE__) ": assertion failed: " #condition))
#endif
