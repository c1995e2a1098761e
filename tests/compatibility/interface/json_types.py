"""Lists routes and JSON members with their types, from an OpenAPI document and from sample output.

In a path, `[]` stands for an array's elements and `{}` for a map's values. A type is a JSON type or
the name of a record, whose members are listed once under that name.
"""

import re
from collections.abc import Iterator
from typing import Any

Items = Iterator[tuple[str, str]]
Schema = dict[str, Any]
JSON_TYPES = {bool: "boolean", int: "integer", float: "number", str: "string"}
NUMBER_MAP = {"type": "object", "additionalProperties": {"type": "number"}}
NUMBER_ARRAY = {"type": "array", "items": {"type": "number"}}
# The OpenAPI document omits these members, and a sample cannot reveal their types:
# the maps' keys are data, and the simulated device leaves the arrays empty.
UNDECLARED = {
    "dims": NUMBER_MAP,
    "stages_ms": NUMBER_MAP,
    "candidate_block_us": NUMBER_ARRAY,
    "baseline_block_us": NUMBER_ARRAY,
}


def record_name(schema: Schema) -> str:
    return schema["$ref"].rpartition("/")[2]


def schema_items(path: str, schema: Schema) -> Items:
    if "$ref" in schema:
        yield path, record_name(schema)
    elif "anyOf" in schema:  # The second alternative is null.
        for name, value in schema_items(path, schema["anyOf"][0]):
            yield name, f"{value} or null" if name == path else value
    elif "allOf" in schema:
        for part in schema["allOf"]:
            yield from schema_items(path, part)
    elif "items" in schema:
        yield from schema_items(f"{path}[]", schema["items"])
    elif "properties" in schema:
        for name, member in schema["properties"].items():
            yield from schema_items(f"{path}.{name}", member)
    elif isinstance(schema.get("additionalProperties"), dict):
        yield from schema_items(f"{path}{{}}", schema["additionalProperties"])
    else:  # A number that is not finite is null, so its type is ["number", "null"].
        yield path, schema["type"] if isinstance(schema["type"], str) else schema["type"][0]
        for word in schema.get("enum", []):
            yield f"{path} '{word}'", ""


def route_items(route: str, operation: dict[str, Any]) -> Items:
    yield f"route {route}", operation["operationId"]
    role = re.search(r"reader|submitter|operator", operation.get("description", ""))
    roles = ["reader", "submitter", "operator"]
    yield f"required {route}", " ".join(roles[: roles.index(role[0]) + 1] if role else [])
    for parameter in operation["parameters"]:
        yield f"route {route} {parameter['in']} {parameter['name']}", parameter["schema"]["type"]
    for label, body in {"request": operation.get("requestBody"), **operation["responses"]}.items():
        for content in body["content"].values() if body else []:
            yield from schema_items(f"json ({route} {label})", content["schema"])


def openapi_items(document: dict[str, Any]) -> Items:
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            yield from route_items(f"{method.upper()} {path}", operation)
    for name, schema in document["components"]["schemas"].items():
        yield from schema_items(f"json {name}", schema)
        if schema.get("additionalProperties") is False:  # Clients send this record.
            yield f"required {name}", " ".join(schema.get("required", []))


class Samples:
    """Describes sample output, and refers to a record of the document wherever one matches.

    A reference covers all members of the record, including those inside arrays that happen to be
    empty. The result therefore does not depend on the state of the cluster.
    """

    def __init__(self, records: dict[str, Schema]) -> None:
        self.records = records

    def resolve(self, schema: Schema) -> Schema:
        schema = schema.get("anyOf", [schema])[0]
        return self.records.get(record_name(schema), {}) if "$ref" in schema else schema

    def children(self, value: Any, schema: Schema) -> Iterator[tuple[str, Any, Schema]]:
        """Yields the path suffix, value and schema of each member. An unknown schema is empty."""
        schema = self.resolve(schema)
        if isinstance(value, list):
            yield from (("[]", element, schema.get("items", {})) for element in value)
        elif isinstance(value, dict) and schema.get("additionalProperties"):
            yield from (("{}", one, schema["additionalProperties"]) for one in value.values())
        elif isinstance(value, dict):
            for name, member in value.items():
                unknown = UNDECLARED.get(name, {})
                yield f".{name}", member, schema.get("properties", {}).get(name, unknown)

    def matches(self, value: Any, schema: Schema) -> bool:
        """Returns whether the value has all that the schema requires. It may have more members."""
        if value is None and "anyOf" in schema:
            return True
        declared = self.resolve(schema)
        kind = {**JSON_TYPES, dict: "object", list: "array"}.get(type(value), "null")
        allowed = declared.get("type", "")
        if kind not in allowed and not (kind == "integer" and "number" in allowed):
            return False
        return all(name in value for name in declared.get("required", [])) and all(
            self.matches(child, inner) for _, child, inner in self.children(value, schema) if inner
        )

    def items(self, path: str, value: Any, schema: Schema, *, covered: bool = False) -> Items:
        """Yields the value's items. `covered` means that the parent's record describes it."""
        matches = covered or self.matches(value, schema)
        if matches and not covered:
            yield from schema_items(path, schema)
        elif not matches and type(value) in JSON_TYPES:
            yield path, JSON_TYPES[type(value)]
        for suffix, child, inner in self.children(value, schema):
            yield from self.items(path + suffix, child, inner, covered=matches and bool(inner))
