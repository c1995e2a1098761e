"""Trains the tiny model with TRL's GRPOTrainer, under the settings of one of our run files.

    trl_grpo.py RUN_FILE PROMPTS MODEL OUTPUT

It runs in TRL's environment, in the folder of a local cluster. PROMPTS is a JSON object with each
task's first prompt. OUTPUT becomes a copy of MODEL with the adapter merged in, and with
`curve.json`: the monotonic time and the reward of each step.
"""

import json
import shutil
import sys
import time
from pathlib import Path
from typing import Any

import yaml
from datasets import Dataset
from peft import LoraConfig
from safetensors.torch import save_file
from transformers import TrainerCallback
from trl import GRPOConfig, GRPOTrainer

from warpsmith.trl import reward_function


class Curve(TrainerCallback):  # type: ignore[misc]
    def __init__(self) -> None:
        self.steps: list[tuple[float, float]] = []

    def on_log(self, *_: object, logs: dict[str, float], **__: object) -> None:
        if "reward" in logs:
            self.steps.append((time.monotonic(), logs["reward"]))


def prompts(file: Path) -> list[dict[str, Any]]:
    return [
        {"task": task, "prompt": [{"role": "user", "content": prompt}]}
        for task, prompt in json.loads(file.read_bytes()).items()
    ]


def settings(spec: dict[str, Any]) -> Any:
    policy, algorithm = spec["policy"], spec["algorithm"]
    return GRPOConfig(
        output_dir="trl",
        seed=spec["seed"],
        max_steps=spec["budget"]["evaluations"] // algorithm["batch_episodes"],
        per_device_train_batch_size=algorithm["batch_episodes"],
        num_generations=algorithm["group"],
        max_completion_length=policy["max_tokens"],
        learning_rate=float(algorithm["learning_rate"]),
        lr_scheduler_type="constant",
        max_grad_norm=policy["max_grad_norm"],
        epsilon=algorithm["clip_low"],
        epsilon_high=algorithm["clip_high"],
        beta=0,
        # Like ours, advantages are not normalized, and the loss is a mean over the batch's tokens.
        scale_rewards="none",
        loss_type="dapo",
        # TRL's defaults for these suit a GPU and would slow it down here.
        use_cpu=True,
        bf16=False,
        gradient_checkpointing=False,
        model_init_kwargs={"dtype": "float32"},
        logging_steps=1,
        disable_tqdm=True,
        report_to="none",
        save_strategy="no",
    )


def main() -> None:
    run_file, prompt_file, model, output = map(Path, sys.argv[1:])
    spec = yaml.safe_load(run_file.read_bytes())
    suite, policy, curve = Path(spec["suites"][0]), spec["policy"], Curve()
    trainer = GRPOTrainer(
        model=str(model),
        # The episodes of our runs are judged at this depth too.
        reward_funcs=reward_function(
            kind=spec["reward"], suite=suite, device=spec["device"], depth="screen"
        ),
        train_dataset=Dataset.from_list(prompts(prompt_file)),
        peft_config=LoraConfig(
            r=policy["lora_rank"],
            lora_alpha=policy["lora_alpha"],
            target_modules="all-linear",
            task_type="CAUSAL_LM",
        ),
        args=settings(spec),
        callbacks=[curve],
    )
    trainer.train()
    # Only the weights are replaced, because TRL's transformers may be newer than the engine's.
    shutil.copytree(model, output)
    weights = trainer.model.merge_and_unload().state_dict()
    del weights["lm_head.weight"]  # It is tied to the embeddings.
    save_file(weights, output / "model.safetensors", {"format": "pt"})
    (output / "curve.json").write_text(json.dumps(curve.steps), encoding="utf-8")


if __name__ == "__main__":
    main()
