#!/usr/bin/env python3
"""House rules as a test: reads every tracked source and holds it to the table below.

    tidy.py [ROOT]      prints every broken rule as file:line: what, and exits 1 if there is any
    tidy.py --self-test checks the rules themselves against small trees that break each of them

Rules: includes follow the arrows below; a file has at most 700 lines; C++ has no tab and no line over
100 columns; headers begin with a guard; heavy headers stay in few sources; nothing is left unfinished.
"""
import pathlib
import re
import sys
import tempfile

MAX_LINES = 700
MAX_COLUMNS = 100
MAX_TORCH_SOURCES = 16

PURE = ["common/base", "common/model", "schema"]
COMMON = ["common", "schema"]  # schema: the plain records

# A folder, and what it may include besides itself; the longest matching folder counts. A folder that
# no line names may include nothing of the tree.
ARROWS = {
    "common/base": [],
    "schema": ["common/base"],
    "common/model": ["common/base", "schema"],
    "common/net": PURE,
    "common/runtime": PURE + ["common/net"],  # a child is started with its end of a frame socket
    "common/metrics": PURE + ["common/net/http_listener.h", "common/runtime"],
    "common/objects": PURE + ["common/runtime"],
    "common/queue": PURE,
    "common/suite": PURE + ["common/wire/json_reader.h"],
    "common/wire": PURE,
    "common/episode": PURE + ["common/wire/json_reader.h"],  # what tools are called with
    "common/lowering": PURE + ["common/runtime", "common/suite", "common/wire"],
    "common/packs": PURE + ["common/runtime/compression.h", "common/runtime/sha256.h", "common/wire"],
    "common/client": PURE + ["common/net", "common/runtime", "common/wire"],
    "common/serving/core": PURE + ["common/suite", "common/wire"],
    "common/serving": PURE + ["common/net/this_host.h", "common/runtime", "common/wire"],
    "common/weights": PURE + ["common/net", "common/runtime", "common/wire"],
    "generator/fusion": PURE + ["common/suite"],
    "generator/aten": PURE + ["common/suite", "common/wire/json.h", "generator/fusion"],
    "generator/aten/shell": ["generator/aten", "generator/fusion"] + COMMON,
    "policy/core": PURE,
    "policy/grammar": ["policy/core"] + COMMON,
    "policy/search/core": PURE + ["generator/fusion/choices.h"],
    "policy/search/shell": ["policy/search", "policy/core", "generator/fusion", "generator/aten/shell"] + COMMON,
    "policy/llm/core": PURE + ["common/serving/core", "common/suite", "common/wire"],
    "policy/llm": ["policy/core"] + COMMON,
    "policy/agent/core": PURE + ["common/episode", "common/serving/core", "common/wire"],
    "policy/agent": ["policy/core", "policy/llm", "evaluator/sandbox/agent_sandbox.h"] + COMMON,
    "policy/torch": ["policy/core", "policy/grammar"] + COMMON,  # its network is the grammar's
    "policy/shell": ["policy"] + COMMON,
    "coordinator/core": PURE,
    "coordinator/shell": ["coordinator/core"] + COMMON,
    "worker/core": PURE + ["common/episode"],
    "evaluator/evaluator.h": PURE,
    "evaluator/judgement": PURE + ["common/suite", "common/wire/json.h"],
    "evaluator/core": PURE + ["common/runtime/sha256.h", "common/suite", "common/wire/json.h", "evaluator/evaluator.h",
                              "evaluator/judgement", "evaluator/recorder/core", "evaluator/source"],
    "devices/device": PURE + ["common/suite/compiler_options.h"],
    "evaluator/source": PURE + ["common/suite"],
    "evaluator/recorder/core": PURE + ["common/suite", "common/wire"],
    "evaluator/recorder/runtime": PURE + ["common/suite/signature_text.h", "common/wire", "evaluator/recorder"],
    "evaluator/recorder/standin": ["common/model/tensors/float8.h"],
    "evaluator/recorder/toolchain": PURE + ["devices/host/object_file.h", "evaluator/recorder/standin"],
    "evaluator/recorder/torch": ["evaluator/recorder/standin"],
    "evaluator/sandbox": PURE + ["common/runtime"],
    "devices/cuda": ["devices/device"] + COMMON,
    "worker/clockd/core": PURE,
    "worker/clockd": ["devices/device", "devices/cuda/nvml.h"] + COMMON,
    "devices/ttir": PURE,
    "devices/host": ["devices/device", "devices/ttir"] + COMMON,
    "evaluator/oracle": ["evaluator/judgement", "devices/device", "evaluator/recorder/core"] + COMMON,
    "evaluator/compiler": ["devices/device", "evaluator/source", "evaluator/recorder/toolchain", "devices/host/toolchain.h",
                        "devices/host/tool_process.h", "devices/cuda/cubin.h", "devices/cuda/nvrtc_compiler.h",
                        "devices/cuda/nvrtc_log.h", "evaluator/recorder/core", "evaluator/sandbox/sandbox.h",
                        "devices/ttir"] + COMMON,
    "evaluator/runner": ["devices/device", "devices/cuda/torch_cuda.h", "devices/cuda/driver.h", "devices/cuda/imported_memory.h",
                         "devices/host/cpu_facts.h", "devices/host/lane_clock.h", "devices/host/library_view.h",
                         "evaluator/sandbox/direct_sandbox.h"] + COMMON,
    "evaluator/simulated": ["devices/device", "evaluator/evaluator.h"] + COMMON,
    "evaluator/shell": ["evaluator", "devices"] + COMMON,
    "worker/shell": ["worker", "evaluator", "devices", "generator/aten/shell/default_kernels.h"] + COMMON,
    "puller": COMMON,
    "learner/core": PURE,
    "learner/torch": ["learner/core", "policy/core", "policy/grammar", "policy/torch"] + COMMON,
    "learner/loss": ["learner/core"] + PURE,
    "learner/engine": ["learner"] + COMMON,
    "learner/shell": ["learner"] + COMMON,
    "gateway/core": ["common/packs", "common/wire", "common/suite", "common/runtime/sha256.h", "common/client/json.h",
                     "common/episode", "common/serving/core"] + PURE,
    "gateway/shell": ["gateway/core"] + COMMON,
    "tools/synthesis": PURE + ["common/suite"],
    "tools": ["*"],
    "tests": ["*"],
    "benchmarks": ["*"],
}

