"""The inventory check reports planted removals and incompatible changes, and allows additions."""

import copy

import command_lines
import declarations
import inventory
import outputs
import pytest
import python_api

MODULE = "python/src/warpsmith/client.py"
CONFIG = "worker/config.cc"
METRICS = "common/metrics/all_metrics.cc"
SOURCES = {
    "python/src/warpsmith/__init__.py": "from warpsmith.client import Client\n",
    MODULE: """
class Client(Base):
    index: int
    label: str = ""
    def __init__(self): self.url = ""
    def evaluate(self, task, depth="measure", *, suite=None, **options) -> list: ...
""",
    "common/runtime/config.cc": 'app.add_option("--config");',
    CONFIG: """ConfigTable table("warpsmith-worker", "");
        table.Add("cache_mb", &cache, {.environment = "WARPSMITH_CACHE"});""",
    "worker/CMakeLists.txt": "warpsmith_program(warpsmith-worker SRCS main.cc)",
    "worker/main.cc": 'ChildFlags::Read(argc, argv, {"--fd"});',
    METRICS: '{"warpsmith_jobs", kGauge, ""},',
    "tools/setup": "#!/bin/bash\ncase $1 in\n  --check) ;;\nesac\n",
    "tools/compare": """#!/usr/bin/env python3
parser.add_argument("suite")
parser.add_argument("--device", choices=["auto", "host"])
parser.add_argument("--json", action="store_true")
""",
}
BREAKING_EDITS = [
    ("python/src/warpsmith/__init__.py", "import Client", "import Other"),
    (MODULE, "def evaluate", "def judge"),
    (MODULE, "def evaluate", "async def evaluate"),
    (MODULE, "task, ", "name, "),
    (MODULE, "task, ", "task, /, "),
    (MODULE, "task, ", "task, seed=0, "),
    (MODULE, '"measure"', '"verify"'),
    (MODULE, 'depth="measure", *', '*, depth="measure"'),
    (MODULE, "suite=None", "suite"),
    (MODULE, "suite=None", "suite=None, seed"),
    (MODULE, ", **options", ""),
    (MODULE, "-> list", "-> dict"),
    (MODULE, "(Base)", ""),
    (MODULE, "index: int", "index: str"),
    (MODULE, 'label: str = ""', "label: str"),
    (MODULE, "self.url", "self._url"),
    (CONFIG, "cache_mb", "cache_gb"),
    (CONFIG, "WARPSMITH_CACHE", "CACHE"),
    ("common/runtime/config.cc", "--config", "--settings"),
    ("worker/CMakeLists.txt", "warpsmith-worker", "warpsmith-agent"),
    ("worker/main.cc", "--fd", "--socket"),
    (METRICS, "warpsmith_jobs", "warpsmith_tasks"),
    (METRICS, "kGauge", "kCounter"),
    ("tools/setup", "--check", "--verify"),
    ("tools/compare", "--device", "--gpu"),
    ("tools/compare", ', "host"', ""),
    ("tools/compare", ', action="store_true"', ""),
    ("tools/compare", '"--device"', '"--device", required=True'),
    ("tools/compare", '"suite")', '"suite"); parser.add_argument("task")'),
]
COMPATIBLE_EDITS = [
    (MODULE, "suite=None", "suite=None, seed=0"),
    (MODULE, "*, suite=None", "suite=None"),
    (MODULE, "task, ", "task: str = '', "),
    (MODULE, "index: int", "index: int\n    seed: int = 0"),
    (CONFIG, "table.Add(", 'table.Add("seed", &seed, {}); table.Add('),
    (METRICS, '""},', '"Help."}, {"warpsmith_runs", kGauge, ""},'),
    ("tools/setup", "--check", "-c | --check"),
    ("tools/compare", '"host"', '"host", "cuda"'),
    ("tools/compare", '"suite")', '"file"); parser.add_argument("task", nargs="?")'),
]


