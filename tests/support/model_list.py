"""Writes a model list."""

import json


def toml_of(tables):
    def value(one):
        if isinstance(one, dict):
            return "{" + ", ".join(f'"{key}" = {value(item)}' for key, item in one.items()) + "}"
        return json.dumps(one)

    return "".join(
        f"[{name}]\n" + "".join(f"{key} = {value(one)}\n" for key, one in table.items())
        for name, table in tables.items()
    )
