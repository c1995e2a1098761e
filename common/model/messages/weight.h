// About how many bytes a record takes: its texts, lists and numbers, however deep. Pure.
#pragma once

#include <cstddef>
#include <type_traits>
#include <variant>

#include "schema/record.h"

namespace warpsmith {

template <typename T>
size_t WeightOf(const T& value) {
  const auto sum = [](const auto& parts) {
    size_t bytes = 0;
    for (const auto& part : parts) bytes += WeightOf(part);
    return bytes;
  };
  if constexpr (std::is_same_v<T, Unrecognized>) {
    return value.content.size();
  } else if constexpr (requires { RecordOf<T>::kName; }) {
    size_t bytes = 0;
    RecordOf<T>::ForEach(value, [&](const char*, const auto& part) { bytes += WeightOf(part); });
    return bytes;
  } else if constexpr (requires { std::variant_size<T>::value; }) {
    return std::visit([](const auto& part) { return WeightOf(part); }, value);
  } else if constexpr (requires { value.has_value(); }) {
    return value ? WeightOf(*value) : 0;
  } else if constexpr (requires { value.first, value.second; }) {
    return WeightOf(value.first) + WeightOf(value.second);
  } else if constexpr (requires {
                         typename T::value_type;
                         value.size();
                       }) {
    if constexpr (std::is_arithmetic_v<typename T::value_type>)
      return value.size() * sizeof(typename T::value_type);
    else
      return sum(value);
  } else {
    return sizeof(T);
  }
}

}  // namespace warpsmith
