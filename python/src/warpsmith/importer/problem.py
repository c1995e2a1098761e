"""A KernelBench problem as a Python source whose sizes can be changed.

Problems in this form say their sizes as numbers at the top level (`batch_size = 128`,
`height, width = 256, 256`) and use them in `get_inputs` and `get_init_inputs`. Each such number is a *size*; what is
computed from others follows them. Building a problem runs its Python: only import what you trust.
"""
import ast


class Unusable(Exception):
    """Why a problem cannot become a task: `kind` for counting, the text for people."""

    def __init__(self, kind, text):
        super().__init__(text)
        self.kind = kind


def _whole(node):
    """The value of an expression of whole numbers alone, or None."""
    if isinstance(node, ast.Constant):
        return node.value if type(node.value) is int and node.value > 0 else None
    if not isinstance(node, ast.BinOp) or _whole(node.left) is None or _whole(node.right) is None:
        return None
    value = eval(compile(ast.Expression(node), "sizes", "eval"), {"__builtins__": {}})  # numbers and + - * / only
    return value if type(value) is int and value > 0 else None


class Problem:
    """The parsed source; `sizes` holds what can be changed, by name, in order of appearance."""

    def __init__(self, source, name="problem"):
        try:
            self._tree = ast.parse(source)
        except SyntaxError as error:
            raise Unusable("no problem", f"line {error.lineno}: {error.msg}") from None
        self.name = name
        self.sizes = {}
        body = []
        for statement in self._tree.body:
            body.extend(self._split(statement) if isinstance(statement, ast.Assign) else [statement])
        self._tree.body = body
        defined = {node.name for node in body if isinstance(node, (ast.ClassDef, ast.FunctionDef))}
        missing = {"Model", "get_inputs", "get_init_inputs"} - defined
        if missing:
            raise Unusable("no problem", f"it defines no {' and no '.join(sorted(missing))}")

    def _split(self, assign):
        """One assignment a name, with the sizes in it looked up when it runs."""
        pairs = []
        for target in assign.targets:
            if isinstance(target, ast.Tuple) and isinstance(assign.value, ast.Tuple) and \
                    len(target.elts) == len(assign.value.elts):
                pairs += zip(target.elts, assign.value.elts)
            else:
                pairs.append((target, assign.value))
        statements = []
        for target, value in pairs:
            if isinstance(target, ast.Name):
                value = self._sized(target.id, value)
            statements.append(ast.copy_location(ast.Assign([target], value), assign))
        return statements

    def _sized(self, name, value):
        if isinstance(value, ast.Tuple):
            alone = len(value.elts) == 1
            elements = [self._sized(name if alone else f"{name}_{i}", element)
                        for i, element in enumerate(value.elts)]
            return ast.copy_location(ast.Tuple(elements, ast.Load()), value)
        number = _whole(value)
        if number is None:
            return value
        self.sizes[name] = number
        lookup = ast.parse(f"_sizes[{name!r}]", mode="eval").body
        return ast.copy_location(lookup, value)

    def build(self, sizes=None):
        """The names that the source defines, run with these sizes in place of its own."""
        names = {"__name__": self.name, "_sizes": {**self.sizes, **(sizes or {})}}
        exec(compile(ast.fix_missing_locations(self._tree), self.name, "exec"), names)
        return names
