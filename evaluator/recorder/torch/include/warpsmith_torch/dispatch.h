// Stand-ins for the AT_DISPATCH macros. As in PyTorch, the body is compiled for every listed dtype.
#pragma once

#include "checks.h"

namespace warpsmith_torch {

inline c10::ScalarType DispatchedType(c10::ScalarType type) { return type; }
inline c10::ScalarType DispatchedType(const c10::DeprecatedTypeProperties& type) {
  return type.scalarType();
}

}  // namespace warpsmith_torch

#define AT_DISPATCH_SWITCH(type, name, ...)                                           \
  [&] {                                                                               \
    const ::c10::ScalarType warpsmith_type = ::warpsmith_torch::DispatchedType(type); \
    switch (warpsmith_type) {                                                         \
      __VA_ARGS__                                                                     \
      default: AT_ERROR('"', name, "\" not implemented for '", warpsmith_type, "'");  \
    }                                                                                 \
  }()

#define AT_DISPATCH_CASE(type, ...)                                            \
  case type: {                                                                 \
    using scalar_t [[maybe_unused]] = ::c10::impl::ScalarTypeToCPPTypeT<type>; \
    return __VA_ARGS__();                                                      \
  }
#define AT_DISPATCH_CASE_FLOATING_TYPES(...) \
  AT_DISPATCH_CASE(::c10::kDouble, __VA_ARGS__) AT_DISPATCH_CASE(::c10::kFloat, __VA_ARGS__)
#define AT_DISPATCH_CASE_REDUCED_FLOATING_TYPES(...) \
  AT_DISPATCH_CASE(::c10::kHalf, __VA_ARGS__) AT_DISPATCH_CASE(::c10::kBFloat16, __VA_ARGS__)
#define AT_DISPATCH_CASE_INTEGRAL_TYPES(...)   \
  AT_DISPATCH_CASE(::c10::kByte, __VA_ARGS__)  \
  AT_DISPATCH_CASE(::c10::kChar, __VA_ARGS__)  \
  AT_DISPATCH_CASE(::c10::kShort, __VA_ARGS__) \
  AT_DISPATCH_CASE(::c10::kInt, __VA_ARGS__)   \
  AT_DISPATCH_CASE(::c10::kLong, __VA_ARGS__)
#define AT_DISPATCH_CASE_ALL_TYPES(...) \
  AT_DISPATCH_CASE_INTEGRAL_TYPES(__VA_ARGS__) AT_DISPATCH_CASE_FLOATING_TYPES(__VA_ARGS__)

#define WARPSMITH_DISPATCH(group, type, name, ...) \
  AT_DISPATCH_SWITCH(type, name, AT_DISPATCH_CASE_##group##_TYPES(__VA_ARGS__))
#define WARPSMITH_DISPATCH_AND(group, extra, type, name, ...)      \
  AT_DISPATCH_SWITCH(type, name,                                   \
                     AT_DISPATCH_CASE_##group##_TYPES(__VA_ARGS__) \
                         AT_DISPATCH_CASE(extra, __VA_ARGS__))
#define WARPSMITH_DISPATCH_AND2(group, first, second, type, name, ...)               \
  AT_DISPATCH_SWITCH(type, name,                                                     \
                     AT_DISPATCH_CASE_##group##_TYPES(__VA_ARGS__) AT_DISPATCH_CASE( \
                         first, __VA_ARGS__) AT_DISPATCH_CASE(second, __VA_ARGS__))

#define AT_DISPATCH_FLOATING_TYPES(...) WARPSMITH_DISPATCH(FLOATING, __VA_ARGS__)
#define AT_DISPATCH_FLOATING_TYPES_AND(...) WARPSMITH_DISPATCH_AND(FLOATING, __VA_ARGS__)
#define AT_DISPATCH_FLOATING_TYPES_AND2(...) WARPSMITH_DISPATCH_AND2(FLOATING, __VA_ARGS__)
#define AT_DISPATCH_FLOATING_TYPES_AND_HALF(...) \
  WARPSMITH_DISPATCH_AND(FLOATING, ::c10::kHalf, __VA_ARGS__)
#define AT_DISPATCH_REDUCED_FLOATING_TYPES(...) WARPSMITH_DISPATCH(REDUCED_FLOATING, __VA_ARGS__)
#define AT_DISPATCH_INTEGRAL_TYPES(...) WARPSMITH_DISPATCH(INTEGRAL, __VA_ARGS__)
#define AT_DISPATCH_ALL_TYPES(...) WARPSMITH_DISPATCH(ALL, __VA_ARGS__)
#define AT_DISPATCH_ALL_TYPES_AND(...) WARPSMITH_DISPATCH_AND(ALL, __VA_ARGS__)
#define AT_DISPATCH_ALL_TYPES_AND2(...) WARPSMITH_DISPATCH_AND2(ALL, __VA_ARGS__)
