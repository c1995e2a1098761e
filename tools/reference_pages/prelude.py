"""Builds prelude.md from the text that models see, and checks it against the prelude's headers."""

import re

from .page import Page, code
from .sources import read

SOURCE = "devices/device/prelude.md"
HEADERS = ("devices/device/prelude.cuh", "devices/device/bulk.cuh", "devices/device/mma.cuh")
# A public function is defined at the start of a line, directly or as a macro's first argument.
FUNCTION = re.compile(
    r"^(?:(?:__host__ )?__device__ [^\n(]*?|WARPSMITH_\w+\()\b(?!warpsmith_)([a-z]\w*)[(,]",
    re.MULTILINE,
)


def build() -> Page:
    text = read(SOURCE)
    title, _, body = text.removeprefix("# ").partition("\n")
    page = Page("prelude.md", title, "Device functions available to every kernel", code(SOURCE))
    page.add(body)
    # devices/cuda/prelude_page_test.cc also rejects obsolete names and compiles the examples.
    comments = "\n".join(line for line in text.splitlines() if line.startswith("//"))
    functions = {name for header in HEADERS for name in FUNCTION.findall(read(header))}
    page.compare("function", functions, functions & set(re.findall(r"\w+", comments)), SOURCE)
    return page
