"""flashinfer-bench's own classes load the solutions that Warpsmith exports."""

import sys
from pathlib import Path

from flashinfer_bench.data import Definition, Solution

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "python/tests"))
import test_definition_solutions as examples

folder = Path("solutions").resolve()
folder.mkdir()
examples.write_data_set(folder)
definition = Definition.model_validate_json((folder / "definition.json").read_text())
languages = []
for name, text in examples.CANDIDATES.items():
    (folder / name).write_text(text)
    words = ["import", "flashinfer-bench", "definition.json", f"--kernel={name}", "--to=out.json"]
    examples.command(folder, *words)
    solution = Solution.model_validate_json((folder / "out.json").read_text())
    assert solution.definition == definition.name
    assert solution.get_entry_symbol() in solution.get_entry_source().content
    languages.append(solution.spec.language.value)
assert languages == ["cuda", "triton", "triton"]
print(f"{len(languages)} solutions load")
