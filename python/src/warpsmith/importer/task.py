"""From a problem to a task of a suite: seen at several sizes (seen.py), its numbers are told as expressions of them."""
import logging
import random
import re

from warpsmith.importer import fit
from warpsmith.importer.problem import Unusable
from warpsmith.importer.seen import Seen

HOST_COST = 1 << 20  # operations of a case for the host device: about a millisecond of one core
HOST_ELEMENTS = 1 << 17
STEPS = (1, 2, 3, 4, 8, 16, 32, 64, 128, 256, 512, 1024)
logging.getLogger("torch._subclasses.fake_tensor").setLevel(logging.CRITICAL)  # sizes that do not fit are tried


class Finder:
    """Which numbers are a task's dims, what steps they take, and the sizes of its cases."""

    def __init__(self, problem):
        self.problem = problem
        self.tied = {}  # a size, and those that only change with it
        self.steps = {}
        self.known = {}
        self.published = self.see({})

    def whole(self, sizes):
        """These sizes, and those that follow them."""
        return {**sizes, **{other: size for name, size in sizes.items() for other in self.tied.get(name, ())}}

    def see(self, sizes):
        """The problem at these sizes. Unusable: it cannot be built, or not written down."""
        try:
            return Seen(self.problem, self.whole(sizes))
        except Unusable:
            raise
        except Exception as error:  # whatever a problem's own Python may do
            text = str(error).strip().splitlines()
            raise Unusable("does not run", f"{type(error).__name__}: {text[0] if text else ''}") from None

    def alike(self, sizes):
        """The problem at these sizes, where it is the same task; else None."""
        key = tuple(sorted(self.whole(sizes).items()))
        if key not in self.known:
            try:
                seen = self.see(sizes)
                self.known[key] = seen if fit.like(self.published.tree, seen.tree) else None
            except Unusable:
                self.known[key] = None
        return self.known[key]

    def find_dims(self):
        alone = [name for name, size in self.problem.sizes.items() if size > 1 and not self._find_step(name)]
        for name in alone:
            if any(name in others for others in self.tied.values()):
                continue
            self.tied[name] = [other for other in alone
                               if other != name and self.problem.sizes[other] == self.problem.sizes[name]]
            if not self.tied[name] or not self._find_step(name):
                del self.tied[name]
        if not self.steps:
            raise Unusable("no size", "no top-level constant determines a tensor shape")
        return self.steps

    def _find_step(self, name):
        """Whether a size can change at all; where it is a tensor's, by how much at a time."""
        size = self.problem.sizes[name]
        for step in STEPS:
            seen = self.alike({name: size + step}) if step <= size else None
            if seen and self._shapes(seen):
                self.steps[name] = step
            if seen:
                return True
        return False

    def _shapes(self, seen):
        """Whether what changed is a size of a tensor, and no kernel, stride or group."""
        before, after = self.published.tree, seen.tree
        changed = [name for name in before["inputs"] if before["inputs"][name]["shape"] != after["inputs"][name]["shape"]]
        if any(name in self.published.forward for name in changed):
            return True
        for name in changed:
            pairs = list(zip(before["inputs"][name]["shape"], after["inputs"][name]["shape"]))
            if len(pairs) > 2 and any(a != b for a, b in pairs[2:]) and pairs[0][0] != 1:
                return False  # of a convolution's weight
        windows = [(a, b) for a, b in zip(before["lines"], after["lines"]) if a != b and re.search("conv|pool", str(a))]
        return bool(changed) and not windows

    def small(self):
        """Sizes for the host device: halved until one core does them in about a millisecond."""
        sizes = {name: self.problem.sizes[name] for name in self.steps}
        seen, stuck = self.published, set()
        while seen.cost > HOST_COST or seen.elements > HOST_ELEMENTS:
            free = [name for name in sizes if name not in stuck and sizes[name] >= 2 * self.steps[name]]
            if not free:
                break
            name = max(free, key=lambda n: sizes[n] / self.steps[n])
            far = max(seen.cost / HOST_COST, seen.elements / HOST_ELEMENTS) > 256
            for share in (8, 2) if far else (2,):
                fewer = sizes[name] // share // self.steps[name] * self.steps[name]
                smaller = self.alike({**sizes, name: fewer}) if fewer else None
                if smaller:
                    sizes, seen = {**sizes, name: fewer}, smaller
                    break
            else:
                stuck.add(name)
        return sizes

    def odd(self, sizes):
        """Other sizes near these, not powers of two where that can be helped."""
        other = dict(sizes)
        for name, step in self.steps.items():
            for change in (-step, step):
                size = sizes[name] + change
                if size > 0 and self.alike({**other, name: size}):
                    other[name] = size
                    break
        return other

    def points(self, cases, count=12):
        """Sizes, with what is seen there, that tell one expression from another."""
        draw = random.Random(1)
        seen = [({name: self.problem.sizes[name] for name in self.steps}, self.published)]
        seen += [(sizes, self.alike(sizes)) for sizes in cases]
        tries = 0
        while len(seen) < count + 3 and tries < 3 * count:
            tries += 1
            base = draw.choice(seen)[0]
            sizes = {name: base[name] + step * draw.randrange(0, 8) for name, step in self.steps.items()}
            found = self.alike(sizes)
            if found and all(sizes != known for known, _ in seen):
                seen.append((sizes, found))
        return seen


def make(problem):
    """A task as a dict: inputs, scalars, outputs with expressions for sizes; lines; cases. Unusable: why not."""
    finder = Finder(problem)
    finder.find_dims()
    small = finder.small()
    odd = finder.odd(small)
    seen = finder.points([small] if odd == small else [small, odd])
    if any(found is None for _, found in seen):
        raise Unusable("sizes", "at small sizes it is another task")
    try:
        task = fit.unite([found.tree for _, found in seen], [sizes for sizes, _ in seen],
                         [found.sizes_between for _, found in seen])
    except fit.Differs as why:
        raise Unusable("sizes", str(why)) from None
    task["dims"] = list(finder.steps)
    task["sizes"], task["labels"], task["parameters"] = finder.whole, seen[0][1].labels, seen[0][1].parameters
    task["cases"] = {"gpu": {"train": [seen[0][0]]},
                     "host": {"train": [small], **({"edge": [odd]} if odd != small else {})}}
    return task
