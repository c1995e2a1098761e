"""The tasks, prompts and demonstrations with which SmolLM2 learns to tune a block size.

The demonstrations teach only the format. Each has a block size that the base model itself wrote
when it was given the kernel up to that place, and none was ever compiled or timed.
"""

import json
import random
import re
from collections.abc import Sequence
from pathlib import Path

import torch
import yaml

from warpsmith_engine.models import load_model, load_tokenizer

BASE = "HuggingFaceTB/SmolLM2-135M-Instruct"
# RL trains on the first suite. No stage sees an expression of the second.
SUITES = {"trained": ("x * 3",), "unseen": ("x * 7", "x + 6", "x * x - 4", "x * 5 - x")}
DEMONSTRATIONS = 128
_TAUGHT = ("x * 3", "x + 2", "x * x", "x - 1", "x * 4 + 1", "x * x + x", "x * 2 - 5", "x + 8")
_PROMPT = 'y = {{ task.reference.split("return ")[-1].strip() }}'
_BEFORE_SIZE = "/* warpsmith\nlet: {tile: "
_AFTER_SIZE = """}
launches: [{kernel: k, args: "x, y, n", block: tile, grid: "ceil_div(n, tile)"}]
*/
__global__ void k(float* x, float* y, int n) {
  int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = """
_MAX_BLOCK = 1024


def write_suites_and_prompts(folder: Path) -> None:
    for name, expressions in SUITES.items():
        tasks = [
            {
                "id": f"task_{number}",
                "inputs": {"x": {"dtype": "float32", "shape": ["n"], "init": "normal"}},
                "outputs": {"y": {"dtype": "float32", "shape": ["n"], "rtol": 1e-4}},
                "reference": f"def reference(x: Tensor) -> Tensor:\n    return {expression}\n",
                "cases": {"train": [{"n": 65536}], "edge": [{"n": 1001}]},
            }
            for number, expression in enumerate(expressions)
        ]
        suite = yaml.safe_dump({"suite": name, "tasks": tasks}, sort_keys=False)
        (folder / f"{name}.yaml").write_text(suite, encoding="utf-8")
    (folder / "prompts").mkdir(exist_ok=True)
    (folder / "prompts/system.jinja").touch()
    (folder / "prompts/user.jinja").write_text(_PROMPT, encoding="utf-8")


def write_demonstrations(path: Path, seed: int) -> None:
    expressions = random.Random(seed).choices(_TAUGHT, k=DEMONSTRATIONS)
    rows = []
    for expression, size in zip(expressions, _own_sizes(seed), strict=True):
        kernel = f"{_BEFORE_SIZE}{size}{_AFTER_SIZE}{expression.replace('x', 'x[i]')};\n}}"
        rows.append(
            {"messages": [*_question(expression), {"role": "assistant", "content": kernel}]}
        )
    path.write_text("".join(json.dumps(row) + "\n" for row in rows), encoding="utf-8")


def size_of(kernel: str) -> int | None:
    match = re.search(r"tile: (\d+)", kernel)
    return int(match[1]) if match else None


def _question(expression: str) -> list[dict[str, str]]:
    return [{"role": "system", "content": ""}, {"role": "user", "content": f"y = {expression}"}]


@torch.no_grad()
def _own_sizes(seed: int) -> Sequence[int]:
    """Samples the base model at temperature 1, and draws again unless it writes a legal size."""
    tokenizer, model = load_tokenizer(BASE), load_model(BASE, "float32", torch.device("cpu"))
    prompt = tokenizer.apply_chat_template(
        _question(_TAUGHT[0]), add_generation_prompt=True, tokenize=False
    )
    start = tuple(tokenizer.encode(f"{prompt}{_BEFORE_SIZE}"))
    odds: dict[tuple[int, ...], torch.Tensor] = {}
    generator, sizes = torch.Generator().manual_seed(seed), list[int]()
    while len(sizes) < DEMONSTRATIONS:
        ids, digits = start, ""
        while len(digits) <= len(str(_MAX_BLOCK)):
            if ids not in odds:
                odds[ids] = model(torch.tensor([ids]), logits_to_keep=1).logits[0, -1].softmax(0)
            token = int(torch.multinomial(odds[ids], 1, generator=generator))
            if not re.fullmatch("[0-9]+", text := str(tokenizer.decode([token]))):
                break
            ids, digits = (*ids, token), digits + text
        if digits and 1 <= int(digits) <= _MAX_BLOCK:
            sizes.append(int(digits))
    return sizes
