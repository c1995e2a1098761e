// Parses IR in the layout of MLIR's printer, which starts each operation on a new line. The parser
// knows no operation's grammar: it collects operands, types and regions in their order.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "devices/ttir/lexer.h"
#include "devices/ttir/type.h"

namespace warpsmith::ttir {

struct Operation;

struct Block {
  std::string_view label;
  std::vector<std::string_view> arguments;
  std::vector<Operation> operations;
};

using Region = std::vector<Block>;  // It has at least one block.

struct Successor {
  std::string_view label;
  size_t first_operand = 0;
};

// An operation refers to the tokens that it was parsed from.
struct Operation {
  std::string_view name;
  std::vector<std::string> results;
  // These include the values that a function or a loop declares in its first line.
  std::vector<std::string_view> operands;
  std::vector<Type> types;  // Types inside attribute dictionaries are left out.
  std::vector<Successor> successors;
  std::vector<Region> regions;
  std::span<const Token> tokens;  // They run from after the name to the first region.
  int line = 0;

  // Returns the value of `key = value`, or an empty string.
  std::string_view Attribute(std::string_view key) const;
  // Returns the numbers of `key = 1 : i32` or `key = array<i32: 1, 0>`.
  std::vector<int64_t> Integers(std::string_view key) const;
  int64_t Integer(std::string_view key) const;
  // Returns the first token of this kind.
  const Token& First(Token::Kind kind) const;
  const Type& ResultType() const;
  const Region& RegionAt(size_t index) const;
};

struct Module {
  std::map<std::string_view, Operation> functions;  // The keys are symbol tokens.
  std::string_view entry;                           // This is the only public function.
};

Module ParseModule(std::span<const Token> tokens);

}  // namespace warpsmith::ttir