# Includes run only from the worker to the evaluator to the devices, also in tests.
LAYERS_BELOW = {"policy": ["generator/aten/shell/default_kernels.h"],
                "worker": ["evaluator", "devices"], "evaluator": ["devices"]}

# core/ folders and judgement are pure: these bring I/O, clocks, threads or ambient randomness.
PURE_FOLDERS = re.compile(r"(\w+/)+core/|common/episode/|evaluator/judgement/|evaluator/source/|generator/(aten|fusion)/[^/]+$")
IMPURE_HEADERS = re.compile(
    r"^(thread|mutex|condition_variable|future|fstream|iostream|cstdio|filesystem|random|ctime"
    r"|unistd\.h|fcntl\.h|sys/.*|spdlog/.*|zmq.*|hiredis/.*|sqlite3\.h)$")
HEAVY_HEADERS = re.compile(r"^(torch|ATen|c10|yaml-cpp|nlohmann|spdlog|capnp|kj|zmq|CLI)[./]")
TORCH_HEADERS = re.compile(r"^(torch|ATen|c10)/")
# Spelt in halves, so that this file passes.
UNFINISHED = re.compile(r"\b(TO" r"DO|FIX" r"ME|XX" r"X|HA" r"CK|WI" r"P)\b")

INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|<([^>]+)>)')
SOURCES = (".cc", ".h", ".cuh", ".cu", ".capnp", ".py", ".cmake", ".sh")
SKIPPED = {".git", ".venv", "build", "bundle", "runs", "__pycache__", "node_modules"}


def sources(root):
    for path in sorted(root.rglob("*")):
        parts = path.relative_to(root).parts
        if SKIPPED & set(parts) or not path.is_file():
            continue
        if path.suffix in SOURCES or path.name == "CMakeLists.txt":
            yield "/".join(parts), path


def inside(path, folder):
    return folder == "*" or path == folder or path.startswith(folder + "/")


def rights(name):
    """What a file may include, and the folder whose rights these are."""
    top, base = name.split("/")[0], name.rsplit("/", 1)[-1]
    folders = [f for f in ARROWS if inside(name, f)]
    own = max(folders, key=len, default=None)
    allowed = list(ARROWS[own]) + [own] if own else None
    if base == "main.cc":  # wiring: all of its own house
        own, allowed = own or top, (allowed or []) + [top] + LAYERS_BELOW.get(top, []) + COMMON
    if base.endswith("_test.cc") and top in ("common", "generator", "policy", "coordinator", "worker",
                                             "evaluator", "devices", "learner", "gateway"):
        allowed = (allowed or []) + [top, "tests/support"] + LAYERS_BELOW.get(top, []) + COMMON
        if top in ("generator", "policy"):  # what it writes is compiled and resolved
            allowed += ["devices/device"]
    return own, allowed


