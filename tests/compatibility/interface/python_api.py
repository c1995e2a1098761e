"""Lists the public names of the Python package, and compares signatures.

The package is parsed and not imported, because the trainer adapters need their trainers.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

Function = ast.FunctionDef | ast.AsyncFunctionDef
Items = Iterator[tuple[str, str]]
CALL_DECORATORS = ("property", "classmethod", "staticmethod")


def is_public(name: str) -> bool:
    return not name.startswith("_") or name.endswith("__")


def signature(function: Function) -> str:
    """Returns the function's first line without its name and its parameters' annotations."""
    for node in ast.walk(function.args):
        if isinstance(node, ast.arg):
            node.annotation = None
    words = [name for name in map(ast.unparse, function.decorator_list) if name in CALL_DECORATORS]
    if isinstance(function, ast.AsyncFunctionDef):
        words.append("async")
    returns = f" -> {ast.unparse(function.returns)}" if function.returns else ""
    return " ".join([*words, f"def ({ast.unparse(function.args)}){returns}"])


def class_items(name: str, node: ast.ClassDef) -> Items:
    yield f"python {name}", "class"
    for base in node.bases:
        yield f"python {name} extends {ast.unparse(base)}", ""
    fields = [field for field in node.body if isinstance(field, ast.AnnAssign)]
    yield f"required {name}", " ".join(ast.unparse(f.target) for f in fields if f.value is None)
    for child in ast.walk(node):
        stored = isinstance(child, ast.Attribute) and isinstance(child.ctx, ast.Store)
        if stored and ast.unparse(child.value) == "self" and is_public(child.attr):
            yield f"python {name}.{child.attr}", "attribute"
    yield from scope_items(name, node.body)


def scope_items(scope: str, body: list[ast.stmt]) -> Items:
    for node in body:
        if isinstance(node, Function) and is_public(node.name):
            yield f"python {scope}.{node.name}", signature(node)
        elif isinstance(node, ast.ClassDef) and is_public(node.name):
            yield from class_items(f"{scope}.{node.name}", node)
        elif isinstance(node, ast.AnnAssign) and is_public(ast.unparse(node.target)):
            yield f"python {scope}.{ast.unparse(node.target)}", ast.unparse(node.annotation)
        elif isinstance(node, ast.Assign):
            for target in node.targets:
                if isinstance(target, ast.Name) and not target.id.startswith("_"):
                    yield f"python {scope}.{target.id}", "variable"


def imported_items(module: str, tree: ast.Module, defined: dict[str, str]) -> Items:
    """Yields the definitions that a module imports from the package, under their new names."""
    for node in ast.walk(tree):
        for alias in node.names if isinstance(node, ast.ImportFrom) else []:
            origin = f"{node.module}.{alias.name}"
            for item, value in defined.items():
                kind, path = item.split(" ", 1)
                if path == origin or path.startswith((f"{origin}.", f"{origin} ")):
                    yield (
                        f"{kind} {module}.{alias.asname or alias.name}{path[len(origin) :]}",
                        value,
                    )


def collect(root: Path, *, all_imports: bool = False) -> dict[str, str]:
    """Returns each module's public definitions, and the names that `__init__.py` imports.

    With `all_imports`, every module's imports count. A definition may then move to another module
    if its old module imports it. The new module may be in a sub-package.
    """
    trees = {
        f"warpsmith.{path.stem}".removesuffix(".__init__"): ast.parse(path.read_text())
        for path in sorted(root.glob("python/src/warpsmith/*.py"))
    }
    defined = {}
    for module, tree in trees.items():
        if is_public(module.rpartition(".")[2]) or all_imports:
            defined.update(scope_items(module, tree.body))
    origins = dict(defined)
    for path in sorted(root.glob("python/src/warpsmith/*/*.py")) if all_imports else []:
        module = f"warpsmith.{path.parent.name}.{path.stem}"
        origins.update(scope_items(module, ast.parse(path.read_text()).body))
    imported = {}
    for module, tree in trees.items():
        if module == "warpsmith" or all_imports:
            imported.update(imported_items(module, tree, origins))
    return imported | defined


def defaults(arguments: ast.arguments) -> dict[str, str | None]:
    """Maps each named parameter to its default, or to None if it is required."""
    positional = arguments.posonlyargs + arguments.args
    padding = [None] * (len(positional) - len(arguments.defaults))
    values = [*padding, *arguments.defaults, *arguments.kw_defaults]
    return {
        parameter.arg: value and ast.unparse(value)
        for parameter, value in zip(positional + arguments.kwonlyargs, values, strict=True)
    }


def return_type(function: Function) -> str | None:
    return function.returns and ast.unparse(function.returns)


def accepts_same_calls(old: str, new: str) -> bool:
    """Returns whether every call that fits the old signature keeps its meaning with the new one."""
    (old_kind, _, old_text), (new_kind, _, new_text) = old.partition("def "), new.partition("def ")
    before, after = (ast.parse(f"def f{text}: ...").body[0] for text in (old_text, new_text))
    was, now = before.args, after.args
    old_order, new_order = ([p.arg for p in one.posonlyargs + one.args] for one in (was, now))
    old_keywords, new_keywords = ({p.arg for p in one.args + one.kwonlyargs} for one in (was, now))
    old_defaults, new_defaults = defaults(was), defaults(now)
    added = new_defaults.keys() - old_defaults.keys()
    return (
        old_kind == new_kind
        and return_type(before) in (None, return_type(after))
        and new_order[: len(old_order)] == old_order
        and old_keywords <= new_keywords
        and (not was.vararg or (now.vararg is not None and new_order == old_order))
        and (not was.kwarg or now.kwarg is not None)
        and all(new_defaults[name] is not None for name in added)
        and all(value in (None, new_defaults[name]) for name, value in old_defaults.items())
    )
