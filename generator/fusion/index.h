// Integer expressions over a task's dimensions and a kernel's loop variables. Pure.
//
// An Index is a polynomial in normal form, so equal expressions usually compare equal. Division and
// remainder simplify by the ranges of the variables, which lets a reshape and its inverse cancel. A
// missed simplification costs speed or a fusion, but never correctness.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/model/tasks/task.h"

namespace warpsmith::fusion {

struct Atom;
using AtomPtr = std::shared_ptr<const Atom>;

class Index {
 public:
  struct Term {
    int64_t coefficient = 0;
    std::vector<AtomPtr> factors;  // Sorted by key. A constant has none.
  };

  Index() = default;
  Index(int64_t constant);  // NOLINT(google-explicit-constructor): sizes are often literals.
  explicit Index(AtomPtr atom);

  // A dimension or an integer scalar of the task.
  static Index Dimension(const std::string& name);
  // A variable in [0, extent).
  static Index Variable(const std::string& name, const Index& extent);

  friend Index operator+(const Index& a, const Index& b);
  friend Index operator-(const Index& a, const Index& b);
  friend Index operator*(const Index& a, const Index& b);
  // Division truncates as in C, so the dividend must not be negative where the result is used.
  friend Index operator/(const Index& a, const Index& b);
  friend Index operator%(const Index& a, const Index& b);
  friend bool operator==(const Index& a, const Index& b) { return a.key_ == b.key_; }

  [[nodiscard]] const std::vector<Term>& terms() const { return terms_; }
  // A canonical text that identifies the expression.
  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] std::optional<int64_t> constant() const;
  // Returns the names of the variables in the expression, each once.
  [[nodiscard]] std::vector<std::string> Variables() const;
  [[nodiscard]] bool Uses(std::string_view variable) const;
  // Replaces variables by name, and simplifies the result.
  [[nodiscard]] Index Substitute(const std::map<std::string, Index>& values) const;
  // `values` names every dimension and variable. A division by zero gives zero, because it occurs
  // only in empty tensors.
  [[nodiscard]] int64_t Evaluate(const Dims& values) const;
  // Prints the polynomial with the given text for each atom.
  [[nodiscard]] std::string Print(const std::function<std::string(const Atom&)>& atom) const;
  // Prints an expression of the launch plan's language.
  [[nodiscard]] std::string Text() const;

  static Index FromTerms(std::vector<Term> terms);

 private:
  std::vector<Term> terms_;
  std::string key_ = "0";
};

struct Atom {
  enum class Kind : uint8_t {
    kDimension,  // `name`
    kVariable,   // `name`, below `a`
    kSize,       // `a`, treated as one factor
    kQuotient,   // a / b
    kRemainder,  // a % b
    kMin,
    kMax,
  };
  Kind kind = Kind::kDimension;
  std::string name;
  Index a, b;
  std::string key;
  std::vector<std::string> variables;  // Sorted. A size has none.
};

using Shape = std::vector<Index>;

Index Min(const Index& a, const Index& b);
Index Max(const Index& a, const Index& b);
Index CeilDiv(const Index& a, const Index& b);

// Returns a non-negative size as a single product: a sum such as `height - 2` becomes one factor.
// Every size in a Shape has this form, so that divisions by it simplify.
Index AsSize(const Index& size);
// Returns a / b if b is a single product that divides every term of a.
std::optional<Index> DivideExactly(const Index& a, const Index& b);
// Returns true only if the expression is non-negative for all sizes and all values of its
// variables.
bool IsNonNegative(const Index& index);
// Returns an expression over sizes that no value of the variables exceeds, if it finds one.
std::optional<Index> UpperBound(const Index& index);

Index Product(std::span<const Index> sizes);
// Converts between coordinates and the row-major offset.
Index Linearize(std::span<const Index> coordinates, std::span<const Index> shape);
std::vector<Index> Delinearize(const Index& offset, std::span<const Index> shape);

}  // namespace warpsmith::fusion