def check_include(name, header):
    if header.split("/")[0] not in TOPS:
        return None
    if header.endswith((".capnp.h", ".codec.h")) and not name.startswith(
            ("common/wire/", "tests/", "benchmarks/")):
        return f'includes "{header}"; only common/wire may, everybody else takes the plain records'
    if name.startswith("tools/synthesis/") and name.endswith("_test.cc"):
        return None  # These tests run the synthesizer's filters in the oracle.
    own, allowed = rights(name)
    if own is None or allowed is None:
        return f'includes "{header}", but the table gives {name.rsplit("/", 1)[0]} no rights'
    if any(inside(header, folder) for folder in allowed):
        return None
    return f'includes "{header}"; {own} may include {", ".join(sorted(set(allowed)))}'


TOPS = {"common", "generator", "policy", "coordinator", "worker", "learner", "gateway", "tools", "tests",
        "schema", "benchmarks", "devices", "evaluator"}


def check_cpp(name, lines, problem):
    is_header = name.endswith((".h", ".cuh"))
    is_pure = PURE_FOLDERS.match(name) and not name.endswith("_test.cc")
    for number, line in enumerate(lines, 1):
        if "\t" in line:
            problem(number, "a tab; write spaces")
        if len(line) > MAX_COLUMNS:
            problem(number, f"{len(line)} columns; at most {MAX_COLUMNS}")
        found = INCLUDE.match(line)
        if not found:
            continue
        ours, theirs = found.groups()
        if ours:
            why = check_include(name, ours)
            if why:
                problem(number, why)
        if theirs and is_pure and IMPURE_HEADERS.match(theirs):
            problem(number, f"includes <{theirs}>; {name.rsplit('/', 1)[0]} is pure")
        if theirs and is_header and HEAVY_HEADERS.match(theirs) and name not in HEAVY_ALLOWED:
            problem(number, f"includes <{theirs}>; heavy headers belong into a .cc file")
    if name.endswith(".h") and not any(line.strip() == "#pragma once" for line in lines):
        problem(1, "a header without #pragma once")


# Headers whose purpose is to wrap a heavy library for the few sources that use it.
HEAVY_ALLOWED = {
    "cmake/lint_modules/standard.h",
    "common/wire/convert.h",
    "common/wire/json.h",
    "common/wire/message.h",
    "schema/generator/contract.h",
    "policy/torch/grammar_network.h",
    "tools/warpsmith/subcommand.h",
    "evaluator/oracle/torch_values.h",
}


# Code switches on a failure's kind and Cause (schema/outcome.capnp). It may cut a message into
# lines and sentences. A tool's `result.log` and a source's `stripped.code` are not messages of ours.
CPP_MESSAGE = (r"(?:(?:\.|->)(?:why|detail|limit|pattern|describe)|(?<!result)(?:\.|->)log"
               r"|(?<!stripped)(?<!out)(?:\.|->)code|Describe\([^()]*\))")
PYTHON_MESSAGE = r"""(?:\[["'](?:why|detail|limit|log|describe)["']\]|\.describe\b|\bwhy\b)"""
MESSAGE_SEARCHES = {
    (".cc", ".h"): re.compile(
        CPP_MESSAGE + r"""(?:\.(?:r?find|starts_with|ends_with|contains)\((?!'(?:\\n|\.)')"""
        + r"""| [=!]= (?:"[^"]|k[A-Z]))"""
        + r"|\b(?:Contains|HasText|Mentions|regex_)\w*\([*\w]*" + CPP_MESSAGE + r"\b"),
    (".py",): re.compile(
        PYTHON_MESSAGE + r"\.(?:r?find|startswith|endswith|removeprefix)\("
        + r"""|["'] (?:not )?in \w*""" + PYTHON_MESSAGE + r"|\bre\.\w+\(.*" + PYTHON_MESSAGE),
}
READS_STORED_MESSAGES = "common/wire/stored_causes.cc"
NOT_THE_PRODUCT = re.compile(r"(tests|benchmarks)/|.*/tests/|.*_test\.\w+$")


