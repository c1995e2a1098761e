"""Holds the manual's table of input limits to the code.

Each figure of the table has a probe, which gives the product an input of a given size and returns
the product's message. One past the figure, the message must name the figure.
"""

import contextlib
import itertools
import json
import os
import re
import socket
import subprocess
import sys
from pathlib import Path
from unittest import mock

import httpx
import pytest
from starlette.testclient import TestClient

import manual
from agent_machine import needs_sandbox
from cluster_up import cluster_up
from doubling_task import FAST, SUITE
from model_list import toml_of
from processes import await_
from warpsmith import Client, WarpsmithError
from warpsmith.importer.python_references import lowered_suite
from warpsmith.judging import text_of
from warpsmith.mcp import with_size_limit
from warpsmith_engine.errors import InputError
from warpsmith_engine.serve.app import Api

sys.path.insert(0, str(manual.ROOT / "tests/integration/served_model"))
from scripted_server import ScriptedServer

PROGRAM = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith"
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20}
RUN = "run: r\nsuites: [suite.yaml]\npolicy: {kind: search}\nbudget: {evaluations: 1}\n"
LAUNCHER = """__global__ void twice(const float* x, float* y) { y[0] = 2 * x[0]; }
void solve(const float* x, float* y, int n) { twice<<<1, 1>>>(x, y); }
"""
# The agent sends the request that the file `request` of the folder in its argument describes.
AGENT = """
import socket, sys
length, _, body = open(sys.argv[1] + "/request", "rb").read().partition(b" ")
with socket.create_connection(("127.0.0.1", int("{url}".split(":")[2]))) as server:
    head = b"POST /v1/chat/completions HTTP/1.1\\r\\nContent-Length: %s\\r\\n\\r\\n" % length
    server.sendall(head + body)
    print(server.makefile().read())
"""
PROBES = {}
SLOW = {("Model server's response", "values"), ("Candidate, with its headers", "levels")}


def table():
    """Returns the figures by their input and what they count, such as ("Suite", "levels")."""
    rows = re.findall(r"^\|(.*)\|$", manual.sections("docs/security.md")["input-limits"], re.M)
    figures = {}
    for name, *cells in (row.split("|") for row in rows[2:]):
        for cell in filter(None, map(str.strip, ";".join(cells).split(";"))):
            number, unit = re.split(r",? ", cell)[:2]
            figure = int(number.replace(",", "")) * UNITS.get(unit, 1)
            plain_name = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", name.strip())
            figures[plain_name, "bytes" if unit in UNITS else unit] = figure
    return figures


def probe(name, unit, make):
    """Registers a function of the product and the size. A figure may have several."""
    PROBES.setdefault((name, unit), []).append(make)