def source_items(root, sources):
    for name, text in sources.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return declarations.collect(root) | python_api.collect(root)


@pytest.mark.parametrize("edit", BREAKING_EDITS + COMPATIBLE_EDITS, ids=str)
def test_source_edit(tmp_path, edit):
    name, old, new = edit
    assert SOURCES[name].count(old) == 1
    inventory.write(tmp_path / "interface.txt", source_items(tmp_path, SOURCES), "")
    edited = source_items(tmp_path, SOURCES | {name: SOURCES[name].replace(old, new)})
    breaks = inventory.breaks(inventory.read(tmp_path / "interface.txt"), edited)
    assert bool(breaks) == (edit in BREAKING_EDITS), breaks


def test_keeps_only_documented_names():
    kept = ["python warpsmith.Client.__init__", "json (eval).speedup", "metric warpsmith_jobs"]
    dropped = ["python warpsmith.Client.helper", "json Run.noise", "required warpsmith.Other"]
    manual = "```python\nwarpsmith.Client()\n```\nThe helper prints `speedup`, but no noise."
    assert list(inventory.only_documented(dict.fromkeys(kept + dropped, ""), manual)) == kept


@pytest.mark.parametrize(
    "line",
    [
        "removed-command",
        "status --removed-flag",
        "status 1 removed-argument",
        "status --job",  # A switch now takes a value.
        "status --json=x",  # An option no longer takes a value.
        "eval x x x --depth=removed-choice",
        "lint",  # A new argument is required.
    ],
)
def test_reports_a_rejected_command_line(binaries, line):
    released = {command_lines.PREFIX + line: ""}
    assert inventory.breaks(released, command_lines.accepted(binaries / "warpsmith", released))


REMOVE = object()
RECORDS = ("document", "components", "schemas")
RUN = ("document", "paths", "/v1/runs/{run}")
BREAKING_JSON = [
    ((*RUN, "delete"), REMOVE),
    ((*RUN, "get", "description"), "For operator tokens."),
    (("document", "paths", "/v1/leaderboard", "get", "parameters"), []),
    ((*RECORDS, "KernelInfo", "properties", "registers"), REMOVE),
    ((*RECORDS, "KernelInfo", "properties", "registers", "type"), "string"),
    ((*RECORDS, "Evaluation", "properties", "depth", "enum"), ["verify"]),
    ((*RECORDS, "EvaluationRequest", "required"), ["candidates", "seed"]),
    (("eval", "measurements"), REMOVE),
    (("eval", "stages_ms"), []),
    (("eval", "seed"), REMOVE),
    (("eval", "outcome"), "correct"),
    (("eval", "device", "index"), "0"),
    (("eval", "versus", "speedup"), "1.5"),
]
COMPATIBLE_JSON = [
    ((*RUN, "get", "summary"), "New wording."),
    ((*RECORDS, "KernelInfo", "properties", "added"), {"type": "string"}),
    ((*RECORDS, "EvaluationRequest", "required"), []),
    (("eval", "added"), 1),
    (("eval", "device", "added"), 1),
    (("status", "workers"), []),
]


@pytest.mark.parametrize("edit", BREAKING_JSON + COMPATIBLE_JSON, ids=lambda edit: str(edit[0]))
def test_json_edit(observed, edit):
    (*parents, member), value = edit
    document, samples, _ = observed
    values = {"document": document} | {name: sample for name, sample, _ in samples}
    target = values[parents[0]] = copy.deepcopy(values[parents[0]])
    for parent in parents[1:]:
        target = target[parent]
    if value is REMOVE:
        del target[member]
    else:
        target[member] = value
    affected = [one for one in samples if one[0] == parents[0]]
    edited = [(name, values[name], record) for name, _, record in affected]
    breaks = inventory.breaks(
        outputs.describe(document, affected), outputs.describe(values["document"], edited)
    )
    assert bool(breaks) == (edit in BREAKING_JSON), breaks
