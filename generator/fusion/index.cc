#include "generator/fusion/index.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <numeric>
#include <utility>

#include "common/base/check.h"

namespace warpsmith::fusion {
namespace {

using AtomKind = Atom::Kind;

bool AtomBefore(const AtomPtr& a, const AtomPtr& b) { return a->key < b->key; }

std::string FactorsKey(const std::vector<AtomPtr>& factors) {
  std::string key;
  for (const AtomPtr& factor : factors) key += "*" + factor->key;
  return key;
}

std::vector<std::string> SortedUnion(const std::vector<std::string>& a,
                                     const std::vector<std::string>& b) {
  std::vector<std::string> both;
  std::ranges::set_union(a, b, std::back_inserter(both));
  return both;
}

Index Compound(AtomKind kind, const Index& a, const Index& b) {
  return Index(std::make_shared<const Atom>(
      Atom{.kind = kind,
           .a = a,
           .b = b,
           .key = fmt::format("({}:{},{})", static_cast<int>(kind), a.key(), b.key()),
           .variables = SortedUnion(a.Variables(), b.Variables())}));
}

std::optional<Index::Term> DivideTerm(const Index::Term& term, const Index::Term& divisor) {
  if (term.coefficient % divisor.coefficient != 0 ||
      !std::ranges::includes(term.factors, divisor.factors, AtomBefore))
    return std::nullopt;
  Index::Term quotient{term.coefficient / divisor.coefficient, {}};
  std::ranges::set_difference(term.factors, divisor.factors, std::back_inserter(quotient.factors),
                              AtomBefore);
  return quotient;
}

// Returns (q, r) with a = q * b + r, where r holds the terms that b does not divide.
std::pair<Index, Index> SplitByDivisor(const Index& a, const Index& b) {
  if (b.terms().size() != 1) return {0, a};
  std::vector<Index::Term> quotient;
  std::vector<Index::Term> rest;
  for (const Index::Term& term : a.terms()) {
    if (auto divided = DivideTerm(term, b.terms()[0]))
      quotient.push_back(std::move(*divided));
    else
      rest.push_back(term);
  }
  return {Index::FromTerms(std::move(quotient)), Index::FromTerms(std::move(rest))};
}

// Returns the largest value of an atom in terms of sizes.
std::optional<Index> AtomUpperBound(const AtomPtr& atom) {
  if (atom->variables.empty()) return Index(atom);
  switch (atom->kind) {
    case AtomKind::kVariable: return atom->a - 1;
    case AtomKind::kRemainder: return UpperBound(atom->b - 1);
    case AtomKind::kQuotient: {
      const auto top = UpperBound(atom->a);
      if (!top || !atom->b.Variables().empty()) return std::nullopt;
      if (const auto exact = DivideExactly(*top + 1, atom->b)) return *exact - 1;
      return *top / atom->b;
    }
    case AtomKind::kMin: return UpperBound(atom->a.Variables().empty() ? atom->a : atom->b);
    default: return std::nullopt;
  }
}

bool AtomIsNonNegative(const AtomPtr& atom) {
  switch (atom->kind) {
    case AtomKind::kMin: return IsNonNegative(atom->a) && IsNonNegative(atom->b);
    case AtomKind::kMax: return IsNonNegative(atom->a) || IsNonNegative(atom->b);
    default: return true;
  }
}

bool IsBelow(const Index& a, const Index& b) {
  const auto top = UpperBound(a);
  return top && IsNonNegative(b - 1 - *top);
}

size_t CountDivisions(const Index& index) {
  size_t count = 0;
  for (const Index::Term& term : index.terms())
    for (const AtomPtr& factor : term.factors)
      if (!factor->variables.empty() && factor->kind != AtomKind::kVariable)
        count += 1 + CountDivisions(factor->a);
  return count;
}

// Returns the atom if the index is exactly one quotient of variables.
const Atom* AsQuotient(const Index& index) {
  if (index.terms().size() != 1) return nullptr;
  const Index::Term& term = index.terms()[0];
  if (term.coefficient != 1 || term.factors.size() != 1) return nullptr;
  const Atom& atom = *term.factors[0];
  return atom.kind == AtomKind::kQuotient && !atom.variables.empty() ? &atom : nullptr;
}

// Returns the greatest common divisor of two products.
Index CommonFactor(const Index::Term& a, const Index::Term& b) {
  Index::Term common{std::gcd(a.coefficient, b.coefficient), {}};
  std::ranges::set_intersection(a.factors, b.factors, std::back_inserter(common.factors),
                                AtomBefore);
  return Index::FromTerms({common});
}

// Returns the quotient and the remainder.
std::pair<Index, Index> Divide(const Index& a, const Index& b) {
  if (b == 0) return {0, 0};
  if (const auto x = a.constant(), y = b.constant(); x && y) return {*x / *y, *x % *y};
  const auto [quotient, rest] = SplitByDivisor(a, b);
  if (rest == 0) return {quotient, 0};
  if (!IsNonNegative(rest)) {
    // A reversed coordinate, as in row * n + (n - 1 - col), borrows from the quotient.
    if (IsNonNegative(rest + b) && IsBelow(rest + b, b)) return {quotient - 1, rest + b};
    return {Compound(AtomKind::kQuotient, a, b), Compound(AtomKind::kRemainder, a, b)};
  }
  if (IsBelow(rest, b)) return {quotient, rest};
  // Where low < g, (high * g + low) / (d * g) is high / d.
  for (const Index::Term& term :
       b.terms().size() == 1 ? rest.terms() : std::vector<Index::Term>{}) {
    const Index common = CommonFactor(term, b.terms()[0]);
    const auto [high, low] = SplitByDivisor(rest, common);
    if (common == 1 || !IsNonNegative(high) || !IsNonNegative(low) || !IsBelow(low, common))
      continue;
    const auto [outer, inner] = Divide(high, SplitByDivisor(b, common).first);
    return {quotient + outer, inner * common + low};
  }
  const Atom* nested = AsQuotient(rest);
  return {quotient + (nested != nullptr ? Compound(AtomKind::kQuotient, nested->a, nested->b * b)
                                        : Compound(AtomKind::kQuotient, rest, b)),
          Compound(AtomKind::kRemainder, rest, b)};
}

// Rewrites x / d * d + x % d as x, and x / d % e * d + x % d as x % (d * e), wherever that removes
// divisions.
Index CancelDivisions(const Index& index) {
  const size_t divisions = CountDivisions(index);
  if (divisions < 2) return index;
  for (const Index::Term& term : index.terms()) {
    for (const AtomPtr& factor : term.factors) {
      if (factor->kind != AtomKind::kRemainder) continue;
      const Index remainder(factor);
      const Index cofactor = SplitByDivisor(Index::FromTerms({term}), remainder).first;
      Index rewritten =
          index + cofactor * (factor->a - factor->b * (factor->a / factor->b) - remainder);
      if (CountDivisions(rewritten) < divisions) return CancelDivisions(rewritten);
      const Atom* inner = AsQuotient(factor->a);
      const auto scale = inner != nullptr ? DivideExactly(cofactor, inner->b) : std::nullopt;
      if (!scale) continue;
      rewritten = index + *scale * (inner->a % (inner->b * factor->b) - inner->b * remainder -
                                    inner->a % inner->b);
      if (CountDivisions(rewritten) < divisions) return CancelDivisions(rewritten);
    }
  }
  return index;
}

Index SubstituteAtom(const AtomPtr& atom, const std::map<std::string, Index>& values) {
  if (std::ranges::none_of(atom->variables,
                           [&](const auto& name) { return values.contains(name); }))
    return Index(atom);
  if (atom->kind == AtomKind::kVariable) return values.at(atom->name);
  const Index a = atom->a.Substitute(values);
  const Index b = atom->b.Substitute(values);
  switch (atom->kind) {
    case AtomKind::kQuotient: return a / b;
    case AtomKind::kRemainder: return a % b;
    case AtomKind::kMin: return Min(a, b);
    default: return Max(a, b);
  }
}

int64_t EvaluateAtom(const Atom& atom, const Dims& values) {
  if (atom.kind == AtomKind::kDimension || atom.kind == AtomKind::kVariable) {
    const auto found = values.find(atom.name);
    CHECK(found != values.end(), "every name of an index has a value");
    return found->second;
  }
  const int64_t a = atom.a.Evaluate(values);
  const int64_t b = atom.b.Evaluate(values);
  switch (atom.kind) {
    case AtomKind::kQuotient: return b == 0 ? 0 : a / b;
    case AtomKind::kRemainder: return b == 0 ? 0 : a % b;
    case AtomKind::kMin: return std::min(a, b);
    case AtomKind::kMax: return std::max(a, b);
    default: return a;
  }
}

std::string PlanText(const Atom& atom) {
  const std::string a = atom.a.Text();
  // The plan's language rejects a division by zero, which an empty tensor can cause.
  const std::string divisor =
      atom.b.constant() ? atom.b.Text() : fmt::format("max({}, 1)", atom.b.Text());
  const std::string dividend = atom.a.terms().size() > 1 ? "(" + a + ")" : a;
  switch (atom.kind) {
    case AtomKind::kSize: return "(" + a + ")";
    case AtomKind::kQuotient: return fmt::format("({} / {})", dividend, divisor);
    case AtomKind::kRemainder: return fmt::format("({} % {})", dividend, divisor);
    case AtomKind::kMin: return fmt::format("min({}, {})", a, atom.b.Text());
    case AtomKind::kMax: return fmt::format("max({}, {})", a, atom.b.Text());
    default: return atom.name;
  }
}

}  // namespace

Index::Index(int64_t constant) {
  if (constant != 0) *this = FromTerms({{constant, {}}});
}

Index::Index(AtomPtr atom) { *this = FromTerms({{1, {std::move(atom)}}}); }

Index Index::FromTerms(std::vector<Term> terms) {
  std::map<std::string, Term> merged;
  for (Term& term : terms) {
    // The tilde sorts the constant last.
    const auto [at, added] =
        merged.try_emplace(term.factors.empty() ? "~" : FactorsKey(term.factors), term);
    if (!added) at->second.coefficient += term.coefficient;
  }
  Index index;
  std::string key;
  for (auto& [factors, term] : merged) {
    if (term.coefficient == 0) continue;
    key += fmt::format("{:+}{}", term.coefficient, factors);
    index.terms_.push_back(std::move(term));
  }
  if (!key.empty()) index.key_ = std::move(key);
  return index;
}

Index Index::Dimension(const std::string& name) {
  return Index(std::make_shared<const Atom>(Atom{.name = name, .key = name}));
}

Index Index::Variable(const std::string& name, const Index& extent) {
  if (extent == 1) return 0;
  return Index(std::make_shared<const Atom>(Atom{.kind = AtomKind::kVariable,
                                                 .name = name,
                                                 .a = extent,
                                                 .key = fmt::format("${}<{}>", name, extent.key()),
                                                 .variables = {name}}));
}

Index operator+(const Index& a, const Index& b) {
  std::vector<Index::Term> terms = a.terms_;
  terms.insert(terms.end(), b.terms_.begin(), b.terms_.end());
  return Index::FromTerms(std::move(terms));
}

Index operator-(const Index& a, const Index& b) { return a + b * -1; }

Index operator*(const Index& a, const Index& b) {
  std::vector<Index::Term> terms;
  for (const Index::Term& x : a.terms_) {
    for (const Index::Term& y : b.terms_) {
      terms.push_back({x.coefficient * y.coefficient, {}});
      std::ranges::merge(x.factors, y.factors, std::back_inserter(terms.back().factors),
                         AtomBefore);
    }
  }
  return Index::FromTerms(std::move(terms));
}

Index operator/(const Index& a, const Index& b) { return Divide(a, b).first; }

Index operator%(const Index& a, const Index& b) { return Divide(a, b).second; }

std::optional<int64_t> Index::constant() const {
  if (terms_.empty()) return 0;
  if (terms_.size() == 1 && terms_[0].factors.empty()) return terms_[0].coefficient;
  return std::nullopt;
}

std::vector<std::string> Index::Variables() const {
  std::vector<std::string> names;
  for (const Term& term : terms_)
    for (const AtomPtr& factor : term.factors) names = SortedUnion(names, factor->variables);
  return names;
}

bool Index::Uses(std::string_view variable) const {
  const std::vector<std::string> names = Variables();
  return std::ranges::find(names, variable) != names.end();
}

Index Index::Substitute(const std::map<std::string, Index>& values) const {
  Index total;
  for (const Term& term : terms_) {
    Index product = term.coefficient;
    for (const AtomPtr& factor : term.factors) product = product * SubstituteAtom(factor, values);
    total = total + product;
  }
  return CancelDivisions(total);
}

int64_t Index::Evaluate(const Dims& values) const {
  int64_t total = 0;
  for (const Term& term : terms_) {
    int64_t product = term.coefficient;
    for (const AtomPtr& factor : term.factors) product *= EvaluateAtom(*factor, values);
    total += product;
  }
  return total;
}

std::string Index::Print(const std::function<std::string(const Atom&)>& atom) const {
  std::vector<Term> terms = terms_;
  std::ranges::stable_sort(terms, [](const Term& a, const Term& b) {
    return std::pair(a.coefficient > 0, a.factors.size()) >
           std::pair(b.coefficient > 0, b.factors.size());
  });
  std::string text;
  for (const Term& term : terms) {
    if (term.coefficient < 0)
      text += text.empty() ? "-" : " - ";
    else if (!text.empty())
      text += " + ";
    std::string product;
    for (const AtomPtr& factor : term.factors)
      product += (product.empty() ? "" : " * ") + atom(*factor);
    if (std::abs(term.coefficient) != 1 || product.empty())
      product += fmt::format("{}{}", product.empty() ? "" : " * ", std::abs(term.coefficient));
    text += product;
  }
  return text.empty() ? "0" : text;
}

std::string Index::Text() const { return Print(PlanText); }

Index Min(const Index& a, const Index& b) {
  if (IsNonNegative(b - a) || (b.Variables().empty() && IsBelow(a, b + 1))) return a;
  if (IsNonNegative(a - b) || (a.Variables().empty() && IsBelow(b, a + 1))) return b;
  return Compound(AtomKind::kMin, a, b);
}

Index Max(const Index& a, const Index& b) {
  if (IsNonNegative(b - a)) return b;
  if (IsNonNegative(a - b)) return a;
  return Compound(AtomKind::kMax, a, b);
}

Index CeilDiv(const Index& a, const Index& b) {
  if (const auto exact = DivideExactly(a, b)) return *exact;
  return (a + b - 1) / b;
}

Index AsSize(const Index& size) {
  return size.terms().size() > 1 ? Compound(AtomKind::kSize, size, 0) : size;
}

std::optional<Index> DivideExactly(const Index& a, const Index& b) {
  auto [quotient, rest] = SplitByDivisor(a, b);
  if (b.terms().size() != 1 || rest != 0) return std::nullopt;
  return std::move(quotient);
}

bool IsNonNegative(const Index& index) {
  const auto positive = [](const Index::Term& term) {
    return term.coefficient > 0 && std::ranges::all_of(term.factors, AtomIsNonNegative);
  };
  if (std::ranges::all_of(index.terms(), positive)) return true;
  if (index.Variables().empty()) return false;
  const auto top = UpperBound(index * -1);
  return top && std::ranges::all_of((*top * -1).terms(), positive);
}

std::optional<Index> UpperBound(const Index& index) {
  Index total;
  for (const Index::Term& term : index.terms()) {
    const bool varies = std::ranges::any_of(
        term.factors, [](const AtomPtr& factor) { return !factor->variables.empty(); });
    if (varies && !std::ranges::all_of(term.factors, AtomIsNonNegative)) return std::nullopt;
    if (varies && term.coefficient < 0) continue;
    Index product = term.coefficient;
    for (const AtomPtr& factor : term.factors) {
      const auto top = AtomUpperBound(factor);
      if (!top) return std::nullopt;
      product = product * *top;
    }
    total = total + product;
  }
  return total;
}

Index Product(std::span<const Index> sizes) {
  Index product = 1;
  for (const Index& size : sizes) product = product * size;
  return product;
}

Index Linearize(std::span<const Index> coordinates, std::span<const Index> shape) {
  CHECK(coordinates.size() == shape.size(), "there is one coordinate per axis");
  Index offset;
  for (size_t i = 0; i < shape.size(); ++i)
    offset = CancelDivisions(offset * shape[i] + coordinates[i]);
  return offset;
}

std::vector<Index> Delinearize(const Index& offset, std::span<const Index> shape) {
  std::vector<Index> coordinates(shape.size());
  size_t first = 0;
  while (first < shape.size() && shape[first] == 1) ++first;
  Index rest = offset;
  for (size_t i = shape.size(); i-- > first;) {
    coordinates[i] = i == first ? rest : rest % shape[i];
    rest = rest / shape[i];
  }
  return coordinates;
}

}  // namespace warpsmith::fusion
