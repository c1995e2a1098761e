"""Whole numbers that follow from a problem's sizes, as expressions of them.

Built at several sizes, a problem gives several trees of texts and numbers that differ in numbers only. Each number
becomes the expression that is right for all of them: (a * size + b) / c, rounded down, as strides and paddings give
it, or a product of such.
"""
import itertools
import math
import re

MOST_DIVISOR = 64


class Differs(Exception):
    """Two trees are not alike, or no expression fits a number."""


class Expression(str):
    """As suites write it; `/` rounds towards zero there, and none here is negative."""

    def script(self):
        """As TorchScript writes it."""
        return re.sub(r"(?<!/)/(?!/)", "//", self)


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

    def _search(self, values):
        self.learn(values)
        for name in self.names:
            for text, known in self.lines[name].items():
                if tuple(known) == values:
                    return text
        for count in range(2, len(self.names) + 1):
            for chosen in itertools.combinations(self.names, count):
                for texts in itertools.product(*(self.lines[name] for name in chosen)):
                    products = [math.prod(column) for column in
                                zip(*(self.lines[name][text] for name, text in zip(chosen, texts)))]
                    if products[0] and values[0]:
                        times = self._times(products, values)
                        if times is not None:
                            return " * ".join(map(_factor, texts)) + times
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


def like(one, other):
    """Whether two trees differ in whole numbers only."""
    if type(one) is not type(other):
        return False
    if isinstance(one, dict):
        return one.keys() == other.keys() and all(like(one[key], other[key]) for key in one)
    if isinstance(one, list):
        return len(one) == len(other) and all(map(like, one, other))
    return type(one) is int or one == other


def unite(trees, points, hints):
    """One tree with expressions for numbers. The trees are alike, one a point. `hints`: for each point a list of
    numbers on the way, whose expressions may be factors of others."""
    fit = Fit(points)
    for numbers in itertools.chain(_numbers(trees), zip(*hints)):
        fit.learn(list(numbers))

    def walk(nodes):
        first = nodes[0]
        if type(first) is int:
            return fit.number(nodes)
        if isinstance(first, dict):
            return {key: walk([node[key] for node in nodes]) for key in first}
        if isinstance(first, list):
            return [walk(list(column)) for column in zip(*nodes)]
        return first

    return walk(trees)
