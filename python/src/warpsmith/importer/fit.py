"""Whole numbers that follow from a problem's sizes, as expressions of them.

Built at several sizes, a problem gives several trees of texts and numbers that differ in numbers only. Each number
becomes the expression that is right for all of them: (a * size + b) / c, rounded down, as strides and paddings give
it, a sum of such, or a product. A float may be a multiple of such a number, of its square root, or of their inverses.
"""
import itertools
import math
import operator
import re

import torch

MOST_DIVISOR = 64


class Differs(Exception):
    """Two trees are not alike, or no expression fits a number."""


class Expression(str):
    """As suites write it; `/` rounds towards zero there, and none here is negative."""

    def script(self):
        """As TorchScript writes it."""
        return re.sub(r"(?<!/)/(?!/)", "//", self)


class RealExpression(Expression):
    """A float that follows from the sizes, already written as TorchScript."""

    def script(self):
        return str(self)


def _line(name, a, b, c):
    text = name if a == 1 else f"{a} * {name}"
    if b:
        text += f" {'+' if b > 0 else '-'} {abs(b)}"
    if c == 1:
        return text
    return f"({text}) / {c}" if " " in text else f"{text} / {c}"


def _along(name, samples):
    """(a * size + b) / c for a number that depends on one size; samples: (size, number)."""
    samples = sorted(set(samples))
    if len({size for size, _ in samples}) < len(samples) or len(samples) < 2:
        return None
    (low, at_low), (high, at_high) = samples[0], samples[-1]
    slope = (at_high - at_low) / (high - low)
    for c in range(1, MOST_DIVISOR + 1):
        for a in {math.floor(slope * c), math.ceil(slope * c)}:
            if a < 1 or math.gcd(a, c) > 1:
                continue
            # floor((a * size + b) / c) == number, for every sample, leaves b a range
            least = max(number * c - a * size for size, number in samples)
            most = min(number * c - a * size + c - 1 for size, number in samples)
            if least <= most:
                return _line(name, a, min(max(0, least), most), c)
    return None


