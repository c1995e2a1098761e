"""Eight pullers relay full weights while a relay and the learner are killed."""

import contextlib
import re
import time

import httpx
from conftest import ON_CPU, local_cluster
from exactly_once import check_consumed_once
from fake_sglang import FakeSglang
from test_kills import VICTIMS, newest
from tokenizers import Tokenizer, models
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

from processes import await_, free_port

PULLERS = ["puller-relayed", *(f"puller-relayed.{index}" for index in range(1, 8))]
SOURCE_FIELDS = ("version", "from", "offset")


class SlowSglang(FakeSglang):
    """Episodes outlast a step, and the server counts the replies during its puller's downloads."""

    def __init__(self, puller_folder):
        super().__init__()
        self.puller_folder, self.replies_during_downloads = puller_folder, 0

    def complete(self, body):
        loaded = self.weight_version != "default"
        self.replies_during_downloads += loaded and bool(received_bytes(self.puller_folder))
        time.sleep(1.5)
        return super().complete(body)


def write_base_model(folder):
    """Writes random weights of eight chunks."""
    sizes = {"hidden_size": 64, "intermediate_size": 64, "num_attention_heads": 2}
    config = LlamaConfig(
        vocab_size=16000, num_hidden_layers=1, max_position_embeddings=32768, **sizes
    )
    LlamaForCausalLM(config).save_pretrained(folder)
    words = Tokenizer(models.WordLevel({str(token): token for token in range(16)}, "0"))
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=words, eos_token="2", chat_template="3")
    tokenizer.save_pretrained(folder)


def received_bytes(puller_folder):
    """Returns the size of the unfinished download on the disk."""
    with contextlib.suppress(FileNotFoundError):
        files = puller_folder.glob("warpsmith-incoming/*/*.part/*")
        return sum(file.stat().st_blocks * 512 for file in files)
    return 0


def sources(state, puller):
    """Returns the version, the source and the offset of each of the puller's choices."""
    lines = (state / f"logs/{puller}.log").read_text().splitlines()
    return [
        tuple(re.search(rf'\b{name}"?[=:] ?"?([^ ",}}]+)', line)[1] for name in SOURCE_FIELDS)
        for line in lines
        if "weights_source" in line
    ]


def kill_the_first_relay(cluster):
    """Kills the chain's first puller once it has relayed a chunk. Returns the version."""

    def first_relay():
        downloads = {
            index: sources(cluster.state, puller)[-1]
            for index, puller in enumerate(PULLERS)
            if 1 << 20 <= received_bytes(cluster.state / puller) <= 6 << 20
        }
        for index, (version, source, _) in downloads.items():
            relay = f"-{index}.pull.relay"
            if source == "learner" and any(one[1].endswith(relay) for one in downloads.values()):
                return index, version
        return None

    pullers = [newest(cluster, f"--model relayed --replica {index} ") for index in range(8)]
    index, version = await_("a transfer", first_relay)
    pullers[index].kill()
    return version


def test_full_a_relay_and_the_learner_are_killed_between_checkpoints(tmp_path):
    state, metrics = tmp_path / "runs/default", f"127.0.0.1:{free_port()}"
    state.mkdir(parents=True)
    write_base_model(tmp_path / "base")
    (state / "learner.toml").write_text(f'weights_mb_s = 1\nmetrics = "{metrics}"\n')
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(SlowSglang(state / puller)) for puller in PULLERS]
        for server in servers:
            stack.callback(server.shutdown)
        model = {"base": "./base", "key_file": "key", "admin_key_file": "admin_key", **ON_CPU}
        model |= {"url": [server.url for server in servers], "dialect": "sglang"}
        cluster = stack.enter_context(local_cluster(tmp_path, {"relayed": model}))
        policy = {"model": "relayed", "tuning": "full", "max_sampler_gap": 100}
        policy |= {"context_tokens": 32768}
        run = cluster.submit(132, policy, turns=3, staleness=2, checkpoint_steps=4)

        def await_step(step):
            def reached():
                status = cluster.client.run(run)
                assert status["state"] == "running", status["problem"]
                return status["version"]["step"] >= step

            await_("a step", reached, 600)

        await_step(1)
        version = kill_the_first_relay(cluster)
        await_step(5)
        sheet = httpx.get(f"http://{metrics}/metrics", trust_env=False).text
        sent = float(re.search(r"(?m)^warpsmith_learner_weights_sent_bytes_total (\S+)", sheet)[1])
        newest(cluster, VICTIMS["learner"]).kill()
        history = cluster.finish(run)
        steps = check_consumed_once(state, run)

    assert len({incarnation for incarnation, _ in steps}) == 2, "the learner died during the run"
    assert history["status"]["infrastructure_evaluations"] == 0
    choices = [choice for puller in PULLERS for choice in sources(state, puller)]
    assert any(
        (pulled, source) == (version, "learner") and int(offset) > 0
        for pulled, source, offset in choices
    ), "another puller continued the killed relay's transfer"
    size = sum(file.stat().st_size for file in state.glob(f"{PULLERS[0]}/served/warpsmith-*/*"))
    versions = {pulled for pulled, _, _ in choices if pulled.startswith(f"{steps[0][0]}.")}
    assert size < sent <= 2 * size * len(versions)
    assert any(server.replies_during_downloads for server in servers)
    print(f"{len(steps)} steps; {sent / size / len(versions):.2f} copies sent per version")
