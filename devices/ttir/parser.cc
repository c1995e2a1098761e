#include "devices/ttir/parser.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "common/base/parse.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

constexpr size_t kMaxOperations = 200'000;
constexpr size_t kMaxResults = 400'000;
constexpr size_t kMaxNameBytes = 256;

std::optional<Element> ElementNamed(std::string_view name) {
  constexpr std::string_view kNames[] = {"i1",     "i8",  "i16",  "i32", "i64", "f8E4M3FN",
                                         "f8E5M2", "f16", "bf16", "f32", "f64"};
  const auto* found = std::ranges::find(kNames, name);
  if (found == std::end(kNames)) return std::nullopt;
  return static_cast<Element>(found - kNames);
}

bool StartsType(const Token& token) {
  return token.kind == Token::Kind::kType ||
         (token.kind == Token::Kind::kWord &&
          (token.text == "tensor" || token.text.starts_with("f8E") || ElementNamed(token.text)));
}

// A shape such as 16x16xf32 does not follow the token boundaries, so this reads characters.
Type ParseType(const std::string_view whole) {
  std::string_view text = whole;
  const auto consume = [&](std::string_view prefix) {
    if (!text.starts_with(prefix)) return false;
    text.remove_prefix(prefix.size());
    return true;
  };
  Type type;
  if (consume("tensor<")) {
    while (const auto size = ParseWhole<uint32_t>(text.substr(0, text.find('x')))) {
      Require(std::has_single_bit(*size), "a tensor's size is not a power of two");
      type.shape.push_back(*size);
      Require(type.shape.size() <= kMaxRank && ElementCount(type.shape) <= kMaxElements,
              "a tensor is too large");
      text.remove_prefix(std::min(text.find('x'), text.size() - 1) + 1);
    }
  }
  const bool pointer = consume("!tt.ptr<");
  const auto element = ElementNamed(text.substr(0, text.find_first_of(",>")));
  if (!element) Unsupported("the type " + Quote(whole));
  type.element = pointer ? Element::kPointer : *element;
  if (pointer) type.pointee = *element;
  return type;
}

class Parser {
 public:
  explicit Parser(std::span<const Token> tokens) : at_(tokens.data()), lines_(tokens) {}

  Operation TopLevel() {
    std::optional<Operation> module;
    while (at_->kind != Token::Kind::kEnd) {
      if (at_->kind == Token::Kind::kAlias) {
        do at_ = SkipBrackets(at_);
        while (!at_->starts_line);
        continue;
      }
      Require(!module && at_->text == "module", "the text must hold exactly one module");
      module = ParseOperation();
    }
    Require(module.has_value(), "the text must hold exactly one module");
    return std::move(*module);
  }

 private:
  Operation ParseOperation() {
    if (++operations_ > kMaxOperations) Unsupported("a kernel with over 200,000 operations");
    Operation operation;
    while (at_->kind == Token::Kind::kValue) ParseResult(operation);
    operation.name = at_->text;
    if (at_->kind == Token::Kind::kString)
      operation.name = at_->text.substr(1, at_->text.size() - 2);
    else
      Require(at_->kind == Token::Kind::kWord, "an operation has no name");
    ++at_;
    ParseRest(operation);
    return operation;
  }

  // %x:2 defines %x#0 and %x#1.
  void ParseResult(Operation& operation) {
    const std::string name(at_->text);
    const bool several = at_[1].text == ":";
    const uint32_t count = several ? ParseWhole<uint32_t>(at_[2].text).value_or(0) : 1;
    results_ += count;
    Require(count > 0 && results_ <= kMaxResults, "the number of results is invalid");
    if (several && name.size() > kMaxNameBytes) Unsupported("a name of over 256 characters");
    for (uint32_t i = 0; i < count; ++i)
      operation.results.push_back(several ? name + "#" + std::to_string(i) : name);
    at_ += several ? 3 : 1;
    Require(at_->text == "," || at_->text == "=", "a result is not followed by `=`");
    ++at_;
  }

