// WARPSMITH_ENTRY describes a launcher's entry function to the runtime, which binds the parameters.
#pragma once

#include <stddef.h>
#include <stdint.h>

#include <type_traits>
#include <utility>

struct __half;
struct __nv_bfloat16;
struct __nv_fp8_e4m3;
struct __nv_fp8_e5m2;
struct CUstream_st;

struct WarpsmithEntryParameter {
  enum Kind { kPointer, kInteger, kReal, kStream, kOther };
  Kind kind;
  // This is the Dtype's word for a number or a pointer's elements. It is null for other types.
  const char* dtype;
  bool points_to_const;
};

// A pointer travels in `integer`.
struct WarpsmithEntryArgument {
  int64_t integer;
  double real;
};

struct WarpsmithEntry {
  const char* function;
  const char* names;  // Commas separate the names, and an unnamed parameter has an empty one.
  const WarpsmithEntryParameter* parameters;
  unsigned int parameter_count;
  void (*call)(const WarpsmithEntryArgument* arguments);
};

template <typename T>
constexpr const char* WarpsmithDtypeOf() {
  if constexpr (std::is_same_v<T, bool>) {
    return "bool";
  } else if constexpr (std::is_integral_v<T>) {
    if (sizeof(T) == 1) return std::is_signed_v<T> ? "int8" : "uint8";
    if (sizeof(T) == 2) return std::is_signed_v<T> ? "int16" : "uint16";
    if (sizeof(T) == 4) return std::is_signed_v<T> ? "int32" : "uint32";
    return std::is_signed_v<T> ? "int64" : "uint64";
  } else {
    if (std::is_same_v<T, float>) return "float32";
    if (std::is_same_v<T, double>) return "float64";
    if (std::is_same_v<T, __half>) return "float16";
    if (std::is_same_v<T, __nv_bfloat16>) return "bfloat16";
    if (std::is_same_v<T, __nv_fp8_e4m3>) return "float8_e4m3fn";
    if (std::is_same_v<T, __nv_fp8_e5m2>) return "float8_e5m2";
    return nullptr;
  }
}

template <typename T>
constexpr WarpsmithEntryParameter WarpsmithDescribe() {
  using Parameter = WarpsmithEntryParameter;
  if constexpr (std::is_same_v<T, CUstream_st*>) {
    return {Parameter::kStream, nullptr, false};
  } else if constexpr (std::is_pointer_v<T>) {
    using Element = std::remove_all_extents_t<std::remove_pointer_t<T>>;
    return {Parameter::kPointer, WarpsmithDtypeOf<std::remove_cv_t<Element>>(),
            std::is_const_v<Element>};
  } else if constexpr (std::is_integral_v<T>) {
    return {Parameter::kInteger, WarpsmithDtypeOf<T>(), false};
  } else {
    constexpr const char* kDtype = WarpsmithDtypeOf<T>();
    return {kDtype == nullptr ? Parameter::kOther : Parameter::kReal, kDtype, false};
  }
}

template <typename T>
T WarpsmithConvert(const WarpsmithEntryArgument& argument) {
  constexpr auto kKind = WarpsmithDescribe<T>().kind;
  if constexpr (kKind == WarpsmithEntryParameter::kReal) {
    return T(argument.real);
  } else if constexpr (kKind == WarpsmithEntryParameter::kOther) {
    __builtin_trap();  // The runtime rejects such a signature before it calls the function.
  } else {
    return (T)argument.integer;
  }
}

template <typename Return, typename... Parameters, size_t... kIndices>
void WarpsmithCall(Return (*function)(Parameters...), const WarpsmithEntryArgument* arguments,
                   std::index_sequence<kIndices...>) {
  // A reference parameter binds to this lambda's copy of the value.
  [function](std::decay_t<Parameters>... values) {
    function(static_cast<Parameters&&>(values)...);
  }(WarpsmithConvert<std::decay_t<Parameters>>(arguments[kIndices])...);
}

template <auto kFunction, typename Return, typename... Parameters>
WarpsmithEntry WarpsmithMakeEntry(Return (*)(Parameters...), const char* function,
                                  const char* names) {
  static constexpr WarpsmithEntryParameter kParameters[] = {
      WarpsmithDescribe<std::decay_t<Parameters>>()..., {}};
  return {function, names, kParameters, sizeof...(Parameters),
          [](const WarpsmithEntryArgument* arguments) {
            WarpsmithCall(kFunction, arguments, std::index_sequence_for<Parameters...>());
          }};
}

extern "C" WarpsmithEntry warpsmith_launcher_entry();

#define WARPSMITH_ENTRY(function, names)                                 \
  extern "C" WarpsmithEntry warpsmith_launcher_entry() {                 \
    return ::WarpsmithMakeEntry<&function>(&function, #function, names); \
  }
