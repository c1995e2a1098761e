"""C++ and Python give a random launch plan the same values, or they both refuse it."""

import json
import keyword
import os
import random
import re
import subprocess
from pathlib import Path

import pytest

from warpsmith.importer import solution
from warpsmith.plans.arithmetic import values
from warpsmith.plans.comment import plan_of

NAMES = {"n": 1000, "zero": 0, "minus": -7, "lambda": 3, "huge": 2**63 - 1, "least": -(2**63)}
LET_NAMES = sorted(
    {*keyword.kwlist, "no", "on", "null", "true", "int", "torch", "e5", "_"} - {*NAMES}
)
OPERATORS = "|| && == != < <= > >= << >> + - * / % + - * / %".split()
INTEGERS = "0 1 2 3 7 62 63 256 010 09 4294967296 9223372036854775807".split()
REALS = "1.5 -0.25 1e-5 -2E+3 .5 7. 01.5".split()
MISTAKES = [*"()?:,=&|~^+.!<", "**", "//", "0x1", "1_0", "2u", " 1.5", "abs(1)", "9" * 19, "é", "²"]


def expression(rng, names, depth):
    """Returns tokens that are joined without regard to precedence."""
    kind = rng.random()
    if depth == 0 or kind < 0.15:
        return [rng.choice(rng.choice([names, INTEGERS]))]
    first, second, third = (expression(rng, names, depth - 1) for _ in range(3))
    if kind < 0.6:
        return [*first, rng.choice(OPERATORS), *second]
    if kind < 0.7:
        return [*rng.choices("--!", k=rng.randint(1, 3)), *first]
    if kind < 0.8:
        return [*first, "?", *second, ":", *third]
    if kind < 0.9:
        return ["(", *first, ")"]
    more = [",", *third] if rng.random() < 0.2 else []
    return [rng.choice(["min", "max", "ceil_div"]), "(", *first, ",", *second, *more, ")"]


def expression_text(rng, names, depth, mistakes=0.0):
    tokens = expression(rng, names, depth)
    if rng.random() < mistakes:
        place = rng.randrange(len(tokens))
        tokens[place : place + rng.randint(0, 1)] = rng.choices(MISTAKES, k=rng.randint(0, 1))
    return "".join(token + rng.choice(["", " "]) for token in tokens).strip()


def random_plan(rng):
    """Returns a source in one of the styles of YAML, quoting, comments and line ends."""
    names, let = list(NAMES), []

    def field(count, reals=()):
        parts = [
            rng.choice(reals) if reals and rng.random() < 0.3 else expression_text(rng, names, 2)
            for _ in range(count)
        ]
        forms = ['"{}"', "'{}'"] + ["[{}]"] * (count > 1) + ["{}"] * (count == 1 or not is_flow)
        if count > 1 and rng.random() < 0.3:
            item = "\n      - "
            return f"[{parts[0]},\n{parts[1]},]" if is_flow else item + item.join(parts)
        return rng.choice(forms if is_flow else [*forms, ">-\n      {}"]).format(", ".join(parts))

    def mapping(entries, indent):
        pairs = [f"{key}:{space}{value}" for key, value in entries]
        return (
            "{" + rng.choice([", ", ",", ",\n    "]).join(pairs) + "}"
            if is_flow
            else f"\n{indent}".join(pairs)
        )

    is_flow, space = rng.random() < 0.5, rng.choice([" ", " ", " ", "   ", "\t", ""])
    for name in rng.sample(LET_NAMES, 2):
        let.append((name, field(1)))
        names += [name] * 3
    launch = {"kernel": "k", "grid": field(2), "block": field(1), "args": field(2, REALS)}
    launch[rng.choice(["shared", "cluster"])] = rng.choice(["", "~", "null"])
    remark = rng.choice(["", "  # Isn't it (a: b)?"])
    body = (
        f"\nlet:{remark}\n  {mapping(let, '  ')}\nlaunches:\n  - {mapping(launch.items(), '    ')}"
    )
    if rng.random() < 0.3:
        body = body.replace("\n", "\n * ")
    source = f"/* warpsmith{body}\n*/\n__global__ void k() {{}}\n"
    return source.replace("\n", rng.choice(["\n", "\n", "\r\n"]))


def plan_with_arguments(text):
    return f'/* warpsmith\nlaunches: [{{kernel: k, grid: 1, block: 1, args: "{text}"}}]\n*/'


def cpp_values(sources):
    lines = "".join(json.dumps({"source": source, "names": NAMES}) + "\n" for source in sources)
    program = Path(os.environ["WARPSMITH_BIN"], "evaluate_plans")
    done = subprocess.run([program], input=lines, capture_output=True, text=True, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


def python_values(source):
    plan, names, found = plan_of(source), dict(NAMES), []
    for name, text in plan.get("let", {}).items():
        [names[name]] = values(text, names)
        found.append(names[name])
    [launch] = plan["launches"]
    assert not launch.keys() & {"shared", "cluster"}
    return found + [v for key in ("grid", "block", "args") for v in values(launch[key], names)]


@pytest.fixture(scope="module")
def accepted_plans():
    sources = [random_plan(random.Random(seed)) for seed in range(1500)]
    accepted = [pair for pair in zip(sources, cpp_values(sources), strict=True) if pair[1]]
    assert len(accepted) > 250
    return accepted


def test_expressions_have_the_same_values_and_errors():
    rng = random.Random(0)
    texts = [expression_text(rng, list(NAMES), rng.randint(1, 3), 0.3) for _ in range(5000)]
    texts += [*REALS, *MISTAKES, "", "1,", "- 1.5", "--least", "least % -1", "unknown", "min(1)"]
    expected = cpp_values(map(plan_with_arguments, texts))
    assert 1000 < expected.count(None) < 2500
    for text, cpp in zip(texts, expected, strict=True):
        try:
            python = [1, 1, *values(text, NAMES)]
        except ValueError:
            python = None
        # Only C++ refuses an unknown name in an operand that is not computed.
        unknown = set(re.findall(r"\b[a-z]\w*", text)) - {*NAMES, "min", "max", "ceil_div"}
        if cpp or not (unknown and re.search(r"\?|&&|\|\|", text)):
            assert repr(python) == repr(cpp), text


def test_python_reads_each_plan_that_cpp_accepts(accepted_plans):
    for source, expected in accepted_plans:
        assert repr(python_values(source)) == repr(expected), source


def test_an_exported_solution_computes_the_same_values(accepted_plans):
    helpers = {}
    exec(solution.LOADER_CODE % {"name": "", "flags": "[]"}, helpers)
    for source, expected in accepted_plans:
        # An export's dimensions come from Python code, so none of them is a keyword.
        plan = solution.full_plan(source.replace("lambda", "three"))
        names = {**helpers, **NAMES, "three": NAMES["lambda"]}
        for let in plan["let"]:
            exec(f"{let['name']} = {let['text']}", names)
        [launch] = plan["launches"]
        texts = [let["name"] for let in plan["let"]]
        texts += [*launch["grid"], *launch["block"], *launch["args"]]
        assert repr([eval(text, names) for text in texts]) == repr(expected), source
