#!/usr/bin/env python3
"""suite.schema.json and run.schema.json say what the parsers of suites and runs say: no list of fields is kept here.

    suite_schema_test.py WARPSMITH ROOT

A parser names its fields itself, to whoever writes an unknown one; so it is asked, and its answers are held
against the schema. And every shipped file is right by both.
"""
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import jsonschema
import yaml

WARPSMITH, ROOT = sys.argv.pop(1), pathlib.Path(sys.argv.pop(1))
SCHEMA, RUN_SCHEMA = (json.loads((ROOT / "schema" / f"{kind}.schema.json").read_text()) for kind in ("suite", "run"))

# Every map of a suite has an unknown field.
UNKNOWN_FIELDS = """
suite: probe
unheard: 1
tasks:
  - id: probed
    unheard: 1
    inputs: {x: {unheard: 1, dtype: float32, shape: [n], init: {unheard: 1, kind: normal}}}
    scalars: {s: {unheard: 1, dtype: float32, value: 1}}
    outputs: {y: {unheard: 1, dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor: return x + 1"
    work: {unheard: 1}
    cases: {unheard: 1, gpu: {unheard: 1, train: [{n: 8}]}}
"""
# What the parser calls the map, and where the schema describes it.
MAPS = {"the suite": None, "task probed": "task", "input x": "input", "input x: init": "init", "scalar s": "scalar",
        "output y": "output", "work": "work", "cases": ("cases", 1), "gpu cases": "roles"}

# And here are unknown words where there is a choice.
UNKNOWN_WORDS = """
suite: probe
tasks:
  - id: probed
    inputs: {x: {dtype: unheard, shape: [n], init: unheard}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: "def reference(x: Tensor) -> Tensor: return x + 1"
    precision: unheard
    cases: {train: [{n: 8}]}
"""


class Loader(yaml.SafeLoader):
    """Numbers as YAML 1.2 has them, and editors: 1e-4 is one."""


Loader.add_implicit_resolver("tag:yaml.org,2002:float", re.compile(r"^[-+]?(\.\d+|\d+(\.\d*)?)([eE][-+]?\d+)?$"),
                             list("-+.0123456789"))


def complaints(text, *command):
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(text)
        file.flush()
        command = command or ("lint", "--static")
        return subprocess.run([WARPSMITH, *command, file.name], capture_output=True, text=True).stderr


def fields(said):
    """By what the parser calls the map."""
    return {what: words(known) for what, known in
            re.findall(r"^\S+: (.+) has no field `unheard`; write (.+)$", said, re.M)}


def words(text):
    """Of "a, b or c"."""
    return set(re.split(r", | or ", text.strip()))


def described(place):
    if place is None:
        return SCHEMA
    if isinstance(place, tuple):
        return SCHEMA["definitions"][place[0]]["oneOf"][place[1]]
    return SCHEMA["definitions"][place]


class SuiteSchema(unittest.TestCase):
    def test_has_the_fields_of_the_parser_and_no_others(self):
        said = complaints(UNKNOWN_FIELDS)
        known = fields(said)
        self.assertEqual(set(known), set(MAPS), said)
        for what, names in known.items():
            self.assertEqual(set(described(MAPS[what])["properties"]), names, what)

    def test_has_the_words_of_the_parser_and_no_others(self):
        said = complaints(UNKNOWN_WORDS)
        for pattern, place in ((r"dtype `unheard` is unknown; write (.+)", described("dtype")),
                               (r"init is `unheard`; write (.+)", described("kind")),
                               (r"precision is `unheard`; write (.+)", described("task")["properties"]["precision"])):
            found = re.search(pattern, said)
            self.assertTrue(found, said)
            self.assertEqual(set(place["enum"]), words(found[1]))

    def test_every_suite_of_this_tree_is_right_by_it(self):
        suites = [path for path in [*ROOT.glob("suites/**/*.yaml"), *ROOT.glob("tests/**/*.yaml")]
                  if re.search(r"^suite:", path.read_text(), re.M) and re.search(r"^tasks:", path.read_text(), re.M)]
        self.assertGreater(len(suites), 2)
        for path in suites:
            with self.subTest(path=path):
                jsonschema.validate(yaml.load(path.read_text(), Loader), SCHEMA)

    def test_refuses_what_the_parser_refuses(self):
        for text in (UNKNOWN_FIELDS, UNKNOWN_WORDS):
            with self.assertRaises(jsonschema.ValidationError):
                jsonschema.validate(yaml.load(text, Loader), SCHEMA)

    def test_shipped_suites_name_it_for_editors(self):
        for path in (ROOT / "suites").glob("*.yaml"):
            named = re.match(r"# yaml-language-server: \$schema=(\S+)\n", path.read_text())
            self.assertTrue(named, path)
            self.assertEqual((path.parent / named[1]).resolve(), (ROOT / "schema" / "suite.schema.json").resolve())


class RunSchema(unittest.TestCase):
    def test_has_the_fields_words_and_bounds_of_the_parser(self):
        def wrong(schema):
            """No word is one, and every number is too low."""
            return {name: wrong(of) if "properties" in of else "unheard" if "enum" in of else -1
                    for name, of in schema["properties"].items()
                    if "properties" in of or "enum" in of or of["type"] in ("integer", "number")} | {"unheard": 1}

        maps = {"the run": RUN_SCHEMA, **{name: of for name, of in RUN_SCHEMA["properties"].items() if "properties" in of}}
        told = set()
        for kind in ["unheard", *RUN_SCHEMA["properties"]["policy"]["properties"]["kind"]["enum"]]:
            run = wrong(RUN_SCHEMA)
            run["policy"]["kind"] = kind  # which has settings of its own
            said = complaints(yaml.safe_dump(run), "run", "--detach")
            self.assertEqual(fields(said), {what: set(of["properties"]) for what, of in maps.items()}, said)
            for what, name, rest in re.findall(r"^\S+: (?:(\w+): )?(\w+) is `?(?:-1|unheard)`?; write (.+)$", said, re.M):
                of = maps[what or "the run"]["properties"][name]
                told.add((what or "the run", name))
                if bounds := re.match(r"(?:an integer|a number) from (\S+) to (\S+)$", rest):
                    self.assertEqual((of["minimum"], of.get("maximum", 2.0**63)), tuple(map(float, bounds.groups())), name)
                else:
                    self.assertEqual(set(of["enum"]), words(rest), name)
        self.assertEqual(told, {(what, name) for what, of in maps.items() for name, value in wrong(of).items()
                                if value in (-1, "unheard")})

    def test_every_run_file_of_this_tree_is_right_by_it_and_names_it(self):
        runs = list((ROOT / "suites" / "runs").glob("*.yaml"))
        self.assertGreater(len(runs), 1)
        for path in runs:
            jsonschema.validate(yaml.load(path.read_text(), Loader), RUN_SCHEMA)
            self.assertIn("# yaml-language-server: $schema=../../schema/run.schema.json\n", path.read_text())


if __name__ == "__main__":
    unittest.main()
