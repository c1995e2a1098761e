"""Builds http-routes.md from the gateway's OpenAPI document."""

import re
from typing import Any

from .page import Page, code, code_list, escape
from .programs import Programs

ROUTES = "gateway/core/routes.cc"
INTRODUCTION = """
A running gateway serves the full request and response schemas at `/api`, and as OpenAPI 3.1 at
`/openapi.json`. It also serves the dashboard at `/` and its [metrics](metrics.md) at `/metrics`.
If the gateway has tokens, a route needs a token of the listed role or a higher one. Errors follow
RFC 9457, and their `detail` describes the fix.
"""


def build(programs: Programs) -> Page:
    page = Page(
        "http-routes.md",
        "HTTP routes",
        "The gateway's routes and their parameters",
        f"the gateway's OpenAPI document, which `{ROUTES}` defines",
    )
    document = programs.openapi()
    routes, parameters, bodies = [], [], []
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            route = code(f"{method.upper()} {path}")
            role = re.search(r"role (\w+)", operation.get("description", ""))
            summary = page.described(route, operation["summary"], ROUTES)
            routes.append([route, role[1] if role else "public", escape(summary)])
            for parameter in operation["parameters"]:
                if parameter["in"] != "path":
                    name = code(parameter["name"])
                    text = page.described(f"{name} of {route}", parameter["description"], ROUTES)
                    parameters.append([route, name, parameter["in"], escape(text)])
            if "application/json" in operation.get("requestBody", {}).get("content", {}):
                bodies.append([route, *_body_members(document, operation)])
    page.add(INTRODUCTION, "## Routes")
    page.add_table(["Route", "Role", "Description"], routes)
    page.add("## Parameters")
    page.add_table(["Route", "Parameter", "In", "Description"], parameters)
    page.add("## Request bodies")
    page.add_table(["Route", "Required members", "Other members"], bodies)
    return page


def _body_members(document: dict[str, Any], operation: dict[str, Any]) -> tuple[str, str]:
    """Returns the required and the other members of an operation's JSON body."""
    schema = operation["requestBody"]["content"]["application/json"]["schema"]
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
    required = schema.get("required", [])
    return code_list(required), code_list(m for m in schema["properties"] if m not in required)
