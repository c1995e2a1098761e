"""A KernelBench problem as a Python source whose sizes can be changed.

Problems in this form say their sizes as numbers at the top level (`batch_size = 128`,
`height, width = 256, 256`) and use them in `get_inputs` and `get_init_inputs`. Each such number is a *size*; what is
computed from others follows them. Building a problem runs its Python: only import what you trust.
"""
import ast
import contextlib
import sys
import types

from warpsmith.importer.casts import cast_module, cast_tensors
from warpsmith.importer.foreign_values import watching_generators

DTYPES = {"float32", "float64", "float16", "bfloat16", "int64", "int32", "int16", "int8", "uint8", "bool",
          "float8_e4m3fn", "float8_e5m2", "uint16", "uint32", "uint64"}
WIDE_LAYER = 2048
FACTORIES = {"rand", "randn", "randint", "randperm", "zeros", "ones", "empty"}


class Unusable(ValueError):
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


class Importable:
    """What the importer needs of any source of a task. `sizes` holds the numbers that may become dims."""

    def __init__(self) -> None:
        self.sizes = {}
        self.required = []  # These sizes must become dims.
        self.gpu_cases = {}  # By role; without any, `sizes` is the only GPU case.
        self.output_names = []
        self.strided = set()  # The arguments with these labels keep their strides.
        self.distributions = {}  # By label, for the parameters whose range was measured.
        self.max_operations = float("inf")  # A longer trace is refused.
        self.names_sizes = {}  # By label, whether an input's computation has its sizes as numbers.
        self.generators = []  # The code that makes the arguments has used these random generators besides PyTorch's.
        self.has_idle_draws = False  # `forward` draws random numbers that change no output. They become zeros.
        self.may_overwrite = False  # `forward` may change an argument that it does not return.
        self.draws_examples = False  # Arguments without random numbers are examples of their values, and are drawn.
        self.untraced = False  # The module itself is the task's reference (untraced.py).

    def instantiate(self, sizes):
        """Returns the module and its arguments, as a list or by keyword, with `sizes` in place of its own."""
        raise NotImplementedError


class Problem(Importable):
    """The parsed source; `sizes` holds what can be changed, by name, in order of appearance."""

    def __init__(self, source, name="problem", model="Model", evaluation=False, dtype=None):
        super().__init__()
        self._model, self.evaluation, self.has_literal_sizes = model, evaluation, False
        self.dtype, self._code = dtype, None
        try:
            self._tree = ast.parse(source)
        except SyntaxError as error:
            raise Unusable("no problem", f"line {error.lineno}: {error.msg}") from None
        self.name, self.source = name, source
        body = []
        for statement in self._tree.body:
            body.extend(self._split(statement) if isinstance(statement, ast.Assign) else [statement])
        self._tree.body = body
        defined = {node.name for node in body if isinstance(node, (ast.ClassDef, ast.FunctionDef))}
        # A module under another name may be imported or assigned, and needs no constructor arguments.
        missing = ({"Model", "get_inputs", "get_init_inputs"} if model == "Model" else {"get_inputs"}) - defined
        if missing:
            raise Unusable("no problem", f"it defines no {' and no '.join(sorted(missing))}")

    def definition(self):
        """Returns the dict `DEFINITION` of a problem from definition_problem.py, or None."""
        for statement in self._tree.body:
            if isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == "DEFINITION":
                with contextlib.suppress(ValueError, TypeError, KeyError):
                    facts = ast.literal_eval(statement.value)
                    required = {name: facts[name] for name in ("outputs", "workloads", "tolerance")}
                    return {"tests": [], "rounded": False, "tolerances": [], "varies_scalars": False} | facts | required
        return None

    def name_literal_sizes(self):
        """Makes sizes of the integers in `get_inputs` and `get_init_inputs`. Returns whether there were any."""
        before, self.has_literal_sizes, self._code = len(self.sizes), True, None
        functions = {node.name: node for node in self._tree.body if isinstance(node, ast.FunctionDef)}

        def sized(node):
            if isinstance(node, (ast.Tuple, ast.List)):
                node.elts = [sized(element) for element in node.elts]
            elif (_whole(node) or 0) > 1:
                return self._sized(f"size{len(self.sizes) - before}", node)
            return node

        for name in ("get_inputs", "get_init_inputs"):
            for node in list(ast.walk(functions[name])) if name in functions else []:
                if isinstance(node, (ast.Assign, ast.Return)) and node.value:
                    node.value = sized(node.value)
                elif isinstance(node, ast.Call) and getattr(node.func, "attr", "") in FACTORIES:
                    node.args = [sized(argument) for argument in node.args]
        return len(self.sizes) > before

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
        if isinstance(value, ast.List):  # Lists also hold depths, and only wide layers matter to a host case.
            value.elts = [self._sized(f"{name}_{i}", element) if (_whole(element) or 0) >= WIDE_LAYER else element
                          for i, element in enumerate(value.elts)]
            return value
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
        module = types.ModuleType("warpsmith_problem")  # A dataclass looks up its module.
        sys.modules[module.__name__] = module
        names = vars(module)
        names.update(__file__=self.name, _sizes={**self.sizes, **(sizes or {})})
        self._code = self._code or compile(ast.fix_missing_locations(self._tree), self.name, "exec")
        exec(self._code, names)
        return names

    def instantiate(self, sizes):
        with watching_generators(self.generators):
            names = self.build(sizes)
        if self._model not in names:
            raise Unusable("no problem", f"it defines no {self._model}")
        model = names[self._model]
        if isinstance(model, type):
            arguments = names.get("get_init_inputs", list)()
            model = model(**arguments) if isinstance(arguments, dict) else model(*arguments)
        if self.evaluation and hasattr(model, "eval"):
            model.eval()
        with watching_generators(self.generators):
            return cast_module(model, self.dtype), cast_tensors(names["get_inputs"](), self.dtype)
