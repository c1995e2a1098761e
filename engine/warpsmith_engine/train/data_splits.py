"""Finds the files of a folder's splits, by the rules of `datasets.load_dataset`."""

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import yaml

from warpsmith_engine.errors import InputError

_SUFFIXES = (".jsonl", ".parquet")
_SHARD = re.compile(r"data/([^/]+)-\d{5}-of-\d{5}[^/]*")
_FRONT_MATTER = re.compile(r"\s*---[^\S\n]*\n(.*?)\n---\s*(?:\n|$)", re.DOTALL)
_KEYWORDS = {
    "train": "train|training",
    "validation": "validation|valid|dev|val",
    "test": "test|testing|eval|evaluation",
}

Splits = dict[str, list[Path]]


def training_files(folder: Path) -> list[Path]:
    """Raises InputError if the folder has splits, but none for training."""
    splits = _declared_splits(folder) or _named_splits(folder)
    if splits and "train" not in splits:
        example = next((file for files in splits.values() for file in files), folder)
        raise InputError(
            f"{folder} has the splits {', '.join(sorted(splits))}, but none called train; name the "
            f"file to train on, such as {example}"
        )
    return sorted(set(splits.get("train", [])))


def validation_files(folder: Path) -> list[Path]:
    splits = _declared_splits(folder) or _named_splits(folder)
    names = _KEYWORDS["validation"].split("|")
    return sorted({file for name in names for file in splits.get(name, [])})


def _data_files(folder: Path, pattern: str) -> list[Path]:
    def is_hidden(file: Path) -> bool:
        *folders, name = file.relative_to(folder).parts
        return name.startswith(".") or any(each.startswith((".", "__")) for each in folders)

    found = folder.glob(f"{pattern}/*" if pattern.endswith("**") else pattern)
    return sorted(file for file in found if file.suffix in _SUFFIXES and not is_hidden(file))


def _declared_splits(folder: Path) -> Splits:
    """Returns the splits of the default configuration in the data set's card, if it has one."""
    card = folder / "README.md"
    text = card.read_text(encoding="utf-8-sig", errors="replace") if card.is_file() else ""
    header = _FRONT_MATTER.match(text)
    try:
        configs = (yaml.safe_load(header[1]) or {}).get("configs") if header else None
        if not configs:
            return {}
        config = _default_config(configs, card)
        root, entries = folder / config.get("data_dir", "."), config.get("data_files")
        if not entries:
            return _named_splits(root)
        if not isinstance(entries[0], dict):
            entries = [{"split": "train", "path": entries}]
        return {entry["split"]: _matching(root, entry["path"]) for entry in entries}
    except (yaml.YAMLError, AttributeError, LookupError, TypeError, NotImplementedError) as error:
        raise InputError(f"{card}: cannot read its `configs`; name the file to train on") from error


def _default_config(configs: Sequence[dict[str, Any]], card: Path) -> dict[str, Any]:
    for config in configs:
        if len(configs) == 1 or config.get("default") or config["config_name"] == "default":
            return config
    names = ", ".join(str(config["config_name"]) for config in configs)
    raise InputError(f"{card} lists the subsets {names} and no default; name one's folder or file")


def _matching(folder: Path, patterns: str | Sequence[str]) -> list[Path]:
    listed = [patterns] if isinstance(patterns, str) else patterns
    return [file for pattern in listed for file in _data_files(folder, pattern)]


def _named_splits(folder: Path) -> Splits:
    files = _data_files(folder, "**")
    nested = [file for file in files if file.parent != folder]
    # A subfolder beside data files may hold more data, or an old copy of it.
    if 0 < len(nested) < len(files):
        raise InputError(
            f"{folder} has data files both of its own and in a subfolder, such as {nested[0]}; "
            "move one of the two, or list the files under `configs` in its README.md"
        )
    rules: list[Callable[[Path], list[str]]] = [
        lambda file: [shard[1]] if (shard := _SHARD.fullmatch(file.as_posix())) else [],
        lambda file: _splits_named_in(file.parts[:-1]),
        lambda file: _splits_named_in([file.name]),
        lambda _: ["train"],
    ]
    splits: Splits = {}
    for rule in rules:
        for file in files:
            for split in rule(file.relative_to(folder)):
                splits.setdefault(split, []).append(file)
        if splits:
            break
    return splits


def _splits_named_in(names: Sequence[str]) -> list[str]:
    return [
        split
        for split, words in _KEYWORDS.items()
        if any(re.search(rf"(^|[-._ 0-9])({words})($|[-._ 0-9])", name) for name in names)
    ]
