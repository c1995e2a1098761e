"""From a problem to a task of a suite: seen at several sizes (seen.py), its numbers are told as expressions of them."""
import contextlib
import logging
import random
import re

from warpsmith.importer import fit, index_expressions, stable_sizes, suite_text
from warpsmith.importer.lowering import unique_name
from warpsmith.importer.problem import Problem, Unusable
from warpsmith.importer.seen import Seen
from warpsmith.importer.tracing import refusal
from warpsmith.importer.untraced import Untraced

HOST_COST = 1 << 20  # operations of a case for the host device: about a millisecond of one core
HOST_ELEMENTS = 1 << 17
MAX_HOST_ELEMENTS = 1 << 28
HOST_SLACK = 2  # A host case grows while it is below both limits by this factor.
OWN_SIZES_LOAD = 8  # Up to this multiple of the limits, the problem's own sizes are a host case too.
LARGE_GRAPH_LINES = 60  # A trace of more takes about a second, so fewer sizes are sampled.
MAX_DRAW_LINES = 1000
LEAST_TEMP_BYTES = 64 << 20  # Every case allows as many temps (common/suite/resolve.h).
STEPS = (1, 2, 3, 4, 8, 16, 32, 64, 128, 256, 512, 1024)
logging.getLogger("torch._subclasses.fake_tensor").setLevel(logging.CRITICAL)  # sizes that do not fit are tried


def _seen(problem, sizes, on_meta=False):
    return (Untraced if problem.untraced else Seen)(problem, sizes, on_meta)


def _load(seen):
    """Returns the work of a case as a multiple of the most that a host case should have."""
    return max(seen.cost / HOST_COST, seen.elements / HOST_ELEMENTS)


