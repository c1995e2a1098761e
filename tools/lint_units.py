"""Turns a build's compile commands into the translation units that clang-tidy parses."""

import functools
import json
import re
import shlex
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
HEADER_SUFFIXES = (".h", ".hpp")
QUOTED_INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)
# clang-format starts every declaration at namespace scope in column 0.
DECLARATION = re.compile(
    r"^(?:(?:struct|class|union|enum(?: class)?|using|namespace(?= \w+ =)|#define) (\w+)\b(?!::)"
    r"|TEST(?:_[FP])?\((\w+, \w+)"
    r"|(?!namespace|using|static_assert)[A-Za-z\[][^(=;{\n]*?[ *&](\w+) ?[(={;\[])",
    re.MULTILINE,
)
# Types and C functions cannot be overloaded.
UNIQUE_DEFINITION = re.compile(
    r'^(?:(?:struct|class|using) (\w+) [{=:]|extern "C" \w+ (\w+)\(.*\{$)', re.MULTILINE
)
# A larger batch saves little more, and takes longer to check again after a finding.
MAX_BATCH_SOURCES = 100


@dataclass(frozen=True)
class Unit:
    """A translation unit of the build. A unity file stands for the sources that it includes."""

    sources: list[Path]
    flags: list[str]
    module_flags: Sequence[str] = ()


def preprocessor_flags(command: str) -> list[str]:
    """Returns the flags of a g++ command that affect parsing, each as one word.

    Clang rejects some of the other flags, and it cannot read g++'s precompiled headers.
    """
    flags = []
    words = iter(shlex.split(command))
    for word in words:
        if word in ("-I", "-isystem", "-D", "-U"):
            flags.append(word + next(words))
        elif word.startswith(("-I", "-isystem", "-D", "-U", "-std=")):
            flags.append(word)
    return flags


def module_flags(command: str, build: Path) -> list[str]:
    """Returns the flags that replace a command's precompiled header with a Clang module."""
    if "cmake_pch" not in command:
        return []
    folder = ROOT / "cmake" / "lint_modules"
    return [
        "-fmodules",
        "-fno-implicit-module-maps",
        f"-fmodule-map-file={folder / 'module.modulemap'}",
        f"-fmodules-cache-path={build / 'clang_tidy_cache' / 'modules'}",
        f"--include={folder / ('tests.h' if 'precompiled_test' in command else 'standard.h')}",
        # Each set of macros would otherwise get its own copy of the modules.
        *(f"-fmodules-ignore-macro={name}" for name in re.findall(r" -D([A-Za-z]\w*)", command)),
    ]


def build_units(build: Path) -> list[Unit]:
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = Path(entry["directory"], entry["file"])
        sources = [file]
        if file.parent.name == "Unity" and file.exists():
            sources = [file.parent / name for name in QUOTED_INCLUDE.findall(file.read_text())]
        if file.suffix not in (".c", ".S"):
            flags = preprocessor_flags(entry["command"])
            modules = module_flags(entry["command"], build)
            units.append(Unit([source.resolve() for source in sources], flags, modules))
    return units


@functools.cache
def _direct_includes(file: Path) -> frozenset[Path]:
    names = QUOTED_INCLUDE.findall(file.read_text(errors="replace"))
    return frozenset(ROOT / name for name in names if (ROOT / name).is_file())


def included_headers(sources: Iterable[Path]) -> set[Path]:
    """Returns the project's headers that the sources include, directly or through other headers."""
    found: set[Path] = set()
    pending = list(sources)
    while pending:
        new = _direct_includes(pending.pop()) - found
        found |= new
        pending += new
    return found


