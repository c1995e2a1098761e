"""Builds commands.md from the help texts of the `warpsmith` command."""

import re

from .help_text import Option, parse_help
from .page import Page, anchor, code, code_list, escape
from .programs import Programs

TYPE_NAMES = {"TEXT": "text", "INT": "integer", "UINT": "integer", "FLOAT": "number"}


def build(programs: Programs) -> Page:
    page = Page(
        "commands.md", "Commands", "Every `warpsmith` command and flag", "`warpsmith --help`"
    )
    overview = parse_help(programs.help("warpsmith"))
    names = []
    rows = []
    for paragraph in overview.footer:
        commands = re.findall(r"(?m)^  (\S+) +(.*)$", paragraph)
        if commands:
            names += [name for name, _ in commands]
            links = ", ".join(f"[`{name}`]({anchor(name)})" for name, _ in commands)
            rows.append([paragraph.partition(":")[0], links])
        else:
            page.add(escape(paragraph))
    page.add_table(["Group", "Commands"], rows)
    for name in names:
        _add_command(page, name, programs.help("warpsmith", name))
    return page


def _add_command(page: Page, name: str, text: str) -> None:
    command = parse_help(text)
    where = f"warpsmith {name} --help"
    summary = escape(page.described("the command", command.summary, where))
    page.add(f"## {name}", f"{summary[:1].upper()}{summary[1:]}.", _verbatim(command.usage))
    for option in command.options:
        page.described(option.names, option.description, where)
    page.add_table(["Argument", "Value", "Default", "Description"], map(_row, command.options))
    for paragraph in command.footer:
        page.add(_verbatim(paragraph) if "\n  " in paragraph else escape(paragraph))


def _verbatim(text: str) -> str:
    return f"```text\n{text}\n```"


def _row(option: Option) -> list[str]:
    value, *relations = re.split(r" ?\b(Needs|Excludes): ", option.details)
    is_required, repeats = "REQUIRED" in value, "..." in value
    variable = re.search(r"\(Env:(\w+)\)", value)
    value, default = re.sub(r"REQUIRED|\.\.\.|\(Env:\w+\)", "", value).strip(), ""
    # A placeholder such as `NAME=N` is not a type with a default.
    if value.startswith(tuple(TYPE_NAMES)):
        value, _, default = value.partition("=")
    if variable:
        default = f"${variable[1]}"
    value = _value(value)
    # CLI11 prints a flag whose value is optional as `--flag{VALUE}`.
    names, _, implied = option.names.removesuffix("}").partition("{")
    if implied:
        value = f"optional, {code(implied)} if omitted"
    description = escape(option.description)
    for relation, flags in zip(relations[::2], relations[1::2], strict=True):
        description += f"; {relation.lower()} {code_list(flags.split())}"
    return [
        code_list(names.split(",")),
        value + (", repeatable" if repeats else ""),
        "required" if is_required else code(default),
        description,
    ]


def _value(details: str) -> str:
    """Rewrites a CLI11 type such as `TEXT:{a,b}` or `INT:INT in [1 - 64]` in words."""
    kind, _, constraint = details.partition(":")
    if choices := re.fullmatch(r"\{(.*)\}", constraint):
        return code_list(choices[1].split(","))
    name = TYPE_NAMES.get(kind, code(kind))
    if bounds := re.fullmatch(r"\w+ in \[(\S+) - (\S+)\]", constraint):
        return f"{name}, {bounds[1]} to {bounds[2]}"
    return f"{name}, {constraint.lower()}" if constraint else name
