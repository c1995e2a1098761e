"""Remembers the translation units that passed clang-tidy, by the contents of their files."""

import hashlib
import json
import os
import re
from collections.abc import Iterable, Sequence
from pathlib import Path


class PassedUnits:
    """A unit is identified by its command. Findings are never cached.

    Paths are stored without the checkout's folder, so all checkouts of a user share the cache.
    """

    def __init__(self, root: Path, checked: Iterable[Path], settings: Sequence[Path]) -> None:
        """Only findings in `checked` count. A change to `settings` affects every unit."""
        cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        folder = cache / "warpsmith" / "clang_tidy"
        folder.mkdir(parents=True, exist_ok=True)
        self._root = re.compile(re.escape(str(root)) + r"(?![\w.-])")
        self._checkout = root
        self._folder, self._checked = folder, {path.resolve() for path in checked}
        self._settings = list(map(str, settings))
        self._digests: dict[str, str] = {}

    def has(self, command: Sequence[str]) -> bool:
        try:
            files = json.loads(self._entry(command).read_bytes())
            return bool(files) and files == self._describe(files)
        except (OSError, ValueError, TypeError):
            return False

    def dependency_flag(self, command: Sequence[str]) -> str:
        """Returns the flag that lists the unit's files for `add`. clang-tidy drops a plain -MD."""
        return f"-Wp,-MD,{self._entry(command).with_suffix('.d')}"

    def add(self, command: Sequence[str]) -> None:
        entry = self._entry(command)
        rule = entry.with_suffix(".d").read_text(encoding="utf-8").replace("\\\n", " ")
        words = re.findall(r"(?:\\.|\S)+", rule.partition(": ")[2])
        files = [re.sub(r"\\(.)", r"\1", word) for word in words]
        entry.write_text(json.dumps(self._describe([*self._settings, *files])), encoding="utf-8")

    def _entry(self, command: Sequence[str]) -> Path:
        key = json.dumps([self._root.sub(".", word) for word in command])
        return self._folder / f"{hashlib.sha256(key.encode()).hexdigest()}.json"

    def _describe(self, files: Iterable[str]) -> dict[str, str]:
        return {self._root.sub(".", name): self._digest(name) for name in files}

    def _digest(self, name: str) -> str:
        if name not in self._digests:
            path = (self._checkout / name).resolve()
            digest = hashlib.sha256(path.read_bytes()).hexdigest()
            self._digests[name] = f"{digest} checked" if path in self._checked else digest
        return self._digests[name]
