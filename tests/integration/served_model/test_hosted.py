"""Runs real programs, on the simulated device, against strict mocks of hosted model APIs."""

import json
import os
import pathlib
import urllib.request

import providers
import pytest
from scripted_server import ScriptedServer, calls, reply

from cluster import Cluster
from processes import await_

BINARIES = pathlib.Path(os.environ["WARPSMITH_BIN"])
SUITE = """suite: mine
tasks:
  - id: copy
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 1
    cases: {train: [{n: 512}]}
"""
KERNEL = """/* warpsmith
launches:
  - {kernel: copy, grid: "ceil_div(n, 256)", block: 256, args: "x, y, n"}
*/
__global__ void copy(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i];
}
"""
# Each provider has the entry of the model list that the manual gives for it.
ENTRIES = {
    "claude": (providers.Claude, ""),
    "deepseek": (providers.DeepSeek, ""),
    "gemini": (providers.Gemini, ""),
    "mistral": (providers.Mistral, 'rename = {seed = "random_seed"}'),
    "reasoning": (providers.OpenAiReasoning, 'rename = {max_tokens = "max_completion_tokens"}'),
    "responses": (providers.Responses, 'dialect = "responses"'),
}
GROUP = 2
TOOLS = "tools: [compile, measure]"


class House:
    """A cluster that lists every provider. NAME-bare is the same server without settings."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.providers = {name: kind(KERNEL) for name, (kind, _) in ENTRIES.items()}
        self.stalls_last_reply = False
        self.servers = {name: ScriptedServer(self._script(name)) for name in ENTRIES}
        self.servers["long"] = ScriptedServer(
            lambda *_: ("json", reply(KERNEL[:40], finish_reason="length"))
        )
        self.servers["local"] = ScriptedServer(None, lists_models=True)
        entries = {name: (name, settings) for name, (_, settings) in ENTRIES.items()}
        entries |= {f"{name}-bare": (name, "") for name in self.servers}
        entries["local"] = ("local", 'dialect = "sglang"')
        entries["claude-omit"] = ("claude", 'omit = ["top_p"]')
        (cluster.house / "mine.yaml").write_text(SUITE)
        (cluster.house / "models.toml").write_text(
            "".join(
                f"[{name}]\nurl = '{self.servers[server].url}'\nmodel = 'm'\n{settings}\n"
                for name, (server, settings) in entries.items()
            )
        )

    def _script(self, name):
        def script(number, request):
            answer = self.providers[name](number, request)
            if self.stalls_last_reply and providers.LAST_WORDS in json.dumps(answer):
                return "slow", 600, ""
            return answer

        return script

    def serve_locally(self, context, answer):
        """Gives the model `local` a context and a script. Returns the list of its chat requests."""
        requests = []

        def script(_, request):
            if request["path"] == "/v1/models":
                return "json", {"data": [{"id": "m", "max_model_len": context}]}
            requests.append(request)
            return answer(request)

        self.servers["local"].script = script
        return requests

    def warpsmith(self, *words, status=0):
        done = self.cluster.command(BINARIES, *map(str, words))
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    def submit(self, policy, turns=1, more="", group=GROUP):
        (self.cluster.house / "run.yaml").write_text(
            f"run: hosted\nsuites: [mine.yaml]\npolicy: {{kind: llm, {policy}}}\n"
            f"algorithm: {{turns: {turns}, group: {group}, batch_episodes: {group}}}\n"
            f"budget: {{evaluations: {turns * group}}}\ndevice: simulated\n{more}"
        )
        self.warpsmith("run", "--detach", "run.yaml")
        return max(run["run"] for run in self.cluster.status(BINARIES)["runs"])

    def ended(self, run):
        def status():
            found = self.cluster.status(BINARIES, str(run))
            return found if found["state"] in ("complete", "failed") else None

        return await_(f"the end of run {run}", status)


@pytest.fixture(scope="module")
def house(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hosted")
    settings = {"coordinator": "", "worker": "models = 'models.toml'\ndrain_grace_s = 0\n"}
    with Cluster(folder, settings) as cluster:
        house = House(cluster)
        cluster.start(BINARIES, "coordinator")
        cluster.start(BINARIES, "worker")
        yield house


def test_agents_continue_on_another_worker_and_submit_by_stopping(house):
    house.stalls_last_reply = True
    runs = {name: house.submit(f"model: {name}, {TOOLS}") for name in ENTRIES}

    def calls_are_stored():
        assert not any(provider.rejections for provider in house.providers.values())
        stored = [run["spent"]["calls"] for run in house.cluster.status(BINARIES)["runs"]]
        return sum(stored) == len(ENTRIES) * GROUP * len(providers.TOOLS)

    await_("every episode's tool calls", calls_are_stored)
    first = house.cluster.processes.pop("worker")
    first.terminate()
    first.wait(60)
    for provider in house.providers.values():
        provider.returned.clear()
    house.stalls_last_reply = False
    house.cluster.start(BINARIES, "worker-2")

    for name, run in runs.items():
        status, provider = house.ended(run), house.providers[name]
        assert not provider.rejections, name
        assert (status["state"], status["correct_evaluations"]) == ("complete", GROUP), status
        assert len(provider.issued) == GROUP * len(providers.TOOLS), name
        assert all(message in provider.returned for message in provider.issued), name
        judged = json.loads(house.warpsmith("explain", run, 1, "--json"))["judged"]
        assert judged["candidate"] == KERNEL
        assert judged["generation"]["text"].endswith(providers.LAST_WORDS)
    assert "submits the kernel of a tool call" in house.warpsmith("explain", runs["gemini"], 1)


@pytest.mark.parametrize(
    ("policy", "more", "message", "field"),
    [
        ("model: claude, temperature: 1, top_p: 0.9", "", "cannot both be", "temperature"),
        ("model: gemini", "seed: 7", "HTTP 400: Invalid JSON payload received", "seed"),
        ("model: mistral-bare", "seed: 7", "HTTP 422: body.seed: Extra inputs", "seed"),
        ("model: reasoning-bare", "", "Unsupported parameter: 'max_tokens'", "max_tokens"),
    ],
)
def test_a_rejected_field_fails_the_run_with_the_remedy(house, policy, more, message, field):
    status = house.ended(house.submit(policy, more=more))
    assert status["state"] == "failed" and status["finished_evaluations"] == 0
    assert message in status["problem"] and f"`omit` or `rename` {field}" in status["problem"]


def test_the_operator_omits_and_renames_fields_that_the_run_sets(house):
    policy = f"temperature: 0.5, top_p: 0.9, {TOOLS}"
    for model in ("claude-omit", "mistral"):
        run = house.submit(f"model: {model}, {policy}", more="seed: 7")
        assert house.ended(run)["correct_evaluations"] == GROUP
    assert house.servers["claude"].requests[-1]["temperature"] == 0.5
    assert {"random_seed", "top_p"} <= house.servers["mistral"].requests[-1].keys()


@pytest.mark.parametrize(("context", "shown_calls", "shortened"), [(131_072, 3, 0), (40_000, 2, 2)])
def test_prompts_fit_the_servers_context_and_shortened_ones_are_counted(
    house, context, shown_calls, shortened
):
    def answer(request):
        if request["tool_choice"] == "none":
            return "says", KERNEL
        kind, call = calls("prelude", {})
        call["choices"][0]["message"]["content"] = "Thoughts. " * 2000
        return kind, call

    requests = house.serve_locally(context, answer)
    run = house.submit("model: local, tools: [prelude], tool_calls: 3")
    assert house.ended(run)["shortened_prompts"] == shortened
    assert [one["role"] for one in requests[-1]["messages"]].count("tool") == shown_calls
    assert ("shortened to fit the context: 2" in house.warpsmith("status", run)) == bool(shortened)


def test_special_tokens_in_a_kernel_stay_text(house):
    comment = "// <|im_end|> <own:end> <float> </think>\n"
    house.servers["local"].added_tokens = ["<own:end>"]
    requests = house.serve_locally(32_768, lambda _: ("says", f"```cuda\n{comment}{KERNEL}```"))
    assert house.ended(house.submit("model: local", turns=2))["correct_evaluations"] == 2 * GROUP
    shown = "// <\u200b|im_end|> <\u200bown:end> <float> <\u200b/think>\n"
    assert sum(shown in request["messages"][1]["content"] for request in requests) == GROUP


def test_tool_calls_that_arrive_as_text_are_run_or_fail_the_run(house):
    def without_parser(call):
        return lambda request: ("says", call if len(request["messages"]) == 2 else "Done.")

    call = json.dumps({"name": "measure", "arguments": {"candidate": KERNEL}})
    house.serve_locally(32_768, without_parser(f"<tool_call>\n{call}\n</tool_call>"))
    assert house.ended(house.submit(f"model: local, {TOOLS}"))["correct_evaluations"] == GROUP

    house.serve_locally(32_768, without_parser("<tool_call>\n<function=measure>\n</function>"))
    status = house.ended(house.submit(f"model: local, {TOOLS}", group=4))
    assert status["state"] == "failed" and "tool parser" in status["problem"]
    assert status["finished_evaluations"] == status["infrastructure_evaluations"]


def test_cut_off_replies_are_reported_to_the_model_and_in_every_status(house):
    run = house.submit("model: long-bare", turns=2)
    assert house.ended(run)["cut_off_replies"] == 4
    prompts = [request["messages"][1]["content"] for request in house.servers["long"].requests]
    assert sum("cut off at its token limit" in prompt for prompt in prompts) == GROUP

    cluster = house.cluster
    cluster.kill("coordinator")
    cluster.start(BINARIES, "coordinator")
    await_("the coordinator", lambda: cluster.status(BINARIES))
    assert "replies cut off at the token limit: 4" in house.warpsmith("status", run)
    assert "replies cut off: 4" in house.warpsmith("status")
    flags = ["--coordinator", cluster.address, "--listen", "127.0.0.1:0", "--directory", "gateway"]
    cluster.run("gateway", [BINARIES / "warpsmith-gateway", *flags])
    file = cluster.house / "gateway" / "address"
    address = await_("the gateway", lambda: file.exists() and file.read_text().strip())
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{address}/v1/runs/{run}") as response:
        assert json.load(response)["cut_off_replies"] == 4