class Finder:
    """Which numbers are a task's dims, what steps they take, and the sizes of its cases."""

    def __init__(self, problem, reals):
        self.problem = problem
        self.reals = reals  # Floats may follow from the sizes.
        self.saw_reals = False
        self.tied = {}  # a size, and those that only change with it
        self.steps = {}
        self.known = {}
        self.on_meta = False  # The other sizes are traced on meta tensors (meta_tracing.py).
        self.published = self.see({})
        with contextlib.suppress(Exception):  # The problem's code may need values or a real device.
            self.on_meta = not problem.untraced and _seen(problem, {}, on_meta=True).tree == self.published.tree

    def whole(self, sizes):
        """These sizes, and those that follow them."""
        return {**sizes, **{other: size for name, size in sizes.items() for other in self.tied.get(name, ())}}

    def see(self, sizes):
        """The problem at these sizes. Unusable: it cannot be built, or not written down."""
        try:
            return _seen(self.problem, self.whole(sizes), self.on_meta)
        except Exception as error:  # whatever a problem's own Python may do
            raise refusal(error) from None

    def alike(self, sizes):
        """The problem at these sizes, where it is the same task; else None."""
        key = tuple(sorted(self.whole(sizes).items()))
        if key not in self.known:
            try:
                seen = self.see(sizes)
                # A traced convolution has an empty result where its window does not fit, and a real one fails.
                is_defined = 0 not in seen.sizes_between or 0 in self.published.sizes_between
                is_alike = is_defined and fit.like(self.published.tree, seen.tree, self.reals)
                self.known[key] = seen if is_alike else None
                self.saw_reals |= bool(self.known[key]) and not fit.like(self.published.tree, seen.tree)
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
        for name in self.problem.required:
            if name not in self.steps and not any(name in others for others in self.tied.values()):
                raise Unusable("sizes", f"`{name}` cannot vary: {self._why_fixed(name)}")
        return self.steps

    def batch_dim(self):
        """Returns the dim that changes the first axis of the first input, or None."""
        def leading(seen):
            return next(iter(seen.tree["inputs"].values()))["shape"][:1]

        larger = {name: self.alike({name: self.problem.sizes[name] + step}) for name, step in self.steps.items()}
        return next((name for name, seen in larger.items() if seen and leading(seen) != leading(self.published)), None)

    def _why_fixed(self, name):
        size = self.problem.sizes[name]
        if size < 2:
            return f"its example is {size}; use at least 2"
        try:
            same = fit.like(self.published.tree, self.see({name: 2 * size}).tree, self.reals)
        except Unusable as why:
            return f"at {2 * size}, {why}"
        return "no input's shape depends on it" if same else f"at {2 * size}, other operations run"

    def _find_step(self, name):
        """Whether a size can change at all; where it is a tensor's, by how much at a time."""
        size = self.problem.sizes[name]
        for step in STEPS:
            seen = self.alike({name: size + step}) if step <= size else None
            if not seen and step < size and name in self.problem.required:  # The example may be the maximum.
                seen = self.alike({name: size - step})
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
            if before["lines"] and len(pairs) > 2 and any(a != b for a, b in pairs[2:]) and pairs[0][0] != 1:
                return False  # of a convolution's weight
        windows = [(a, b) for a, b in zip(before["lines"], after["lines"]) if a != b and re.search("conv|pool", str(a))]
        return bool(changed) and not windows

    def small(self):
        """Sizes for the host device: halved until one core does them in about a millisecond."""
        sizes = {name: self.problem.sizes[name] for name in self.steps}
        seen, stuck = self.published, set()
        while _load(seen) > 1:
            free = [name for name in sizes if name not in stuck and sizes[name] >= 2 * self.steps[name]]
            if not free:
                break
            name = max(free, key=lambda n: sizes[n] / self.steps[n])
            far = _load(seen) > 256
            for share in (8, 2) if far else (2,):
                fewer = sizes[name] // share // self.steps[name] * self.steps[name]
                smaller = self.alike({**sizes, name: fewer}) if fewer else None
                if smaller and _load(smaller) < 0.95 * _load(seen) or smaller and fewer >= 16 * self.steps[name]:
                    sizes, seen = {**sizes, name: fewer}, smaller
                    break
            else:
                stuck.add(name)
        return self._grown(sizes, seen)

    def _grown(self, sizes, seen):
        """Doubles sizes until a run is long enough to be timed."""
        free = list(sizes)
        while free and _load(seen) * HOST_SLACK < 1:
            name = min(free, key=lambda n: sizes[n] / self.steps[n])
            larger = self.alike({**sizes, name: 2 * sizes[name]})
            if larger and _load(seen) < _load(larger) <= 1:
                sizes, seen = {**sizes, name: 2 * sizes[name]}, larger
            else:
                free.remove(name)
        return sizes

    def stable(self, sizes):
        """Returns these sizes, or larger ones if the output is ill-conditioned or constant at them."""
        problem, seen = self.problem, self.alike(sizes) or self.published
        if not isinstance(problem, Problem) or problem.untraced or seen.elements > stable_sizes.MAX_PROBED_ELEMENTS:
            return sizes
        limit = stable_sizes.MAX_NOISE_WITH_DRAWS if problem.has_idle_draws else stable_sizes.MAX_NOISE
        return stable_sizes.stable_sizes(sizes, problem.sizes, limit,
                                         lambda dims, seed: stable_sizes.noise(problem, self.whole(dims), seed),
                                         lambda dims: bool(self.alike(dims)))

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
        if len(self.published.tree["lines"]) > LARGE_GRAPH_LINES:
            count = min(count, len(self.steps) + 2)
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


def _finder(problem, reals):
    finder = Finder(problem, reals)
    scripts = [spec["init"].get("then") for spec in finder.published.tree["inputs"].values()]
    if any(isinstance(lines, list) and len(lines) > MAX_DRAW_LINES for lines in scripts):
        raise Unusable("no size", "an input takes too many operations to draw at other sizes; use --exact-sizes")
    if not finder.find_dims() and hasattr(problem, "name_literal_sizes") and problem.name_literal_sizes():
        finder = Finder(problem, reals)
        finder.find_dims()
    if not finder.steps:
        raise Unusable("no size", "no top-level constant or literal size can change a tensor's shape")
    return finder


def make(problem):
    """A task as a dict: inputs, scalars, outputs with expressions for sizes; lines; cases. Unusable: why not."""
    finder = _finder(problem, reals=True)
    try:
        return _fitted(finder)
    except Unusable as why:
        if why.kind != "sizes":
            raise
        first_failure = why
    if finder.saw_reals:
        with contextlib.suppress(Unusable):
            return _fitted(_finder(problem, reals=False))  # The sizes that a float depends on stay constant.
    steps, batch = finder.steps, finder.batch_dim()
    for name in sorted(steps, key=lambda name: name != batch):
        if set(problem.required) <= {name}:
            finder.steps = {name: steps[name]}  # All other sizes stay constant.
            with contextlib.suppress(Unusable):
                return _fitted(finder)
    raise first_failure


