// Writes records with long lists as JSON text. A `Json` value takes several times the memory of its
// text, so these functions convert only one element of a list at a time. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/wire/json.h"

namespace warpsmith {

// Builds the line of one JSON object. The members' names must differ.
class JsonObjectText {
 public:
  void AddMembers(const Json& object) {
    if (object.empty()) return;
    const std::string line = JsonLine(object);
    BeginMember();
    text_.append(line, 1, line.size() - 2);
  }

  // `line_of` returns the JSON text of an element. `name` must need no escapes.
  template <typename List, typename LineOf>
  void AddList(std::string_view name, const List& elements, const LineOf& line_of) {
    BeginMember();
    text_.append("\"").append(name).append("\":[");
    const char* separator = "";
    for (const auto& element : elements) {
      text_.append(separator).append(line_of(element));
      separator = ",";
    }
    text_ += ']';
  }

  template <typename Record>
  void AddRecord(const Record& record) {
    RecordOf<Record>::ForEach(
        record, [this](const char* name, const auto& member) { this->Add(name, member); });
  }

  [[nodiscard]] std::string Take() { return std::move(text_ += '}'); }

 private:
  template <typename T>
  void Add(const char* name, const std::vector<T>& elements) {
    AddList(name, elements, [](const T& element) { return JsonLine(ToJson(element)); });
  }
  template <typename T>
  void Add(const char* name, const T& member) {
    Json object = Json::object();
    MemberWriter{&object}(name, member);
    AddMembers(object);
  }
  void BeginMember() {
    if (text_.size() > 1) text_ += ',';
  }

  std::string text_ = "{";
};

// Returns the same text as JsonLine(ToJson(record)).
template <typename Record>
[[nodiscard]] std::string RecordJsonLine(const Record& record) {
  JsonObjectText text;
  text.AddRecord(record);
  return text.Take();
}

}  // namespace warpsmith
