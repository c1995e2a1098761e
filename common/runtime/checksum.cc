#include "common/runtime/checksum.h"

#include <fmt/format.h>
#include <xxhash.h>

#if defined(WARPSMITH_XXH_DISPATCH) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h>  // takes over the name below
#endif

namespace warpsmith {

std::string Xxh128Hex(std::string_view bytes) {
  const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
  return fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
}

}  // namespace warpsmith
