"""Builds suite-file.md and run-file.md from their JSON Schemas."""

import json
from typing import Any

from .page import Page, anchor, code, code_list, escape
from .sources import read

Schema = dict[str, Any]
TOP_LEVEL = "Top level"
VALUE_TYPES = "Value types"


def build(kind: str) -> Page:
    """Returns the page of a `suite` or `run` file."""
    path = f"schema/{kind}.schema.json"
    page = Page(
        f"{kind}-file.md", f"{kind.title()} file", f"The fields of a {kind} file", code(path)
    )
    _SchemaWriter(page, path).write()
    return page


class _SchemaWriter:
    """Writes one section for each object with fields, in the order of their first mention."""

    def __init__(self, page: Page, path: str) -> None:
        self._page = page
        self._path = path
        self._root: Schema = json.loads(read(path))
        self._sections: list[tuple[str, Schema]] = [(TOP_LEVEL, self._root)]
        self._value_types: dict[str, list[str]] = {}

    def write(self) -> None:
        # Writing a section appends the sections that it mentions to this list.
        for title, schema in self._sections:
            self._page.add(f"## {title}", escape(schema.get("description", "")))
            self._page.add(_required_alternatives(schema))
            rows = [self._row(title, schema, name) for name in schema["properties"]]
            self._page.add_table(["Field", "Type", "Default", "Description"], rows)
        if self._value_types:
            self._page.add(f"## {VALUE_TYPES}")
            self._page.add_table(["Name", "Type", "Description"], self._value_types.values())

    def _row(self, title: str, parent: Schema, name: str) -> list[str]:
        schema = parent["properties"][name]
        path = name if title == TOP_LEVEL else f"{title}.{name}"
        # A default is not taken from a referenced field, because a stage inherits the run's value.
        default = code(_literal(schema["default"])) if "default" in schema else ""
        merged = {**self._target(schema), **schema}
        description = self._page.described(code(path), merged.get("description", ""), self._path)
        return [
            code(name),
            self._type(schema, path),
            "required" if name in parent.get("required", ()) else default,
            escape(description),
        ]

    def _target(self, schema: Schema) -> Schema:
        """Returns the schema that `$ref` names, or an empty one."""
        if "$ref" not in schema:
            return {}
        target = self._root
        for key in schema["$ref"].split("/")[1:]:
            target = target[key]
        return target

    def _type(self, schema: Schema, path: str) -> str:
        """Returns a type in words. `path` becomes the title of an object's section."""
        if "$ref" in schema:
            return self._reference(schema)
        if "properties" in schema:
            if all(title != path for title, _ in self._sections):
                self._sections.append((path, schema))
            return f"[{path}]({anchor(path)})"
        if "enum" in schema:
            return code_list(map(_literal, schema["enum"]))
        if alternatives := schema.get("oneOf") or schema.get("anyOf"):
            return " or ".join(self._type(alternative, path) for alternative in alternatives)
        if "items" in schema:
            return f"list{_bounds(schema, 'Items')} of {self._type(schema['items'], path)}"
        if isinstance(values := schema.get("additionalProperties"), dict):
            keys = self._type(schema.get("propertyNames", {"type": "string"}), path)
            return f"map{_bounds(schema, 'Properties')} from {keys} to {self._type(values, path)}"
        kinds = schema.get("type", "any")
        words = kinds if isinstance(kinds, str) else " or ".join(kinds)
        if "pattern" in schema:
            words += f" matching {code(schema['pattern'])}"
        if "exclusiveMinimum" in schema:
            words += f" above {schema['exclusiveMinimum']}"
        return words + _bounds(schema, "imum") + _bounds(schema, "Length", " characters")

    def _reference(self, schema: Schema) -> str:
        target = self._target(schema)
        name = ".".join(key for key in schema["$ref"].split("/")[2:] if key != "properties")
        words = self._type(target, name)
        if "properties" in target or not schema["$ref"].startswith("#/definitions/"):
            return words
        self._value_types[name] = [name, words, escape(target.get("description", ""))]
        return f"[{name}]({anchor(VALUE_TYPES)})"


def _literal(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def _bounds(schema: Schema, suffix: str, unit: str = "") -> str:
    """Returns the range of a keyword pair such as `minItems` and `maxItems`."""
    low, high = schema.get(f"min{suffix}"), schema.get(f"max{suffix}")
    if low is None:
        return "" if high is None else f" (at most {high:,}{unit})"
    return f" (at least {low:,}{unit})" if high is None else f" ({low:,} to {high:,}{unit})"


def _required_alternatives(schema: Schema) -> str:
    choices = schema.get("oneOf") or schema.get("anyOf") or []
    groups = [" and ".join(map(code, c["required"])) for c in choices if "required" in c]
    return f"It needs either {', or '.join(groups)}." if groups else ""
