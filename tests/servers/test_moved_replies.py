"""An operator drains real vLLM servers in turn, so replies move between them during training."""

import contextlib
import itertools
import json
import re
import shutil
import socket
import time
from pathlib import Path

import pytest
import torch
from fake_sglang import KEY
from local_cluster import RUN_TIMEOUT_S, local_cluster
from peft import PeftModel
from real_server import require
from rendered import MODEL
from spanning_replies import TOLERANCE
from test_single_server import LORA_FLAGS, started
from transformers import AutoModelForCausalLM, AutoTokenizer, DynamicCache

from processes import await_

REPLY_TOKENS = 600
# The servers take turns, for times that suit a fast and a slow machine.
TURNS_S = (3, 6, 12, 24)


def write_list(folder, base, server, dead_port):
    """A reply prepares to move only while the list has two replicas."""
    urls = json.dumps([f"{server.url}/v1", f"http://127.0.0.1:{dead_port}/v1"])
    (folder / "models.new").write_text(
        f"[{MODEL}]\nbase = '{base}'\ndialect = 'vllm'\nurl = {urls}\nkey_file = 'key'\n"
        f"prompts = '{base}/prompts'\nrequest = {{ignore_eos = true}}\n"
    )
    (folder / "models.new").replace(folder / "models.toml")


def keep_versions(folder, kept):
    """Copies each version of the weights before the pullers delete it."""
    for served in folder.glob("runs/*/puller-*/served/warpsmith-*"):
        target = kept / served.suffix[1:]
        with contextlib.suppress(OSError):
            if not target.exists():
                shutil.copytree(served, kept / "partial", dirs_exist_ok=True)
                (kept / "partial").rename(target)


def load_version(folder, base):
    if (folder / "adapter_config.json").exists():
        return PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(base), folder)
    return AutoModelForCausalLM.from_pretrained(folder)


@torch.no_grad()
def largest_error(reply, spans, models, keeps_cache):
    """After an update in place a span attends to the earlier cache, but not after a move."""
    prompt, cache, expected = len(reply["prompt"]), DynamicCache(), []
    ids = torch.tensor([reply["prompt"] + reply["ids"]])
    ends = [*(first for first, _ in spans[1:]), len(reply["ids"])]
    for (first, step), end, keeps in zip(spans, ends, (False, *keeps_cache), strict=True):
        cache = cache if keeps else DynamicCache()
        inputs = ids[:, cache.get_seq_length() : prompt + end - 1]
        logits = models[step](input_ids=inputs, past_key_values=cache).logits[0, first - end :]
        tokens = ids[0, prompt + first : prompt + end, None]
        expected.append(logits.log_softmax(-1).gather(1, tokens)[:, 0])
    return float((torch.cat(expected) - torch.tensor(reply["log_probs"])).abs().max())


@pytest.mark.parametrize("tuning", ["lora", "full"], ids=["vllm-lora", "vllm-full"])
def test_a_moved_reply_keeps_its_tokens_with_their_versions(tuning, base: Path, tmp_path: Path):
    require("vllm")
    flags, variables = (LORA_FLAGS, {}) if tuning == "lora" else ([], {"VLLM_SERVER_DEV_MODE": "1"})
    (tmp_path / "key").write_text(KEY)
    (kept := tmp_path / "versions").mkdir()
    with contextlib.ExitStack() as stack:
        one, other = (
            stack.enter_context(started("vllm", base, flags, tmp_path, **variables)) for _ in "ab"
        )
        dead = stack.enter_context(socket.socket())
        dead.bind(("127.0.0.1", 0))
        write_list(tmp_path, base, one, dead.getsockname()[1])
        cluster = stack.enter_context(local_cluster(tmp_path, tmp_path / "models.toml"))
        algorithm = {"group": 4, "batch_episodes": 4, "staleness": 2, "learning_rate": 1e-3}
        policy = {"tuning": tuning, "max_tokens": REPLY_TOKENS, "lora_rank": 8}
        run = cluster.submit(2, algorithm, **policy)
        turns, due = itertools.cycle(zip([one, other] * 2, TURNS_S, strict=True)), 0.0

        def has_ended():
            nonlocal due
            keep_versions(tmp_path, kept)
            if time.monotonic() > due:
                server, seconds = next(turns)
                write_list(tmp_path, base, server, dead.getsockname()[1])
                due = time.monotonic() + seconds
            time.sleep(0.1)
            return cluster.client.run(run)["ended_at_ms"]

        await_("the run's end", has_ended, RUN_TIMEOUT_S)
        assert cluster.finish(run)["status"]["set_aside"] == []
        path = f"/v1/runs/{run}/groups/{{group}}/episodes/{{episode}}"
        replies = [
            cluster.client.request("GET", path.format(**each))["steps"][0]["generation"]
            for each in cluster.client.samples(run)
        ]
    logs = "".join(path.read_text() for path in tmp_path.glob("runs/default/**/*.log"))
    moved = [int(tokens) for tokens in re.findall(r"reply_moved .*tokens=(\d+)", logs)]
    assert max(moved) > 100
    check_replies(replies, base, kept, moves_only=tuning == "lora")


def readings_in_place(spans):
    """A request's first token has the version that it asked for, even if newer weights drew it."""
    choices = [
        [span, (span[0], following[1])] if following[0] == span[0] + 1 else [span]
        for span, following in itertools.pairwise(spans)
    ]
    caches = itertools.product([False, True], repeat=len(spans) - 1)
    return itertools.product(itertools.product(*choices, spans[-1:]), caches)


def check_replies(replies, base, versions, *, moves_only):
    """With `moves_only`, no update happens within a part of a reply."""
    models = {int(each.name): load_version(each, base) for each in versions.glob("[0-9]*")}
    tokenizer, errors, errors_of_one_version = AutoTokenizer.from_pretrained(base), [], []
    for reply in replies:
        assert len(reply["ids"]) == REPLY_TOKENS
        assert reply["text"] in [
            tokenizer.decode(reply["ids"], skip_special_tokens=skips) for skips in (False, True)
        ]
        spans = [(span["first"], span["version"]["step"]) for span in reply["versions"]]
        readings = [(spans, [False] * (len(spans) - 1))] if moves_only else readings_in_place(spans)
        errors.append(min(largest_error(reply, each, models, keeps) for each, keeps in readings))
        if len(spans) > 1:
            errors_of_one_version.append(largest_error(reply, spans[:1], models, ()))
    print(f"{len(replies)} replies, {len(errors_of_one_version)} of several versions")
    print(f"largest error: {max(errors):.1e}, with one version: {max(errors_of_one_version):.1e}")
    assert max(errors) < TOLERANCE < max(errors_of_one_version)
