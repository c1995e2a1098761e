"""Parses the `--help` text that CLI11 prints."""

import re
from dataclasses import dataclass

from .programs import ProgramError

# CLI11 starts a description in this column, on the next line if the option reaches it.
DESCRIPTION_COLUMN = 30


@dataclass
class Option:
    """A flag or a positional argument. `details` holds its type, default and constraints."""

    names: str
    details: str
    description: str


@dataclass(frozen=True)
class Help:
    summary: str
    usage: str
    options: list[Option]
    footer: list[str]


def parse_help(text: str) -> Help:
    """Returns the parts of a help text. The options exclude `--help` itself."""
    head, *paragraphs = re.split(r"\n{2,}", text.strip())
    summary, found, usage = head.partition("\nUsage: ")
    if not found:
        raise ProgramError(f"this help text has no usage line:\n{head}")
    options: list[Option] = []
    footer = []
    for paragraph in paragraphs:
        heading, *lines = paragraph.splitlines()
        if heading in ("Positionals:", "Options:"):
            options += _parse_options(lines)
        else:
            footer.append(paragraph)
    return Help(summary, usage, [o for o in options if o.names != "-h,--help"], footer)


def _parse_options(lines: list[str]) -> list[Option]:
    options: list[Option] = []
    indent = " " * DESCRIPTION_COLUMN
    for line, following in zip(lines, [*lines[1:], ""], strict=True):
        if line.startswith(indent):
            options[-1].description = f"{options[-1].description} {line.strip()}".strip()
            continue
        is_long = following.startswith(indent) or line[DESCRIPTION_COLUMN - 1 :][:1].strip()
        split = len(line) if is_long else DESCRIPTION_COLUMN
        names, _, details = line[:split].strip().partition(" ")
        options.append(Option(names, details, line[split:].strip()))
    return options