def check_message_searches(name, lines, problem):
    if name == READS_STORED_MESSAGES or NOT_THE_PRODUCT.match(name):
        return
    for suffixes, search in MESSAGE_SEARCHES.items():
        for number, line in enumerate(lines if name.endswith(suffixes) else [], 1):
            if search.search(line):
                problem(number, "searches a failure's message; switch on its kind or Cause")


# This matches the marker in a string, a format or a regular expression, but not in backticks.
FILE_MARKER = re.compile(r"""(?<!`)(?://|#|[)}"']) file:""")
FILE_MARKER_ALLOWED = {
    "common/model/candidates/file_sections.cc",
    # The Python client runs without our programs, and must refuse to export several files.
    "python/src/warpsmith/execution/triton_file.py",
}


def check_file_markers(name, lines, problem):
    if name in FILE_MARKER_ALLOWED or name.startswith("suites/") or NOT_THE_PRODUCT.match(name):
        return
    for number, line in enumerate(lines, 1):
        if FILE_MARKER.search(line):
            problem(number, "spells the file marker; use common/model/candidates/file_sections.h")


def check(root):
    """All broken rules as text."""
    problems = []
    torch_sources = []
    for name, path in sources(root):
        try:
            text = path.read_text(encoding="utf-8")
        except UnicodeDecodeError:
            problems.append(f"{name}:1: not UTF-8")
            continue
        lines = text.splitlines()

        def problem(number, why, name=name):
            problems.append(f"{name}:{number}: {why}")

        if len(lines) > MAX_LINES:
            problem(len(lines), f"{len(lines)} lines; split it (at most {MAX_LINES})")
        if text and not text.endswith("\n"):
            problem(len(lines), "no newline at the end")
        for number, line in enumerate(lines, 1):
            if UNFINISHED.search(line):
                problem(number, "an unfinished mark; do it, or leave it out")
            if line != line.rstrip() and not name.endswith(".cu"):
                problem(number, "space at the end of the line")
        check_message_searches(name, lines, problem)
        check_file_markers(name, lines, problem)
        if name.endswith((".cc", ".h", ".cuh")):
            check_cpp(name, lines, problem)
            if any(TORCH_HEADERS.match((INCLUDE.match(l) or [None, ""])[2] or "")
                   for l in lines if INCLUDE.match(l)):
                torch_sources.append(name)
    if len(torch_sources) > MAX_TORCH_SOURCES:
        problems.append(f"{torch_sources[-1]}:1: {len(torch_sources)} files include torch, each 15 to "
                        f"30 s of compiling; at most {MAX_TORCH_SOURCES}: {', '.join(torch_sources)}")
    return problems


