"""Each C++ type with external linkage is defined once.

The linker merges the inline members of two types that share a name, without an error. A program
then constructs one type in the memory of the other, but only where the compiler did not inline.
"""

import re
import sys
from collections import defaultdict
from pathlib import Path

from tidy import sources

ROOT = Path(__file__).resolve().parents[2]
# These folders hold code that is compiled into candidates, or into a program of its own.
SEPARATE = ("devices/host/shim/", "evaluator/recorder/standin/", "suites/", "schema/generator/")
OPENS = re.compile(r"namespace ?([\w:]*) \{$")
DEFINES = re.compile(r"(?:struct|class|union|enum class|enum) (?:\[\[\w+\]\] )?(\w+)(?: [^;]*)? \{")


def external_types(text):
    """Returns the qualified names of a formatted file's types, outside unnamed namespaces."""
    namespaces, names = [], set()
    for line in text.splitlines():
        if opened := OPENS.match(line):
            namespaces.append(opened[1])
        elif line.startswith("}  // namespace") and namespaces:
            namespaces.pop()
        elif (defined := DEFINES.match(line)) and namespaces and all(namespaces):
            names.add("::".join([*namespaces, defined[1]]))
    return names


def main(generated):
    sample = "namespace a {\nnamespace {\nstruct B {\n};\n}  // namespace\nclass C : B {\n};\n"
    assert external_types(sample) == {"a::C"}
    files = [
        path
        for name, path in sources(ROOT)
        if path.suffix in (".h", ".cc") and not name.startswith(SEPARATE)
    ]
    records = [path for path in generated.glob("*.h") if path.suffixes == [".h"]]
    assert records, f"{generated} has no generated records. Build first."
    places = defaultdict(list)
    for path in files + records:
        for name in external_types(path.read_text()):
            places[name].append(str(path))
    repeated = {name: paths for name, paths in places.items() if len(paths) > 1}
    for name, paths in sorted(repeated.items()):
        print(f"{name} is defined in {' and '.join(paths)}. Rename one of them.")
    return bool(repeated)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
