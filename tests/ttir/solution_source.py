"""Runs kernel source under the file name that the recorder gives to a solution."""

import hashlib
import linecache
import types

HEADER = "import triton\nimport triton.language as tl\n"


def define(source):
    name = f"/solution/{hashlib.sha1(source.encode()).hexdigest()[:8]}.py"
    linecache.cache[name] = (len(source), None, source.splitlines(True), name)
    module = types.ModuleType("solution")
    exec(compile(source, name, "exec"), module.__dict__)
    return module
