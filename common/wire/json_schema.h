// What json.h makes of a record, as JSON Schema (2020-12, which OpenAPI 3.1 has), derived from the
// record's description like the JSON itself. Pure.
#pragma once

#include <limits>
#include <span>
#include <string>

#include "common/wire/json.h"

namespace warpsmith {

// The schemas that were asked for, and all that they refer to.
class JsonSchemas {
 public:
  // Of what json.h writes: every member is there.
  template <typename T>
  Json Written() {
    return Of<T>(true);
  }
  // Of what from_json.h reads: all but the `required` members may be left out, and a name that the
  // record has not is a mistake.
  template <typename T>
  Json Read(const std::vector<std::string>& required) {
    Json reference = Of<T>(false);
    if (!required.empty()) definitions_[RecordOf<T>::kName]["required"] = required;
    return reference;
  }
  const Json& definitions() const { return definitions_; }

 private:
  template <typename T>
  struct Tag {};

  template <typename T>
  Json Of(bool written) {
    return Make(Tag<T>{}, written);
  }

  template <typename T>
  requires std::is_arithmetic_v<T> Json Make(Tag<T>, bool written) {
    if constexpr (std::is_same_v<T, bool>)
      return OfType("boolean");
    else if constexpr (std::is_floating_point_v<T>)
      return OfNumber(written);
    else
      return OfInteger(std::numeric_limits<T>::min(), std::numeric_limits<T>::max());
  }
  Json Make(Tag<std::string>, bool) { return OfType("string"); }
  Json Make(Tag<Unrecognized>, bool) { return OfType("integer"); }
  template <RecordEnum E>
  Json Make(Tag<E>, bool) {
    return OfEnum(EnumWords<E>::kWords);
  }
  template <typename IdTag, typename Rep>
  Json Make(Tag<Id<IdTag, Rep>>, bool written) {
    return Of<Rep>(written);
  }
  template <typename T>
  Json Make(Tag<std::optional<T>>, bool written) {
    return OfOptional(Of<T>(written));
  }
  template <typename T>
  Json Make(Tag<std::vector<T>>, bool written) {
    return OfArray(Of<T>(written), std::nullopt);
  }
  template <typename T, size_t N>
  Json Make(Tag<std::array<T, N>>, bool written) {
    return OfArray(Of<T>(written), N);
  }
  template <typename T>
  Json Make(Tag<std::map<std::string, T>>, bool written) {
    return OfMap(Of<T>(written));
  }
  template <typename... Alternatives>
  Json Make(Tag<std::variant<Alternatives...>>, bool written) {
    const auto& names = UnionOf<std::variant<Alternatives...>>::kNames;
    Members members;
    (members.Add(names[members.list.size()], &JsonSchemas::Of<Alternatives>), ...);
    return OfUnion(members, written);
  }
  template <typename T>
  requires requires { RecordOf<T>::kName; }
  Json Make(Tag<T>, bool written) {
    Members members;
    const T record{};
    RecordOf<T>::ForEach(record, members);
    return OfRecord(RecordOf<T>::kName, members, written);
  }

  // Collects the members of a record, or the alternatives of a union, with their schemas' makers.
  struct Members {
    using Maker = Json (JsonSchemas::*)(bool);
    std::vector<std::pair<std::string, Maker>> list;

    void Add(const char* name, Maker maker);
    void operator()(const char* name, const Duration& member);
    template <typename T>
    void operator()(const char* name, const T&) {
      Add(name, &JsonSchemas::Of<T>);
    }
  };

  static Json OfType(const char* type);
  static Json OfNumber(bool written);
  static Json OfInteger(int64_t minimum, uint64_t maximum);
  static Json OfEnum(std::span<const char* const> words);
  static Json OfOptional(const Json& value);
  static Json OfArray(const Json& element, std::optional<size_t> length);
  static Json OfMap(const Json& value);
  Json OfUnion(const Members& alternatives, bool written);
  Json OfRecord(const std::string& name, const Members& members, bool written);
  Json Properties(const Members& members, bool written);

  Json definitions_ = Json::object();
};

}  // namespace warpsmith
