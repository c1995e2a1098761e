// Stand-ins for pybind11 modules, TORCH_LIBRARY and CUDA Agent's REGISTER_BINDING.
#pragma once

#include <functional>
#include <limits>
#include <utility>

#include "tensor.h"

namespace pybind11 {
class object;
}  // namespace pybind11

namespace warpsmith_torch {

template <typename T, template <typename...> class Template>
constexpr bool kIsA = false;
template <template <typename...> class Template, typename... Arguments>
constexpr bool kIsA<Template<Arguments...>, Template> = true;

template <typename T>
T FromPython(const Value& value);

template <typename Tuple, size_t... kIndex>
Tuple TupleFromPython(const Value& value, std::index_sequence<kIndex...>) {
  return Tuple{FromPython<std::tuple_element_t<kIndex, Tuple>>(value.AsItems().at(kIndex))...};
}

// Converts an argument by pybind11's rules. Throws c10::Error if it has another type.
template <typename T>
T FromPython(const Value& value) {
  if constexpr (std::is_same_v<T, at::Tensor>) {
    return value.AsTensor();
  } else if constexpr (std::is_same_v<T, bool>) {
    return value.kind != Value::kNone && value.AsReal() != 0;
  } else if constexpr (std::is_integral_v<T>) {
    return static_cast<T>(
        value.AsInteger(std::numeric_limits<T>::min(), std::numeric_limits<T>::max()));
  } else if constexpr (std::is_floating_point_v<T>) {
    return static_cast<T>(value.AsReal());
  } else if constexpr (std::is_same_v<T, c10::Scalar>) {
    return value.kind == Value::kInteger ? T(value.integer) : T(value.AsReal());
  } else if constexpr (std::is_same_v<T, std::string>) {
    return value.AsText();
  } else if constexpr (std::is_same_v<T, c10::ScalarType>) {
    return static_cast<T>(value.AsEnumerator(Value::kDtype));
  } else if constexpr (std::is_same_v<T, c10::Device>) {
    return static_cast<c10::DeviceType>(value.AsEnumerator(Value::kDevice));
  } else if constexpr (std::is_same_v<T, pybind11::object>) {
    return T(value);
  } else if constexpr (kIsA<T, std::optional>) {
    return value.kind == Value::kNone ? T() : T(FromPython<typename T::value_type>(value));
  } else if constexpr (kIsA<T, std::vector>) {
    T items;
    for (const Value& item : value.AsItems())
      items.push_back(FromPython<typename T::value_type>(item));
    return items;
  } else if constexpr (kIsA<T, c10::ArrayRef>) {
    using Items = std::vector<typename T::value_type>;
    return *new Items(FromPython<Items>(value));  // The process ends after one case.
  } else {
    return TupleFromPython<T>(value, std::make_index_sequence<std::tuple_size_v<T>>());
  }
}

// A parameter without a default value has kOmitted in `fallback`.
struct Parameter {
  explicit Parameter(const char* keyword) : name(keyword) {}
  Parameter& operator=(const Value& value) {
    fallback = value;
    return *this;
  }
  Parameter& none(bool = true) { return *this; }
  Parameter& noconvert(bool = true) { return *this; }

  const char* name;
  Value fallback = kOmittedArgument;
};

using Invoker = Value (*)(void* callable, const Value* arguments);

template <typename Callable, typename Result, typename... Parameters>
struct Signature {
  static constexpr size_t kArity = sizeof...(Parameters);

  static Value Invoke(void* callable, const Value* arguments) {
    return Apply(*static_cast<Callable*>(callable), arguments, std::make_index_sequence<kArity>());
  }
  template <size_t... kIndex>
  static Value Apply(Callable& callable, const Value* arguments, std::index_sequence<kIndex...>) {
    if constexpr (std::is_void_v<Result>) {
      callable(Pass<Parameters>(FromPython<std::decay_t<Parameters>>(arguments[kIndex]))...);
      return std::nullopt;
    } else {
      return callable(Pass<Parameters>(FromPython<std::decay_t<Parameters>>(arguments[kIndex]))...);
    }
  }
  // This lets a temporary bind to a parameter of type `T&`.
  template <typename T>
  static T&& Pass(std::decay_t<T>&& argument) {
    return static_cast<T&&>(argument);
  }
};
template <typename Callable, typename Result, typename... Parameters>
Signature<Callable, Result, Parameters...> SignatureOf(Result (*)(Parameters...));
template <typename Callable, typename Result, typename Class, typename... Parameters>
Signature<Callable, Result, Parameters...> SignatureOf(Result (Class::*)(Parameters...) const);

// A module holds the functions that Python can call under one name.
class Module {
 public:
  explicit Module(const char* name) : name_(name) {}

