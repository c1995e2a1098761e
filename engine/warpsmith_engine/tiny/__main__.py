"""Makes the tiny language model: judges kernels for a suite, then trains on the verdicts.

`warpsmith tiny-model` runs this. The output folder appears only when it is complete. It holds the
model, its tokenizer, its prompt templates, the supervised data, and demonstrations for a run.
"""

import argparse
import collections
import dataclasses
import json
import random
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from warpsmith_engine.errors import InputError
from warpsmith_engine.tiny import data
from warpsmith_engine.tiny.demonstrations import demonstrations
from warpsmith_engine.tiny.tasks import load_tasks


def make(options: argparse.Namespace) -> int:
    folder: Path = options.folder
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise InputError(f"{folder} exists already; name a new folder")
    lint = [options.program, "lint", "--static", options.suite]
    if status := subprocess.run(lint, check=False).returncode:
        return status
    drafts = data.write_drafts(load_tasks(options.suite), random.Random(options.seed))
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=f".{folder.name}-", dir=folder.parent) as scratch:
        print(f"judging {len(drafts)} kernels", flush=True)
        batch = [options.program, "batch", "-", "--suite", options.suite, "--depth", "screen"]
        batch += ["--device", options.device]
        batch += ["--coordinator", options.coordinator] if options.coordinator else []
        status = data.judge(drafts, batch)
        if status != 0 and not any(draft.outcome for draft in drafts):
            return status
        conversations = data.conversations(drafts)
        kinds = collections.Counter(one.kind for one in conversations)
        print(", ".join(f"{count} {kind}s" for kind, count in kinds.items()), flush=True)

        # PyTorch is imported late, so that bad input is reported at once.
        from warpsmith_engine.tiny.supervised import train

        unfinished = Path(scratch) / "model"
        shutil.copytree(data.PROMPTS, unfinished / "prompts")
        lines = (json.dumps(dataclasses.asdict(one)) + "\n" for one in conversations)
        (unfinished / "supervised.jsonl").write_text("".join(lines), encoding="utf-8")
        lines = (json.dumps(episode) + "\n" for episode in demonstrations(drafts))
        (unfinished / "demonstrations.jsonl").write_text("".join(lines), encoding="utf-8")
        train(conversations, unfinished, options.steps, options.seed)
        unfinished.rename(folder)
    print(f"wrote {folder}")
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--program", default="warpsmith")
    parser.add_argument("--coordinator")
    parser.add_argument("--device", default="auto")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=1000)
    try:
        return make(parser.parse_args())
    except (InputError, OSError, data.DataError) as error:
        print(f"warpsmith: {error}", file=sys.stderr)
        return 1 if isinstance(error, data.DataError) else 2


if __name__ == "__main__":
    sys.exit(main())