class Product:
    def __init__(self, folder, url, model):
        self.folder, self.url, self.model = folder, url, model
        self._outputs = itertools.count()

    def write(self, name, content):
        """An integer stands for so many zero bytes, which take no time to write."""
        path = self.folder / name
        path.write_text("" if isinstance(content, int) else content)
        if isinstance(content, int):
            os.truncate(path, content)
        return path

    def command(self, *words, program=PROGRAM, **variables):
        done = subprocess.run(
            [program, *words],
            cwd=self.folder,
            env=os.environ | variables,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        return done.stdout + done.stderr

    def post(self, path, body):
        content = body if isinstance(body, str) else json.dumps(body)
        headers = {"Content-Type": "application/json", "Prefer": "wait"}
        return httpx.post(self.url + path, content=content, headers=headers, timeout=300).text

    def send_header(self, fields, size=0):
        """Sends a request without its body. The header's fields are padded to `size`."""
        head = f"Host: localhost\r\n{fields}Padding: ".ljust(size - 4, "x")
        with socket.create_connection(("127.0.0.1", httpx.URL(self.url).port), 300) as gateway:
            gateway.sendall(f"POST /v1/evaluations HTTP/1.1\r\n{head}\r\n\r\n".encode())
            gateway.shutdown(socket.SHUT_WR)
            return gateway.makefile().read()

    def kernel(self, source):
        return self.post(
            "/v1/evaluations", {"suite": SUITE, "task": "double", "candidates": [source]}
        )

    def compiled(self, source, name="kernel.cu"):
        return self.command(
            "eval", "suite.yaml", "double", self.write(name, source), "--device=host"
        )

    def reply(self, text):
        return self.response("says", text)

    def score(self, *flags):
        out = self.folder / f"score{next(self._outputs)}"
        said = self.command("score", "suite.yaml", f"--out={out}", "--against=eager", *flags)
        return said + "".join(path.read_text() for path in out.glob("*.jsonl"))

    def response(self, *act):
        self.model.script = lambda *_: act
        return self.score("--model=scripted")

    def agent_request(self, length, body=""):
        self.write("agent/request", f"{length} {body}")
        return self.score("--agent=asks", "--model=scripted")

    def suite(self, content):
        return self.command("lint", self.write("own.yaml", content))

    def run_file(self, content):
        return self.command("run", self.write("run.yaml", content), "--detach")

    def demonstrations(self, content):
        self.write("shown.jsonl", content)
        supervised = "demonstrations: shown.jsonl\nalgorithm: {objective: supervised}\n"
        return self.run_file(RUN.replace("search", "grammar") + supervised)

    def model_list(self, content):
        return self.command("doctor", "--models", self.write("own.toml", content))

    def gateway(self, flag, content):
        program = Path(os.environ["WARPSMITH_BIN"]) / "warpsmith-gateway"
        return self.command(flag, self.write("own.txt", content), program=program)

    def answers(self, content):
        return self.command("batch", "--suite=suite.yaml", self.write("answers.jsonl", content))

    def conversation(self, content):
        from warpsmith_engine.train.conversation_files import ConversationFiles

        path = self.write("chats.jsonl", content)
        return raised(InputError, lambda: ConversationFiles(path, 0).read(0, 1)[0].parse())

    def python_token(self, content):
        variables = {"WARPSMITH_TOKEN_FILE": str(self.write("token", content))}
        with mock.patch.dict(os.environ, variables), Client(self.url) as client:
            return raised(WarpsmithError, client.tasks)


def raised(kind, action):
    with pytest.raises(kind) as error:
        action()
    return str(error.value)


def posted(app, body):
    return TestClient(app).post("/v1/chat/completions", content=body).text


def nested(levels):
    return "[" * levels + "]" * levels


def values(count):
    return "[" + "0," * (count - 2) + "0]"


def with_fields(count):
    return json.dumps({"messages": [{}]} | {f"field{i}": 1 for i in range(count - 1)})


def edits(count):
    return "<<<<<<< SEARCH\na\n=======\nb\n>>>>>>> REPLACE\n" * count


def in_plan(field):
    return FAST.replace("launches:", field + "\nlaunches:")


def plan_of_size(size):
    plan = FAST.partition("warpsmith")[2].partition("*/")[0]
    return in_plan("#" * (size - len(plan) - 1))


def with_launches(count):
    launch = FAST.partition("launches: [")[2].partition("]")[0]
    return FAST.replace(launch, ", ".join([launch] * count))


def with_headers(count, includes_next):
    headers = [f'#include "h{i + 1}.h"\n' if includes_next else "" for i in range(count - 1)]
    files = [f"// file: h{i}.h\n{text}" for i, text in enumerate([*headers, ""])]
    return "".join([f'// file: main.cu\n#include "h0.h"\n{LAUNCHER}', *files])


def with_local_modules(product, count, content=""):
    for number in range(count):
        product.write(f"local{number}.py", content)
    # The importer finds all of them in one file, so Python starts only once.
    imports = "".join(f"import local{number}\n" for number in range(count))
    return product.compiled(f"import torch\n{imports}def solve(x, y, n): pass\n", "kernel.py")


def lowered(text):
    return raised(ValueError, lambda: lowered_suite("reference: import torch\n" + text))


def dotted(dots):
    return "".join(f"a{i}.b = 1\n" for i in range(dots))


def register_probes():
    name = "Request to the gateway"
    probe(name, "bytes", lambda p, n: p.send_header(f"Content-Length: {n}\r\n"))
    probe(name, "levels", lambda p, n: p.post("/v1/evaluations", nested(n)))
    probe(name, "values", lambda p, n: p.post("/v1/evaluations", values(n)))
    probe(name, "candidates", lambda p, n: p.post("/v1/evaluations", {"candidates": [""] * n}))
    probe("Its header fields", "bytes", lambda p, n: p.send_header("", n))
    probe("MCP message over HTTP", "bytes", lambda _, n: posted(with_size_limit(None), " " * n))
    name = "Request to the embedded server"
    probe(name, "bytes", lambda _, n: posted(Api(None, None).app(), " " * n))
    probe(name, "levels", lambda _, n: posted(Api(None, None).app(), nested(n)))
    name = "Coding agent's request"
    probe(name, "bytes", lambda p, n: p.agent_request(n))
    probe(name, "levels", lambda p, n: p.agent_request(2 * n, nested(n)))
    probe(name, "fields", lambda p, n: p.agent_request(len(with_fields(n)), with_fields(n)))
    name = "Model server's response"
    probe(name, "bytes", lambda p, n: p.response("raw", b" " * n))
    probe(name, "levels", lambda p, n: p.response("raw", nested(n).encode()))
    probe(name, "values", lambda p, n: p.response("raw", values(n).encode()))
    name = "Model's reply"
    probe(name, "bytes", lambda p, n: p.reply("x" * n))
    probe(name, "edits", lambda p, n: p.reply(edits(n)))
    probe(name, "anchors", lambda p, n: p.reply("@@ a\n" * n + "+b\n"))
    probe(
        "Kernel that a reply edits",
        "bytes",
        lambda p, n: p.reply(
            f"```\n{FAST}```\n"
            + edits(1).replace("a\n=", "* 2\n=").replace("b", "b" * (n - len(FAST) + 3))
        ),
    )
    name = "Candidate, with its headers"
    probe(name, "bytes", lambda p, n: p.kernel(FAST.ljust(n)))
    probe(name, "levels", lambda p, n: p.compiled(with_headers(n, includes_next=True)))
    probe(name, "files", lambda p, n: p.compiled(with_headers(n - 1, includes_next=False)))
    name = "Launch plan"
    probe(name, "bytes", lambda p, n: p.kernel(plan_of_size(n)))
    probe(name, "levels", lambda p, n: p.kernel(in_plan("temps: " + nested(n - 1))))
    probe(name, "launches", lambda p, n: p.kernel(with_launches(n)))
    probe(
        name,
        "`let`",
        lambda p, n: p.kernel(in_plan("let: " + json.dumps({f"a{i}": 1 for i in range(n)}))),
    )
    name = "Expression in a plan or a suite"
    probe(name, "bytes", lambda p, n: p.suite(SUITE.replace("[n]", f"[{'n' * n}]")))
    probe(name, "levels", lambda p, n: p.suite(SUITE.replace("[n]", f"['{'(' * n}n{')' * n}']")))
    name = "Problem for `eval`, `score` or the gateway"
    probe(name, "bytes", lambda p, n: p.command("eval", p.write("problem.py", n), "kernel.cu"))
    probe(name, "bytes", lambda p, n: p.post("/v1/tasks", {"problem": "#" * n}))
    name = "Local module that a solution imports"
    probe(name, "bytes", lambda p, n: with_local_modules(p, 1, n))
    probe(name, "modules", with_local_modules)
    name = "Suite"
    probe(name, "bytes", Product.suite)
    probe(name, "bytes", lambda p, n: raised(ValueError, lambda: text_of(p.write("own.yaml", n))))
    probe(name, "levels", lambda p, n: p.suite(nested(n)))
    probe(name, "levels", lambda _, n: lowered("tasks: " + nested(n - 1)))
    probe(name, "tasks", lambda p, n: p.suite("tasks:\n" + "- a\n" * n))
    probe(name, "tasks", lambda _, n: lowered("tasks:\n" + "- a\n" * n))
    probe("Run file", "bytes", Product.run_file)
    probe("Run file", "levels", lambda p, n: p.run_file(nested(n)))
    name = "Model list or settings file"
    for read in (Product.model_list, lambda p, content: p.gateway("--config", content)):
        probe(name, "bytes", read)
        probe(name, "levels", lambda p, n, read=read: read(p, f"[{'.'.join('a' * n)}]"))
        probe(name, "dots", lambda p, n, read=read: read(p, dotted(n)))
    name = "Line of answers"
    probe(name, "bytes", Product.answers)
    probe(name, "levels", lambda p, n: p.answers(nested(n)))
    name = "File of kernel demonstrations"
    probe(name, "bytes", Product.demonstrations)
    probe(name, "levels", lambda p, n: p.demonstrations(nested(n)))
    name = "Line with a conversation"
    probe(name, "bytes", Product.conversation)
    probe(name, "levels", lambda p, n: p.conversation(nested(n)))
    probe("Gateway's token file", "bytes", lambda p, n: p.gateway("--tokens", n))
    name = "Client's token file"
    probe(name, "bytes", Product.python_token)
    probe(
        name,
        "bytes",
        lambda p, n: p.command(
            "status", f"--coordinator={p.url}", WARPSMITH_TOKEN_FILE=str(p.write("token", n))
        ),
    )


register_probes()


@pytest.fixture(scope="module")
def product(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limits")
    (folder / "agent").mkdir()
    (folder / "suite.yaml").write_text(SUITE)
    (folder / "kernel.cu").write_text(FAST)
    with contextlib.ExitStack() as stack:
        model = stack.enter_context(ScriptedServer(None))
        stack.callback(model.shutdown)
        shared = str(folder / "agent")
        tables = {
            "scripted": {"url": model.url, "model": "scripted", "backoff_s": 0.01},
            "asks": {"command": ["/usr/bin/python3", "-c", AGENT, shared], "readable": [shared]},
        }
        (folder / "models.toml").write_text(toml_of(tables))
        flags = ["--device", "simulated", "--models", "models.toml"]
        cluster = stack.enter_context(cluster_up(PROGRAM, folder, *flags))
        product = Product(folder, cluster.url, model)
        await_("a worker", lambda: json.loads(product.command("status", "--json"))["workers"])
        yield product


def test_each_figure_has_a_probe_and_each_probe_a_figure():
    assert table().keys() == PROBES.keys()


def case_of(name, unit):
    label = f"{name}: {unit}" + (" (slow)" if (name, unit) in SLOW else "")
    return pytest.param(name, unit, id=label, marks=[needs_sandbox] if "agent" in name else [])


@pytest.mark.parametrize(("name", "unit"), [case_of(*key) for key in PROBES])
def test_input_just_past_a_limit_is_refused_with_its_figure(product, name, unit):
    figure = table()[name, unit]
    spellings = [str(figure)]
    if unit == "bytes":
        spellings += [f"{figure // size} {word}" for word, size in UNITS.items() if figure >= size]
    names_figure = rf"(than|most|have|exceeds|to|over) ({'|'.join(spellings)})\b"
    for make in PROBES[name, unit]:
        message = make(product, figure + 1)
        assert re.search(names_figure, message), message[:2000]


def test_a_line_after_one_that_is_too_long_is_read(product):
    path = product.write("two.jsonl", table()["Line of answers", "bytes"] + 1)
    with path.open("a") as file:
        file.write("\n" + json.dumps({"task": "double", "candidate": FAST}))
    said = product.command("batch", "--suite=suite.yaml", path)
    results = [json.loads(line) for line in said.splitlines() if line.startswith("{")]
    assert sorted("correct" in (one.get("outcome") or {}) for one in results) == [False, True]


def test_python_refuses_aliases_that_multiply_a_suite():
    levels = "".join(f"a{i + 1}: &a{i + 1} {{<<: [{f'*a{i}, ' * 100}]}}\n" for i in range(6))
    assert "expand to more than 64 MiB" in lowered("a0: &a0 {k: v}\n" + levels + "tasks: [*a6]")
    assert "no finished value" in lowered("tasks: [&a {<<: *a}]")