def self_test():
    """Every rule must catch what it is for, and let its twin pass."""
    header = "#pragma once\n"
    trees = [
        # files, a word of the expected problem ("" for none)
        ({"worker/core/a.h": header + '#include "common/model/tasks/task.h"\n'}, ""),
        ({"worker/core/a.h": header + '#include "common/runtime/log.h"\n'}, "may include"),
        ({"worker/shell/a.cc": '#include "coordinator/core/b.h"\n'}, "may include"),
        ({"coordinator/shell/a_test.cc": '#include "worker/core/b.h"\n'}, "may include"),
        ({"coordinator/shell/a_test.cc": '#include "tests/support/b.h"\n'}, ""),
        ({"common/base/a.h": header + '#include "common/model/b.h"\n'}, "may include"),
        ({"worker/core/a.h": header + '#include "schema/task.h"\n'}, ""),
        ({"worker/shell/a.cc": '#include "schema/task.codec.h"\n'}, "plain records"),
        ({"common/wire/a.cc": '#include "schema/task.capnp.h"\n'}, ""),
        ({"common/odd/a.h": header + '#include "common/base/b.h"\n'}, "no rights"),
        ({"evaluator/oracle/main.cc": '#include "devices/host/b.h"\n'}, ""),
        ({"evaluator/oracle/a.cc": '#include "devices/host/b.h"\n'}, "may include"),
        ({"worker/shell/a.cc": '#include "evaluator/shell/b.h"\n'}, ""),
        ({"evaluator/shell/a_test.cc": '#include "worker/core/b.h"\n'}, "may include"),
        ({"devices/cuda/a_test.cc": '#include "evaluator/runner/b.h"\n'}, "may include"),
        ({"tools/warpsmith/a.cc": '#include "worker/shell/b.h"\n'}, ""),
        ({"gateway/shell/a.cc": '#include "tools/warpsmith/b.h"\n'}, "may include"),
        ({"policy/core/a.cc": "#include <thread>\n"}, "pure"),
        ({"worker/clockd/core/a.cc": "#include <thread>\n"}, "pure"),
        ({"evaluator/judgement/a.cc": "#include <thread>\n"}, "pure"),
        ({"evaluator/judgement/a.cc": '#include "worker/core/b.h"\n'}, "may include"),
        ({"evaluator/oracle/a.cc": '#include "worker/core/b.h"\n'}, "may include"),
        ({"evaluator/oracle/a.cc": '#include "evaluator/judgement/b.h"\n'}, ""),
        ({"policy/core/a_test.cc": "#include <thread>\n"}, ""),
        ({"policy/torch/a.h": header + "#include <torch/torch.h>\n"}, "heavy"),
        ({f"policy/torch/a{i}.cc": "#include <torch/torch.h>\n" for i in range(MAX_TORCH_SOURCES + 1)},
         "files include"),
        ({f"policy/torch/a{i}.cc": "#include <torch/torch.h>\n" for i in range(MAX_TORCH_SOURCES)}, ""),
        ({"tools/a.cc": "int a;\n" * 701}, "701 lines"),
        ({"tools/a.cc": "int a;\n" * 700}, ""),
        ({"tools/a.cc": "// " + "x" * 98 + "\n"}, "101 columns"),
        ({"tools/a.cc": "// " + "ü" * 97 + "\n"}, ""),
        ({"tools/a.cc": "\tint a;\n"}, "tab"),
        ({"tools/a.cc": "int a; \n"}, "space at the end"),
        ({"tools/a.cc": "int a;"}, "no newline"),
        ({"tools/a.h": "int a;\n"}, "pragma once"),
        ({"tools/a.cc": "// TO" "DO: later\n"}, "unfinished"),
        ({"tools/a.cc": 'failure->detail.starts_with("the worker");\n'}, "failure's message"),
        ({"tools/a.cc": 'error.log.find(kMarker);\n'}, "failure's message"),
        ({"tools/a.cc": 'rejected->why == "no such";\n'}, "failure's message"),
        ({"tools/a.cc": 'ContainsAny(error->code, words);\n'}, "failure's message"),
        ({"tools/a.cc": 'Describe(outcome).contains("TF32");\n'}, "failure's message"),
        ({"tools/a.py": 'wait["why"].endswith("model")\n'}, "failure's message"),
        ({"tools/a.py": '"TF32" in record["describe"]\n'}, "failure's message"),
        ({"tools/a.cc": "fault->code.find('\\n');\n" 'result.log.find("fatal");\n'}, ""),
        ({"tools/a_test.cc": 'failure->detail.starts_with("the worker");\n'}, ""),
        ({READS_STORED_MESSAGES: 'failure.detail.starts_with("the worker");\n'}, ""),
        ({"tools/a.cc": 'line.starts_with("// file:");\n'}, "file marker"),
        ({"tools/a.cc": 'source.find(" file: ");\n'}, "file marker"),
        ({"tools/a.cc": 'fmt::format("{} file: {}", comment, name);\n'}, "file marker"),
        ({"tools/a.py": 're.split("^(//|#) file: ", source)\n'}, "file marker"),
        ({"tools/a.cc": '// A line `# file: NAME`.\nFail("object file: empty");\n'}, ""),
        ({"tools/a_test.cc": 'Split("// file: a.cu");\n'}, ""),
        ({"common/model/candidates/file_sections.cc": 'line.starts_with("# file:");\n'}, ""),
        ({"build/a.cc": "\tint a;"}, ""),
    ]
    failures = []
    for files, word in trees:
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            for name, text in files.items():
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text(text, encoding="utf-8")
            found = check(root)
        good = not found if word == "" else any(word in p for p in found)
        if not good:
            failures.append(f"{list(files)[0]}: expected {word or 'nothing'!r}, found {found}")
    return failures


def main():
    arguments = sys.argv[1:]
    if arguments == ["--self-test"]:
        problems = self_test()
    else:
        problems = check(pathlib.Path(arguments[0] if arguments else ".").resolve())
    print("\n".join(problems) if problems else "tidy: nothing to say")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