  void ParseRest(Operation& operation) {
    const Token* first = at_;
    while (!at_->starts_line) {
      if (at_->text == "{" && at_[1].starts_line) {
        operation.regions.push_back(ParseRegion());
        continue;
      }
      Require(at_->text != "}", "a region does not end on a line of its own");
      ParseItem(operation);
      if (operation.regions.empty()) operation.tokens = {first, at_};
    }
  }

  void ParseItem(Operation& operation) {
    const Token* item = at_++;
    if (item->text == "{") {
      at_ = SkipBrackets(item);
    } else if (StartsLocation(item)) {
      operation.line = lines_.Of(item);
      at_ = SkipBrackets(at_);
    } else if (item->kind == Token::Kind::kValue) {
      operation.operands.push_back(item->text);
    } else if (item->kind == Token::Kind::kBlock) {
      operation.successors.push_back({item->text, operation.operands.size()});
    } else if (StartsType(*item)) {
      if (at_->text == "<") at_ = SkipBrackets(at_);
      const std::string_view last = at_[-1].text;
      operation.types.push_back(ParseType({item->text.data(), last.data() + last.size()}));
    }
  }

  // Tokenize has bounded the depth of this recursion.
  Region ParseRegion() {
    Region region;
    for (++at_; at_->text != "}";) {
      if (at_->kind != Token::Kind::kBlock) {
        if (region.empty()) region.emplace_back();
        region.back().operations.push_back(ParseOperation());
        continue;
      }
      const std::string_view label = (at_++)->text;
      Operation header;
      ParseRest(header);
      region.push_back({.label = label, .arguments = std::move(header.operands)});
    }
    ++at_;
    if (region.empty()) region.emplace_back();
    return region;
  }

  const Token* at_;
  SourceLines lines_;
  size_t operations_ = 0;
  size_t results_ = 0;
};

const Token* FindValue(std::span<const Token> tokens, std::string_view key) {
  for (size_t i = 0; i + 2 < tokens.size(); ++i)
    if (tokens[i].text == key && tokens[i + 1].text == "=") return &tokens[i + 2];
  return nullptr;
}

}  // namespace

std::string_view Operation::Attribute(std::string_view key) const {
  const Token* value = FindValue(tokens, key);
  return value == nullptr ? std::string_view() : value->text;
}

std::vector<int64_t> Operation::Integers(std::string_view key) const {
  const Token* value = FindValue(tokens, key);
  if (value == nullptr) Malformed("the attribute " + Quote(key) + " is missing");
  const Token* end =
      value->text == "array" && value[1].text == "<" ? SkipBrackets(value + 1) : value + 1;
  std::vector<int64_t> numbers;
  for (; value < end; ++value)
    if (const auto number = ParseWhole<int32_t>(value->text)) numbers.push_back(*number);
  return numbers;
}

int64_t Operation::Integer(std::string_view key) const {
  const std::vector<int64_t> numbers = Integers(key);
  if (numbers.size() != 1) Malformed("the attribute " + Quote(key) + " is no integer");
  return numbers[0];
}

const Token& Operation::First(Token::Kind kind) const {
  const auto found = std::ranges::find(tokens, kind, &Token::kind);
  if (found == tokens.end()) Malformed(Quote(name) + " is incomplete");
  return *found;
}

const Type& Operation::ResultType() const {
  if (types.empty()) Malformed(Quote(name) + " has no type");
  return types.back();
}

const Region& Operation::RegionAt(size_t index) const {
  if (index >= regions.size()) Malformed(Quote(name) + " lacks a region");
  return regions[index];
}

Module ParseModule(std::span<const Token> tokens) {
  Operation top = Parser(tokens).TopLevel();
  Require(top.regions.size() == 1 && top.regions[0].size() == 1, "the module has no single body");
  Module module;
  for (Operation& function : top.regions[0][0].operations) {
    Require(function.name == "tt.func", "the module holds more than functions");
    const std::string_view symbol = function.First(Token::Kind::kSymbol).text;
    if (function.tokens[0].text == "public") {
      Require(module.entry.empty(), "the module has several public functions");
      module.entry = symbol;
    }
    Require(module.functions.emplace(symbol, std::move(function)).second,
            "two functions have one name");
  }
  Require(!module.entry.empty(), "the module has no public function");
  return module;
}

}  // namespace warpsmith::ttir