def _memory_fields(host_cases):
    """Returns `overwritten`, and `temp_bytes` if the reference needs more than every case allows."""
    # A solution's operators may decompose into more tensors than the reference's.
    needed = 2 * max(seen.peak_bytes for seen in host_cases)
    return {"overwritten": host_cases[0].overwritten} | ({"temp_bytes": needed} if needed > LEAST_TEMP_BYTES else {})


def make_static(problem):
    """Returns a task whose shapes are constants. Its only case, for the host, has the problem's own sizes."""
    seen = _seen(problem, {})
    dims = dict(problem.sizes) or {unique_name("fixed", seen.taken): 1}  # A suite's case needs a dim.
    task = {**seen.tree, "dims": list(dims), "sizes": dict, "labels": seen.labels,
            "parameters": seen.parameters, "forward": seen.forward, "initial": seen.initial, "sources": seen.sources,
            "cases": {"host": {"train": [dims]}}, **_memory_fields([seen])}
    inline_index_sources(task)
    return task


def make_exact(problem):
    """Returns a task whose only case, on every device, has the problem's own sizes."""
    if (elements := _seen(problem, {}).elements) > MAX_HOST_ELEMENTS:
        raise Unusable("too large", f"its own sizes have {elements} elements, too many to check on the host; "
                       "omit --exact-sizes, because the GPU case always has these sizes")
    task = make_static(problem)
    task["cases"]["gpu"] = task["cases"]["host"]
    return task


def host_sizes(problem):
    """Returns sizes at which one core runs the problem in about a millisecond."""
    finder = _finder(problem, reals=True)
    return finder.whole(finder.small())


def _gpu_cases(finder):
    """Returns the problem's own cases by role, without those that differ in a size that is not a dim."""
    roles, own = {}, finder.problem.sizes
    for role, cases in finder.problem.gpu_cases.items():
        for case in cases:
            dims = {name: case[name] for name in finder.steps}
            is_repeated = role == "edge" and any(dims in listed for listed in roles.values())
            if {**own, **finder.whole(dims)} == case and not is_repeated and finder.alike(dims):
                roles.setdefault(role, []).append(dims)
    return roles if "train" in roles else {"train": [{name: own[name] for name in finder.steps}]}


def inline_index_sources(task):
    """Writes `index_into` as one expression. Where that is too long, the indices must match exactly."""
    for output in task["outputs"].values():
        if "index_into" in output:
            text = index_expressions.inlined(output.pop("index_into"), suite_text.statements(task))
            if text:
                output["index_into"] = text
            else:
                output["compare"] = "exact"


def _fitted(finder):
    gpu = _gpu_cases(finder)
    small = finder.stable(finder.small())
    if (elements := (finder.alike(small) or finder.published).elements) > MAX_HOST_ELEMENTS:
        raise Unusable("too large", f"its smallest case has {elements} elements, too many to check on the host; "
                       "write its layer widths as top-level constants")
    odd = finder.odd(small)
    seen = finder.points([small] if odd == small else [small, odd])
    seen += [(dims, finder.alike(dims)) for cases in gpu.values() for dims in cases if dims != seen[0][0]]
    if any(found is None for _, found in seen):
        raise Unusable("sizes", "at small sizes it is another task")
    try:
        task = fit.unite([found.tree for _, found in seen], [sizes for sizes, _ in seen],
                         [found.sizes_between for _, found in seen])
    except fit.Differs as why:
        raise Unusable("sizes", str(why)) from None
    task["dims"] = list(finder.steps)
    task["sizes"], task["labels"], task["parameters"] = finder.whole, seen[0][1].labels, seen[0][1].parameters
    task["forward"], task["initial"], task["sources"] = seen[0][1].forward, seen[0][1].initial, seen[0][1].sources
    inline_index_sources(task)
    edge, own = [odd] * (odd != small), gpu["train"][0]
    # A problem's own tests replace the odd sizes, which its solutions need not support.
    if tests := [dims for dims in gpu.get("edge", []) if _load(finder.alike(dims)) <= OWN_SIZES_LOAD]:
        edge = [dims for dims in tests if dims != small]
    if own not in (small, odd) and isinstance(finder.problem, Problem) and _load(finder.published) <= OWN_SIZES_LOAD:
        edge.append(own)
    task["cases"] = {"gpu": gpu, "host": {"train": [small], **({"edge": edge} if edge else {})}}
    task["steps"] = finder.steps
    task |= _memory_fields([finder.alike(dims) for dims in (small, *edge)])
    return task