  template <typename Callable, typename... Extras>
  requires(!std::is_convertible_v<Callable, const char*>) Module& def(const char* name,
                                                                      Callable callable,
                                                                      const Extras&... extras) {
    if constexpr (std::is_pointer_v<Callable>) {
      Add<decltype(SignatureOf<Callable>(callable))>(name, new Callable(callable));
    } else {
      Add<decltype(SignatureOf<Callable>(&Callable::operator()))>(name, new Callable(callable));
    }
    (Annotate(extras), ...);
    return *this;
  }
  // TORCH_LIBRARY declares a schema with `def` and supplies its function with `impl`.
  Module& def(const char* /*schema*/) { return *this; }
  template <typename Callable>
  Module& impl(const char* name, Callable callable) {
    return def(name, callable);
  }
  template <typename Callable>
  Module& impl(const char* name, c10::DeviceType, Callable callable) {
    return def(name, callable);
  }
  const char*& doc() { return doc_; }

 private:
  template <typename Signature>
  void Add(const char* name, void* callable) {
    Add(name, Signature::kArity, Signature::Invoke, callable);
  }
  void Add(const char* name, size_t arity, Invoker invoke, void* callable);
  void Annotate(const Parameter& parameter);
  template <typename Ignored>
  void Annotate(const Ignored&) {}

  const char* name_;
  const char* doc_ = "";
};

// `define` runs when Python first calls an extension, after all static initializers.
struct ModuleRegistration {
  ModuleRegistration(const char* name, void (*define)(Module&));
};

}  // namespace warpsmith_torch

namespace pybind11 {

using arg = warpsmith_torch::Parameter;
using module = warpsmith_torch::Module;
using module_ = module;
struct kw_only {};
struct gil_scoped_release {};
template <typename... Guards>
struct call_guard {};

class object {
 public:
  object() = default;
  explicit object(const warpsmith_torch::Value& value) : value_(value) {}
  operator warpsmith_torch::Value() const { return value_; }

  bool is_none() const { return value_.kind == warpsmith_torch::Value::kNone; }
  template <typename T>
  T cast() const {
    return warpsmith_torch::FromPython<T>(value_);
  }
  object attr(const warpsmith_torch::Value& name) const {
    return object(warpsmith_torch::Ask("attribute", {&value_, &name}));
  }
  object operator[](const warpsmith_torch::Value& key) const {
    return object(warpsmith_torch::Ask("element", {&value_, &key}));
  }
  size_t size() const { return object(warpsmith_torch::Ask("length", {&value_})).cast<size_t>(); }
  template <typename... Arguments>
  object operator()(const Arguments&... arguments) const;

 private:
  warpsmith_torch::Value value_ = std::nullopt;
};
using handle = object;
using list = object;
using tuple = object;
using dict = object;

template <typename... Arguments>
object object::operator()(const Arguments&... arguments) const {
  const warpsmith_torch::Value all = std::tie(arguments...);
  return object(warpsmith_torch::Ask("call", {&value_, &all}));
}

inline object none() { return {}; }
inline size_t len(const object& sequence) { return sequence.size(); }
template <typename T>
T cast(const object& value) {
  return value.cast<T>();
}
template <typename... Items>
object make_tuple(const Items&... items) {
  return object(std::tie(items...));
}

}  // namespace pybind11

namespace py = pybind11;

#define WARPSMITH_JOINED(a, b) a##b
#define WARPSMITH_MODULE(name, module, unique)                                              \
  static void WARPSMITH_JOINED(warpsmith_define_, unique)(::warpsmith_torch::Module&);      \
  static ::warpsmith_torch::ModuleRegistration WARPSMITH_JOINED(warpsmith_module_, unique)( \
      name, WARPSMITH_JOINED(warpsmith_define_, unique));                                   \
  void WARPSMITH_JOINED(warpsmith_define_, unique)(::warpsmith_torch::Module & module)

#define PYBIND11_MODULE(name, module) WARPSMITH_MODULE(#name, module, __COUNTER__)
#define TORCH_LIBRARY(name, module) WARPSMITH_MODULE("torch.ops." #name, module, __COUNTER__)
#define TORCH_LIBRARY_FRAGMENT TORCH_LIBRARY
#define TORCH_LIBRARY_IMPL(name, key, module) \
  WARPSMITH_MODULE("torch.ops." #name "/" #key, module, __COUNTER__)
#define TORCH_FN(function) function
#define REGISTER_BINDING(name, define) \
  WARPSMITH_MODULE("cuda_extension", warpsmith_module, __COUNTER__) { define(warpsmith_module); }