def _widened(name, samples):
    """The same, taken several times: a pooled size that a stride makes large again."""
    for times in range(2, 9):
        for more in range(-times, times + 1):
            if all(number > more and (number - more) % times == 0 for _, number in samples):
                text = _along(name, [(size, (number - more) // times) for size, number in samples])
                if text:
                    return f"{_factor(text)} * {times}" + (f" {'+' if more > 0 else '-'} {abs(more)}" if more else "")
    return None


def _factor(text):
    return f"({text})" if re.search(r"[-+/]", text) else text


class Fit:
    """Expressions for numbers seen at `points` (each a dict of all sizes)."""

    def __init__(self, points):
        self.points = points
        self.names = list(points[0])
        self.lines = {name: {name: [p[name] for p in points]} for name in self.names}  # name -> text -> values
        self.found = {}
        self.sums = {}  # text -> values
        self.hints = []  # The sums among these numbers may be factors of others.

    def number(self, values):
        """The expression for one number a point; an int where it never changes. Differs: there is none."""
        values = tuple(values)
        if len(set(values)) == 1:
            return values[0]
        if values not in self.found:
            self.found[values] = self._search(values)
        if self.found[values] is None:
            raise Differs(f"no expression of {', '.join(self.names)} gives {', '.join(map(str, values[:4]))}, ...")
        return Expression(self.found[values])

    def learn(self, values):
        """Numbers that follow from one size are factors of those that follow from several."""
        if len(set(values)) > 1:
            for name in self.names:
                samples = [(p[name], v) for p, v in zip(self.points, values)]
                text = _along(name, samples) or _widened(name, samples)
                if text:
                    self.lines[name][text] = list(values)

    def learn_sum(self, values):
        """Returns a sum of multiples of sizes that gives `values`, as a concatenation makes it, or None."""
        terms = [term for lines in self.lines.values() for term in lines.items()]
        rows = torch.tensor([known for _, known in terms] + [[1] * len(values)], dtype=torch.float64)
        wanted = torch.tensor(values, dtype=torch.float64)
        plain = tuple(i for i, (text, _) in enumerate(terms) if text in self.names)
        for chosen in [plain, *itertools.combinations(range(len(terms)), 2)]:
            if len(chosen) + 3 > len(values):  # So few points would fit any numbers.
                continue
            matrix = rows[[*chosen, -1]].T
            factors = torch.linalg.lstsq(matrix, wanted[:, None], driver="gelsd").solution[:, 0].round()
            if torch.equal(matrix @ factors, wanted):
                parts = [(int(f), _factor(terms[i][0])) for f, i in zip(factors, chosen)] + [(int(factors[-1]), "")]
                text = ""
                for factor, term in sorted((part for part in parts if part[0]), key=lambda part: part[0] < 0):
                    product = term if abs(factor) == 1 and term else f"{abs(factor)} * {term}".removesuffix(" * ")
                    text += f" {'+' if factor > 0 else '-'} {product}"
                text = text.removeprefix(" + ").strip()
                self.sums[text] = list(values)
                return text
        return None

    def power(self, values, exponents):
        """Returns (c, text, p) where `values` are c * text ** p, for the first exponent that fits."""
        bases = [term for lines in self.lines.values() for term in lines.items()]
        bases += [(text, known) for known, text in self.found.items() if text]
        for (one, us), (other, vs) in itertools.combinations([(n, self.lines[n][n]) for n in self.names], 2):
            bases += [(f"{one} + {other}", list(map(operator.add, us, vs))),
                      (f"{one} * {other}", list(map(operator.mul, us, vs)))]
        for exponent, (text, known) in itertools.product(exponents, bases):
            factors = [value / base ** exponent for value, base in zip(values, known) if base > 0]
            if len(factors) == len(values) and all(math.isclose(f, factors[0], rel_tol=1e-12) for f in factors):
                return float(f"{factors[0]:.14g}"), Expression(text), exponent
        raise Differs(f"no expression of {', '.join(self.names)} gives {', '.join(map(str, values[:4]))}, ...")

    def real(self, values):
        """Returns the expression for one float a point, or the float if it never changes."""
        if len(set(values)) == 1:
            return values[0]
        factor, base, exponent = self.power(values, (-0.5, 0.5, -1, 1))
        text = f"float({base.script()})" if abs(exponent) == 1 else f"torch.sqrt(float({base.script()}))"
        return RealExpression(f"{factor!r} {'*' if exponent > 0 else '/'} {text}")

    def content(self, contents):
        """Returns a distribution whose width shrinks with the sizes, using `fan`. None if it does not change."""
        first = contents[0]
        changing = [key for key in first if type(first[key]) is float and any(c[key] != first[key] for c in contents)]
        if not changing:
            return None
        fitted = {key: self.power([content[key] for content in contents], (-0.5,)) for key in changing}
        fans = {fan for _, fan, _ in fitted.values()}
        fixed = [first[key] for key in ("low", "high") if key in first and key not in changing]
        if first["kind"] not in ("normal", "uniform") or "fan" in first or len(fans) > 1 or any(fixed):
            raise Differs("the distribution of an input changes with the sizes")
        return {**first, **{key: factor for key, (factor, _, _) in fitted.items()}, "fan": fans.pop()}

    def _search(self, values):
        found = self._product(values, self.lines) or self.learn_sum(values)
        if found:
            return found
        for hint in self.hints:
            if len(set(hint)) > 1 and not self._product(hint, self.lines):
                self.learn_sum(hint)
        self.hints = []
        return self._product(values, {**self.lines, "": self.sums}) if self.sums else None

    def _product(self, values, groups):
        self.learn(values)
        for name in self.names:
            for text, known in self.lines[name].items():
                if tuple(known) == values:
                    return text
        for count in range(2, len(groups) + 1):
            for chosen in itertools.combinations(groups, count):
                for texts in itertools.product(*(groups[name] for name in chosen)):
                    products = [math.prod(column) for column in
                                zip(*(groups[name][text] for name, text in zip(chosen, texts)))]
                    if products[0] and values[0]:
                        times = self._times(products, values)
                        if times is not None:
                            return " * ".join(map(_factor, texts)) + times
        for name in self.names:  # a square, such as the patches of an image
            for text, known in self.lines[name].items():
                times = self._times([size * size for size in known], values) if known[0] and values[0] else None
                if times is not None:
                    return f"{_factor(text)} * {_factor(text)}{times}"
        return None

    @staticmethod
    def _times(products, values):
        share = values[0] / products[0]
        if share >= 1 and all(v == p * round(share) for p, v in zip(products, values)):
            return "" if round(share) == 1 else f" * {round(share)}"
        if share < 1 and all(v * round(1 / share) == p for p, v in zip(products, values)):
            return f" / {round(1 / share)}"
        return None  # no whole number between them


def _numbers(trees):
    """Every place in like trees that holds whole numbers, as one list a place."""
    first = trees[0]
    if type(first) is int:
        yield trees
    elif isinstance(first, dict):
        for key in first:
            yield from _numbers([tree[key] for tree in trees])
    elif isinstance(first, list):
        for column in zip(*trees):
            yield from _numbers(list(column))


def like(one, other, reals=False):
    """Returns whether two trees differ only in integers or, with `reals`, also in floats."""
    if type(one) is not type(other):
        return False
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(like(one[key], other[key], reals and key != "scalars") for key in one)
    if isinstance(one, list):
        return len(one) == len(other) and all(like(a, b, reals) for a, b in zip(one, other))
    return type(one) is int or (reals and type(one) is float) or one == other


def unite(trees, points, hints):
    """One tree with expressions for numbers. The trees are alike, one a point. `hints`: for each point a list of
    numbers on the way, whose expressions may be factors of others."""
    fit = Fit(points)
    for numbers in itertools.chain(_numbers(trees), zip(*hints)):
        fit.learn(list(numbers))
    fit.hints = list(dict.fromkeys(zip(*hints)))

    def walk(nodes):
        first = nodes[0]
        if type(first) is int:
            return fit.number(nodes)
        if type(first) is float:
            return fit.real(nodes)
        if isinstance(first, dict) and "kind" in first and (content := fit.content(nodes)):
            return content
        if isinstance(first, dict):
            return {key: walk([node[key] for node in nodes]) for key in first}
        if isinstance(first, list):
            return [walk(list(column)) for column in zip(*nodes)]
        return first

    return walk(trees)
