"""Trains a small model with the engine, exports it, and prints what the trainer computes.

    trained_export.py FOLDER lora|full MESSAGES

transformers_4.py runs this script in the engine's own environment.
"""

import json
import sys
from pathlib import Path

from test_train_support import Client
from transformers import AutoTokenizer

from warpsmith_engine.export import main

folder, tuning, messages = Path(sys.argv[1]), sys.argv[2], json.loads(sys.argv[3])
tokenizer = AutoTokenizer.from_pretrained("base")
prompt = tokenizer.apply_chat_template(messages, add_generation_prompt=True)["input_ids"]
reply = tokenizer.encode("y = x * 2; " * 4)
sample = {"prompt": prompt, "reply": reply, "advantage": 1, "fresh": False}
samples = [sample | {"log_probs": [-5.0] * len(reply)}]
folder.mkdir()
client = Client(Path("base").resolve(), folder)
client.load(full=tuning == "full")
client.update(samples, likelihood=True, epochs=2)
assert main([str(client.save()), str(folder / "export"), "--merge"]) == 0
print(json.dumps({"prompt": prompt, "ids": reply, "log_probs": client.log_probs(samples).tolist()}))
