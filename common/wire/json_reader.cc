#include "common/wire/json_reader.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "common/base/utf8.h"

namespace warpsmith {
namespace {

constexpr JsonLimits kNoJsonLimits{.max_depth = SIZE_MAX, .max_values = SIZE_MAX};
constexpr size_t kMaxJsonErrorBytes = 300;  // The library quotes a whole token.

// Builds a value from the parser's events. The library's own builders take quadratic time: they
// search an object for each new member, and an array whenever an object in it ends.
class JsonBuilder {
 public:
  JsonBuilder(const JsonLimits& limits, bool throws) : limits_(limits), throws_(throws) {}

  [[nodiscard]] Result<Json> Read(std::string_view text) && {
    if (Json::sax_parse(text, this)) return std::move(values_.back());
    return tl::unexpected(std::move(problem_));
  }

  // The parser calls the remaining public methods, and stops if one returns false.
  bool null() { return Add(nullptr); }
  bool boolean(bool value) { return Add(value); }
  bool number_integer(int64_t value) { return Add(value); }
  bool number_unsigned(uint64_t value) { return Add(value); }
  bool number_float(double value, const std::string&) { return Add(value); }
  bool string(std::string& value) { return Add(value); }
  bool binary(Json::binary_t& value) { return Add(std::move(value)); }
  bool start_array(size_t) { return Open(); }
  bool start_object(size_t) { return Open(); }

  bool key(std::string& name) {
    names_.push_back(name);
    return true;
  }

  bool end_array() {
    const auto first = values_.begin() + static_cast<ptrdiff_t>(starts_.back());
    Json array = Json::array();
    array.get_ref<Json::array_t&>().assign(std::make_move_iterator(first),
                                           std::make_move_iterator(values_.end()));
    return Close(std::move(array));
  }

  bool end_object() {
    const size_t count = values_.size() - starts_.back();
    std::string* const names = names_.data() + (names_.size() - count);
    Json* const values = values_.data() + starts_.back();
    MergeDuplicates(names, values, count);
    Json object = Json::object();
    Json::object_t& members = object.get_ref<Json::object_t&>();
    members.reserve(count);  // Growing would copy the members, because their names are const.
    for (size_t i = 0; i < count; ++i)
      if (!values[i].is_discarded())
        members.emplace_back(std::move(names[i]), std::move(values[i]));
    names_.resize(names_.size() - count);
    return Close(std::move(object));
  }

  template <typename Exception>
  bool parse_error(size_t, const std::string&, const Exception& error) {
    if (throws_) throw error;
    problem_ = {ErrorCode::kCorrupt,
                "is not JSON: " + std::string(Utf8Prefix(error.what(), kMaxJsonErrorBytes))};
    return false;
  }

 private:
  bool Refuse(std::string problem) {
    problem_ = {ErrorCode::kInvalidInput, std::move(problem)};
    return false;
  }

  bool Count() {
    return ++count_ <= limits_.max_values ||
           Refuse("has more than " + std::to_string(limits_.max_values) + " JSON values");
  }

  template <typename T>
  bool Add(T&& value) {
    values_.emplace_back(std::forward<T>(value));
    return Count();
  }

  bool Open() {
    if (starts_.size() == limits_.max_depth)
      return Refuse("is nested deeper than " + std::to_string(limits_.max_depth) + " levels");
    starts_.push_back(values_.size());
    return Count();
  }

  bool Close(Json container) {
    values_.resize(starts_.back());
    starts_.pop_back();
    values_.push_back(std::move(container));
    return true;
  }

  // Moves the last value of each name to its first member, and discards the name's other members.
  void MergeDuplicates(const std::string* names, Json* values, size_t count) {
    order_.resize(count);
    std::iota(order_.begin(), order_.end(), size_t{0});
    // Most names differ in length, which is the fastest comparison.
    std::sort(order_.begin(), order_.end(), [&](size_t a, size_t b) {
      if (names[a].size() != names[b].size()) return names[a].size() < names[b].size();
      const int sign = names[a].compare(names[b]);
      return sign != 0 ? sign < 0 : a < b;
    });
    for (size_t i = count; i > 1; --i)
      if (names[order_[i - 1]] == names[order_[i - 2]])
        values[order_[i - 2]] = std::exchange(values[order_[i - 1]], Json::value_t::discarded);
  }

  const JsonLimits limits_;
  const bool throws_;
  size_t count_ = 0;
  std::vector<Json> values_;        // These are the finished values of all open containers.
  std::vector<std::string> names_;  // These are the members' names of all open objects.
  std::vector<size_t> starts_;      // Each open container has the values from this index on.
  std::vector<size_t> order_;
  Error problem_;
};

}  // namespace

Result<Json> ReadJson(std::string_view text, const JsonLimits& limits) {
  return JsonBuilder(limits, /*throws=*/false).Read(text);
}

Json ParseJson(std::string_view text) {
  return ReadJson(text, kNoJsonLimits).value_or(Json::value_t::discarded);
}

Json ParseJsonOrThrow(std::string_view text) {
  return *JsonBuilder(kNoJsonLimits, /*throws=*/true).Read(text);
}

}  // namespace warpsmith
