"""A model server's replies for one episode with tools, and the checks of its trained sequence."""

import functools
import importlib.metadata
import json
import re
import shutil
from pathlib import Path

from huggingface_hub import snapshot_download
from transformers import AutoTokenizer

import warpsmith

TASK = "starter/softmax_rows"
SETTINGS = {"turns": 2, "tools": ["compile", "measure"], "max_tokens": 2000}


def chat_template(name):
    """Returns a model's own chat template, as TRL ships it."""
    trl = importlib.metadata.distribution("trl")
    return trl.locate_file(f"trl/chat_templates/{name}.jinja").read_text()


@functools.cache
def model_folder():
    """Returns a folder with SmolLM2's tokenizer and Qwen3's template, which rewrites history."""
    folder = Path("model").resolve()
    files = snapshot_download("HuggingFaceTB/SmolLM2-135M-Instruct", allow_patterns=["*.json"])
    shutil.copytree(files, folder, dirs_exist_ok=True)
    (folder / "chat_template.jinja").write_text(chat_template("qwen3"))
    return str(folder)


class ScriptedModel:
    """It compiles and submits a wrong kernel, and then measures a correct one and stops."""

    def __init__(self):
        self.tokenizer = AutoTokenizer.from_pretrained(model_folder())
        self.exchanges = []
        starter = warpsmith.Client().request("GET", f"/v1/suites/{TASK}")["starter"]
        wrong = starter.replace("expf(", "exp2f(")

        def call(name, candidate):
            body = json.dumps({"name": name, "arguments": {"candidate": candidate}})
            return f"<tool_call>\n{body}\n</tool_call>"

        self.replies = [
            call("compile", wrong),
            f"I use base 2.\n```cuda\n{wrong}```",
            call("measure", starter),
            "That kernel is correct.",
        ]

    def generate(self, prompt_ids, limit):
        """Returns ids, log-probabilities and whether it stopped. No tokenizer gives these ids."""
        reply = self.replies[self.tokenizer.decode(prompt_ids).count("<|im_start|>assistant") - 1]
        pieces = ["<think>\n", *"Hmm.", "\n</think>\n\n", reply, "<|im_end|>"]
        ids = [token for piece in pieces for token in self.tokenizer.encode(piece)]
        assert ids != self.tokenizer.encode("".join(pieces))
        log_probs = [-(1 + (len(prompt_ids) + place) % 64) / 64 for place in range(len(ids))]
        self.exchanges.append((list(prompt_ids), ids[:limit], log_probs[:limit]))
        return ids[:limit], log_probs[:limit], len(ids) <= limit

    def check(self, prompt, response, loss_mask, log_probs, reward):
        """Checks a whole episode against what the server received and sent."""
        sequence = prompt + response
        expected_mask, expected_log_probs = [0] * len(sequence), [0.0] * len(sequence)
        assert len(self.exchanges) == len(self.replies)
        for asked, ids, sampled in self.exchanges:
            end = len(asked) + len(ids)
            assert sequence[:end] == asked + ids
            expected_mask[len(asked) : end] = [1] * len(ids)
            expected_log_probs[len(asked) : end] = sampled
        assert loss_mask == expected_mask[len(prompt) :]
        assert log_probs == expected_log_probs[len(prompt) :]

        assert '"name": "measure"' in self.tokenizer.decode(prompt)
        masked = [token for token, mask in zip(response, loss_mask, strict=True) if not mask]
        opening, closing = r"\n<\|im_start\|>user\n", r"<\|im_end\|>\n<\|im_start\|>assistant\n"
        contents = [
            r"<tool_response>\nit compiles.*\n</tool_response>",
            r".*Outcome: wrong_output.*Fix the error.*",
            r"<tool_response>\ncorrect.* us.*, PyTorch .*\n</tool_response>",
        ]
        pattern = "".join(opening + content + closing for content in contents)
        text = self.tokenizer.decode(masked)
        assert re.fullmatch(pattern, text, re.DOTALL), text
        assert reward > 0, "the measured kernel was submitted"