def units_to_check(files: Sequence[str], build: Path) -> list[Unit]:
    """Groups the files as the build does, because parsing shared headers dominates the cost."""
    built = build_units(build)
    headers = [name for name in files if name.endswith(HEADER_SUFFIXES)]
    left = {ROOT / name for name in files if name not in headers}
    left |= {ROOT / name for name in headers} - included_headers(left)
    units = []
    for unit in built:
        if sources := [source for source in unit.sources if source in left]:
            units.append(Unit(sources, unit.flags, unit.module_flags))
            left -= set(sources)
    # Headers, and sources that the build does not compile, get the flags of all targets together.
    all_flags = list(dict.fromkeys(flag for unit in built for flag in unit.flags))
    # libtorch bundles its own copy of fmt, which must not hide the system's copy from such a file.
    all_flags = [flag.replace("-isystem", "-idirafter", 1) for flag in all_flags]
    return units + [Unit([file], _nearby_first(all_flags, file)) for file in sorted(left)]


def _nearby_first(flags: Sequence[str], file: Path) -> list[str]:
    """Lets stand-in headers hide the real ones for the files in the folders beside theirs."""

    def is_nearby(flag: str) -> bool:
        if not flag.startswith("-idirafter"):
            return False
        folder = Path(flag.removeprefix("-idirafter")).resolve()
        return file.is_relative_to(folder.parent) and not file.is_relative_to(folder)

    return sorted(flags, key=lambda flag: not is_nearby(flag))


@functools.cache
def _declared_names(file: Path) -> frozenset[str]:
    return frozenset(map("".join, DECLARATION.findall(file.read_text(errors="replace"))))


@functools.cache
def _unique_definitions(file: Path) -> list[str]:
    return list(map("".join, UNIQUE_DEFINITION.findall(file.read_text(errors="replace"))))


def _kind(unit: Unit) -> list[str]:
    """Returns what the units of one batch must have in common."""
    # GCC's own headers depend on macros that a source of its plugin defines before including them.
    if unit.sources[0].suffix in HEADER_SUFFIXES or any("/plugin/" in flag for flag in unit.flags):
        return [str(unit.sources[0])]
    if not unit.module_flags:
        return unit.flags
    flags = [*unit.module_flags, *unit.flags]
    return [flag for flag in flags if flag.startswith("--include") or "/torch/include" in flag]


@dataclass
class _Batch:
    kind: list[str]
    units: list[Unit] = field(default_factory=list)
    names: set[str] = field(default_factory=set)
    private_names: set[str] = field(default_factory=set)
    definitions: dict[str, Path] = field(default_factory=dict)


def batches(units: Sequence[Unit]) -> list[list[Unit]]:
    """Groups units that can probably be parsed as one, with the largest group first.

    Most of a unit's cost is the templates that its neighbours instantiate too. Two units stay apart
    if a private name of one is also declared in the other, or if two of their files define
    one type. The search for names is approximate, so the caller must split a batch that fails.
    """
    found: list[_Batch] = []
    for unit in units:
        headers = included_headers(unit.sources)
        files = [*sorted(headers), *unit.sources]
        defined = {name: file for file in files for name in _unique_definitions(file)}
        public = {name for file in headers for name in _declared_names(file)}
        private = {name for file in unit.sources for name in _declared_names(file)} - public
        for batch in found:
            size = sum(len(member.sources) for member in [*batch.units, unit])
            clash = (
                private & batch.names
                or public & batch.private_names
                or any(batch.definitions.get(name, file) != file for name, file in defined.items())
            )
            if batch.kind == _kind(unit) and size <= MAX_BATCH_SOURCES and not clash:
                break
        else:
            batch = _Batch(_kind(unit))
            found.append(batch)
        batch.units.append(unit)
        batch.names |= public | private
        batch.private_names |= private
        batch.definitions |= defined
    return sorted((batch.units for batch in found), key=lambda group: -len(merge(group).sources))


def merge(units: Sequence[Unit]) -> Unit:
    return Unit(
        [source for unit in units for source in unit.sources],
        list(dict.fromkeys(flag for unit in units for flag in unit.flags)),
        list(dict.fromkeys(flag for unit in units for flag in unit.module_flags)),
    )
