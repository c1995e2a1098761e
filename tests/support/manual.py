"""Reads the repository's Markdown pages for the tests that check or execute them."""

import dataclasses
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.M | re.S)
# These directories hold generated files, third-party files, or prompts rather than documentation.
SKIPPED = {"build", "bundle", "runs", "baselines", "node_modules", "golden"}


@dataclasses.dataclass(frozen=True)
class Block:
    """A fenced code block. A comment in its first line can name a file or a requirement."""

    language: str
    text: str

    @property
    def file(self) -> str | None:
        """Returns the name in a first line such as `# mine.yaml` or `// mine.cu`."""
        match = re.match(r"(?:#|//) ([\w-]+\.\w+)\n", self.text)
        return match[1] if match else None

    @property
    def needs(self) -> str | None:
        """Returns the requirement in a first line such as `# Needs a GPU.`"""
        match = re.match(r"(?:#|//) Needs (.*)\.\n", self.text)
        return match[1] if match else None


def pages() -> list[str]:
    """Returns every Markdown page, relative to the root. Symbolic links are left out."""
    found = []
    for folder, folders, files in os.walk(ROOT):
        folders[:] = [name for name in folders if name not in SKIPPED and name[0] != "."]
        paths = [pathlib.Path(folder, name) for name in files if name.endswith(".md")]
        found += [path.relative_to(ROOT).as_posix() for path in paths if not path.is_symlink()]
    return sorted(found)


def read(page: str) -> str:
    return (ROOT / page).read_text(encoding="utf-8")


def prose(text: str) -> str:
    """Returns the text without its code blocks."""
    return FENCE.sub("", text)


def blocks(text: str) -> list[Block]:
    return [Block(*match.groups()) for match in FENCE.finditer(text)]


def sections(page: str) -> dict[str, str]:
    """Maps each heading's GitHub anchor to the text between it and the next heading."""
    found: dict[str, str] = {}
    anchor, fenced = None, False
    for line in read(page).splitlines(keepends=True):
        fenced ^= line.startswith("```")
        if not fenced and (heading := re.match(r"#+ (.*)", line)):
            anchor = base = re.sub(r"[^\w\- ]", "", heading[1].lower()).replace(" ", "-")
            repeats = 0
            while anchor in found:
                repeats += 1
                anchor = f"{base}-{repeats}"
            found[anchor] = ""
        elif anchor is not None:
            found[anchor] += line
    return found


def commands(page: str, anchor: str, cluster: str) -> list[str]:
    """Returns a section's shell blocks for one kind of cluster: systemd or Kubernetes."""
    return [
        block.text
        for block in blocks(sections(page)[anchor])
        if block.language == "sh" and block.needs == f"a {cluster} cluster"
    ]
