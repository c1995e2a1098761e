"""A new user's fine-tuning on conversations, with a template from the model list."""

import json

import yaml
from conftest import OTHER_TEMPLATE
from transformers import AutoTokenizer

import warpsmith


def chat(reply, **more):
    answer = {"role": "assistant", "content": reply, **more}
    return json.dumps({"messages": [{"role": "user", "content": "x"}, answer]})


def run_file(cluster, lines, model):
    (cluster.folder / "first.jsonl").write_text("\n".join(lines))
    spec = {
        "run": "first",
        "demonstrations": "first.jsonl",
        "policy": {"kind": "trained_llm", "model": model},
        "algorithm": {"objective": "supervised", "batch_episodes": 7},
        "budget": {"evaluations": 14},
    }
    (cluster.folder / "first.yaml").write_text(yaml.safe_dump(spec))
    return "first.yaml"


def newest_run(cluster):
    return max(one["run"] for one in json.loads(cluster.call("status", "--json"))["runs"])


def test_a_run_needs_no_suite_and_counts_what_it_skips(cluster):
    bad = ["{cut", chat("y", reasoning_content="The template drops this."), chat("~" * 5000)]
    summary = cluster.call("run", run_file(cluster, [*4 * [chat("y")], *bad], "retemplated"))
    run = newest_run(cluster)
    skipped = [
        "2 malformed rows",
        "2 rows that the chat template rejects",
        "2 rows beyond the context",
    ]
    assert all(f"set aside: {each}; the first: " in summary for each in skipped)
    assert f"set aside: {', '.join(skipped)}" in cluster.call("status")
    assert f"loss {cluster.client.run(run)['supervised']['loss']:.3f}" in summary
    assert f"warpsmith export {run}" in summary

    cluster.call("export", run, "-o", "first")
    tokenizer = AutoTokenizer.from_pretrained(cluster.folder / "first")
    assert tokenizer.chat_template == OTHER_TEMPLATE
    stops = json.loads((cluster.folder / "first/generation_config.json").read_text())
    assert set(tokenizer.convert_ids_to_tokens(stops["eos_token_id"])) == {
        *("<|end|>", "<|user|>", "<|system|>")
    }


def test_full_the_server_samples_with_the_listed_template_in_the_models_context(cluster):
    spec = yaml.safe_load(
        (cluster.folder / cluster.run_file(4, turns=1, learning_rate=0)).read_text()
    )
    spec["policy"] = {"kind": "trained_llm", "model": "retemplated"}
    [run] = cluster.submit_recipe(spec)
    cluster.finish(run)
    tokenizer = AutoTokenizer.from_pretrained(cluster.folder / "tiny")
    prompts = [one.generation["prompt"] for one in warpsmith.records(cluster.client, run)]
    assert len(prompts) == 4
    assert all(tokenizer.decode(one).endswith("<|user|>assistant: ") for one in prompts)


def test_export_says_that_its_run_failed(cluster):
    cluster.call("run", run_file(cluster, [chat("y"), "{cut", "{cut"], "tiny"), status=1)
    run = newest_run(cluster)
    message = cluster.call("export", run, status=2)
    assert f"run {run} failed after 0 steps" in message
    assert "would skip most rows" in message
