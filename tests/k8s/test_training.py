"""What the chart renders for language-model training."""

import itertools
import tomllib
from urllib.parse import urlsplit
from urllib.request import proxy_bypass_environment

import pytest
from rendering import Object, built_images, example, images, pods, render

GPU_TRAINING = example("training-on-kubernetes")
TINY = example("local-models")
LARGE_VOLUME = {"learner": {"storage": {"size": "1Ti"}}}
Objects = dict[tuple[str, str], Object]


@pytest.fixture(scope="module")
def objects() -> Objects:
    return render(example("gpu-pools"), GPU_TRAINING)


def servers(**settings: object) -> Object:
    return {"training": {"servers": settings}}


def connects(objects: Objects, source: str, target: str, port: str) -> bool:
    """Evaluates the network policies for two pods of the release and a port's name."""
    labels = {name: pod["metadata"]["labels"] for name, pod in pods(objects).items()}

    def selects(peer: Object, pod: str) -> bool:
        wanted = peer.get("podSelector")
        return wanted is not None and wanted["matchLabels"].items() <= labels[pod].items()

    def admits(pod: str, direction: str, side: str, peer: str) -> bool:
        policies = [
            each["spec"]
            for (kind, _), each in objects.items()
            if kind == "NetworkPolicy" and selects(each["spec"], pod)
            if direction.title() in each["spec"]["policyTypes"]
        ]
        return not policies or any(
            ("ports" not in rule or {"port": port} in rule["ports"])
            and (side not in rule or any(selects(each, peer) for each in rule[side]))
            for policy in policies
            for rule in policy.get(direction, [])
        )

    return admits(source, "egress", "to", target) and admits(target, "ingress", "from", source)


def test_the_example_names_only_images_that_the_manual_builds(objects: Objects) -> None:
    assert images(objects) - built_images() == {GPU_TRAINING["training"]["servers"]["image"]}


def test_the_model_list_names_each_pod_by_a_headless_service(objects: Objects) -> None:
    model = tomllib.loads(objects["ConfigMap", "models"]["data"]["models.toml"])["coder"]

    def hosts(name: str) -> list[str]:
        spec = objects["StatefulSet", name]["spec"]
        assert spec["serviceName"] == f"warpsmith-{name}"
        assert objects["Service", name]["spec"]["clusterIP"] == "None"
        return [f"warpsmith-{name}-{i}.warpsmith-{name}" for i in range(spec["replicas"])]

    replicas = objects["Service", "replicas"]["spec"]
    assert (replicas["clusterIP"], replicas.get("publishNotReadyAddresses")) == ("None", None)
    assert replicas["selector"].items() <= pods(objects)["server"]["metadata"]["labels"].items()
    assert (model["url"], model["discover"]) == ("http://warpsmith-replicas:8000/v1", True)
    assert model["puller"] == "http://warpsmith-replicas:7412"
    assert model["train_hosts"] == hosts("trainer")
    assert (len(hosts("server")), len(model["train_hosts"]), model["ranks"]) == (4, 1, 8)
    rendezvous = objects["Service", model["train_address"].removeprefix("warpsmith-")]["spec"]
    assert rendezvous["clusterIP"] == "None"
    assert rendezvous["selector"].items() <= pods(objects)["learner"]["metadata"]["labels"].items()


def test_only_ranks_reach_ranks_and_only_workers_reach_servers(objects: Objects) -> None:
    def sources(target: str, port: str) -> set[str]:
        return {name for name in pods(objects) if connects(objects, name, target, port)}

    for target, port in [("trainer", "agent"), ("trainer", "any")]:
        assert sources(target, port) == {"learner", "trainer"}
    assert sources("learner", "any") == {"trainer"}
    assert sources("learner", "weights") == {"worker-h200", "server", "trainer"}
    assert sources("server", "model") == sources("server", "puller") == {"worker-h200"}
    assert sources("server", "relay") == {"server"}
    for source, target in itertools.product(["server", "trainer"], ["redis", "coordinator"]):
        assert not any(connects(objects, source, target, port) for port in ["redis", "zeromq"])


def test_the_monitoring_namespace_reaches_only_a_servers_puller(objects: Objects) -> None:
    rules = objects["NetworkPolicy", "server"]["spec"]["ingress"]
    (ports,) = (rule["ports"] for rule in rules if "namespaceSelector" in rule["from"][0])
    assert ports == [{"port": "puller"}]
    scraped = objects["PodMonitor", "warpsmith"]["spec"]["podMetricsEndpoints"]
    assert {each["port"] for each in scraped} == {"metrics", "puller", "https"}


def test_reward_files_lie_beside_the_list_and_an_edit_restarts_no_pod() -> None:
    def rendered(source: str) -> Objects:
        entry = {"function": "mine.py:short", "options": {"weight": 0.5}}
        rewards = {"rewardFunctions": {"short": entry}, "rewardFiles": {"mine.py": source}}
        return render(example("gpu-pools"), GPU_TRAINING, {"training": rewards})

    source = 'def short(group, weight):\n    return {"rewards": [weight] * 2}\n'
    objects = rendered(source)
    files = objects["ConfigMap", "models"]["data"]
    models = tomllib.loads(files["models.toml"])
    assert set(models) == {"coder", "short"}
    assert models["short"] == {"function": "mine.py:short", "options": {"weight": 0.5}}
    assert files["mine.py"] == source
    assert pods(rendered("")) == pods(objects)


def test_the_hub_is_reachable_only_if_the_model_comes_from_it(objects: Objects) -> None:
    def downloaders(rendered: Objects) -> set[str]:
        policies = {name: each for (kind, name), each in rendered.items() if "Policy" in kind}
        hub = {"ports": [{"port": 443}]}
        return {name for name, each in policies.items() if hub in each["spec"].get("egress", [])}

    assert downloaders(objects) == {"learner-training", "trainer", "server"}
    assert not downloaders(render(TINY))


def test_workers_get_neither_the_admin_key_nor_the_trainer_token(objects: Objects) -> None:
    volumes = pods(objects)["worker-h200"]["spec"]["volumes"]
    (keys,) = (each["secret"]["items"] for each in volumes if each["name"] == "keys")
    assert {each["key"] for each in keys} == {"worker.key", "peers.toml", "model-key"}


def test_a_pod_with_a_proxy_reaches_the_servers_directly(objects: Objects) -> None:
    def variables(rendered: Objects, pod: str) -> list[dict[str, str]]:
        containers = pods(rendered)[pod]["spec"]["containers"]
        return [{one["name"]: one.get("value") for one in each["env"]} for each in containers]

    def with_variables(**given: str) -> Objects:
        env = [{"name": name, "value": value} for name, value in given.items()]
        return render(example("gpu-pools"), GPU_TRAINING, {"podDefaults": {"env": env}})

    proxied = with_variables(HTTP_PROXY="http://proxy:3128", NO_PROXY=".lab, 10.0.0.0/8")
    model = tomllib.loads(proxied["ConfigMap", "models"]["data"]["models.toml"])["coder"]
    direct = [model["url"], model["puller"], "http://127.0.0.1:8000", "http://store.lab"]
    direct += [variables(proxied, "keys")[0]["SECRET"], "https://warpsmith-gateway"]
    for pod in ("worker-h200", "learner", "server", "keys", "test"):
        for each in variables(proxied, pod):
            assert each["no_proxy"] == each["NO_PROXY"]
            for url in [*direct, "https://hub.example"]:
                bypasses = proxy_bypass_environment(urlsplit(url).netloc, {"no": each["no_proxy"]})
                assert bypasses == (url in direct), (pod, url)
    assert "no_proxy" not in variables(objects, "learner")[0]
    assert variables(with_variables(all_proxy="a", no_proxy="*"), "learner")[0]["no_proxy"] == "*"


def test_scaling_the_servers_restarts_nothing(objects: Objects) -> None:
    before = pods(objects)
    after = pods(render(example("gpu-pools"), GPU_TRAINING, servers(replicas=5)))
    assert before == after


# docs/training-at-scale.md lists what each server needs for each kind of tuning.
@pytest.mark.parametrize(
    ("kind", "full", "wanted"),
    [
        ("vllm", False, {"--enable-lora", "VLLM_ALLOW_RUNTIME_LORA_UPDATING", "VLLM_API_KEY"}),
        ("vllm", False, {"--max-loras=8", "VLLM_RUNTIME_LORA_ALLOWED_PATH_PREFIXES"}),
        ("vllm", True, {"VLLM_SERVER_DEV_MODE", "VLLM_API_KEY"}),
        ("vllm", True, {"VLLM_ENFORCE_STRICT_TOOL_CALLING"}),
        ("sglang", False, {"--enable-lora", "--lora-target-modules=all", "MODEL_ADMIN_KEY"}),
        ("sglang", False, {"--disable-shared-experts-fusion"}),
        ("embedded", False, {"warpsmith_engine.serve", "VLLM_API_KEY"}),
    ],
)
def test_servers_are_prepared_for_weight_updates(kind: str, full: bool, wanted: set[str]) -> None:
    rendered = render(GPU_TRAINING, servers(kind=kind, fullWeights=full), LARGE_VOLUME)
    server = pods(rendered)["server"]["spec"]["containers"][0]
    given = {*server["args"], *(each["name"] for each in server["env"])}
    assert wanted <= given
    assert ("VLLM_SERVER_DEV_MODE" in given) == full
    for models in rendered["ConfigMap", "models"]["data"].values():
        assert tomllib.loads(models)["coder"]["dialect"] == kind


@pytest.mark.parametrize(("rust", "is_turned_off"), [("1", False), ("0", True), ("auto", True)])
def test_strict_tool_calling_stays_on_only_for_the_rust_front_end(rust: str, is_turned_off: bool):
    pod = {"env": [{"name": "VLLM_USE_RUST_FRONTEND", "value": rust}]}
    for values in (servers(pod=pod), {"podDefaults": pod}):
        server = pods(render(GPU_TRAINING, values))["server"]["spec"]["containers"][0]
        variables = {each["name"]: each.get("value") for each in server["env"]}
        assert variables["VLLM_USE_RUST_FRONTEND"] == rust
        assert (variables.get("VLLM_ENFORCE_STRICT_TOOL_CALLING") == "0") == is_turned_off


@pytest.mark.parametrize(("asked", "given"), [(1, 1), (2, 8), (24, 32), (64, 64), (321, 512)])
def test_vllm_gets_a_rank_that_it_supports(asked: int, given: int) -> None:
    server = pods(render(GPU_TRAINING, servers(maxLoraRank=asked)))["server"]["spec"]
    assert f"--max-lora-rank={given}" in server["containers"][0]["args"]


@pytest.mark.parametrize(
    ("values", "message"),
    [({"training": {"base": ""}}, "training.base"), (servers(image=""), "servers.image")],
)
def test_incomplete_values_are_rejected(values: Object, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        render(GPU_TRAINING, values)


def needs(**sizes: int) -> Object:
    return {"training": {"needs": sizes}, "workerPools": {"gpu": {"device": "cuda"}}}


def gpu_pool(**settings: object) -> Object:
    return {"workerPools": {"gpu": settings}}


def test_a_plan_without_training_or_gpu_workers_is_refused() -> None:
    with pytest.raises(ValueError, match=r"training\.enabled is false.*examples/8_gpus\.yaml"):
        render(needs(ranks=1))
    planned = [TINY, needs(ranks=1)]
    with pytest.raises(ValueError, match="no pool of workerPools has `device: cuda`"):
        render(*planned, gpu_pool(device="host"))
    scaled = render(*planned, gpu_pool(replicas=0, autoscale={"min": 0, "max": 4, "jobs": 16}))
    assert scaled["ScaledObject", "worker-gpu"]["spec"]["minReplicaCount"] == 0


def test_values_that_cannot_hold_the_planned_run_are_refused() -> None:
    fitting = {"ranks": 16, "serverGpus": 1, "learnerGi": 1024, "coordinatorGi": 20}
    fitting |= {"scratchGi": 50, "cacheGi": 100, "learnerMemoryGi": 512}
    render(GPU_TRAINING, LARGE_VOLUME, needs(**fitting))
    with pytest.raises(ValueError, match="is 1Ti, and the run needs 1025Gi") as error:
        render(GPU_TRAINING, LARGE_VOLUME, needs(**{name: n + 1 for name, n in fitting.items()}))
    assert str(error.value).count(" needs ") == len(fitting)
    render(GPU_TRAINING, needs(coordinatorGi=500), {"coordinator": {"keepStorePercent": 50}})


def learner(**resources: object) -> Object:
    return {"learner": {"resources": resources}}


ONE_GPU = learner(limits={"nvidia.com/gpu": 1})
ALL_DEVICES = {"env": [{"name": "NVIDIA_VISIBLE_DEVICES", "value": "all"}]}


@pytest.mark.parametrize(
    ("values", "message"),
    [
        (ONE_GPU, "ranks is 8, and each rank needs a GPU, but learner.resources has 1"),
        ({"training": {"ranks": 9, "device": "auto"}}, "ranks is 9"),
        (servers(args=["--tensor-parallel-size=2"]), "among 2 GPUs"),
        (servers(args=["-tp", "2", "--pipeline-parallel-size", "2"]), "among 4 GPUs"),
        (servers(kind="sglang", args=["--tp-size=2"]), "training.servers.resources has 1"),
    ],
)
def test_a_pod_with_too_few_gpus_is_refused(values: Object, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        render(GPU_TRAINING, values)


@pytest.mark.parametrize(
    "values",
    [
        [ONE_GPU, {"training": {"device": "cpu"}}],
        [ONE_GPU, learner(claims=[{"name": "gpus"}])],
        [ONE_GPU, {"learner": {"pod": ALL_DEVICES}}],
        [learner(limits={"nvidia.com/gpu": 0})],
        [servers(args=["--tp=2"], resources={"limits": {"nvidia.com/gpu": 2}})],
        [servers(args=["--tp=2"], resources={"claims": [{"name": "gpus"}]})],
        [servers(args=["--tp=2", "--tp=1"])],
    ],
)
def test_a_pod_that_may_have_enough_gpus_is_accepted(values: list[Object]) -> None:
    assert {"learner", "server"} <= pods(render(GPU_TRAINING, *values)).keys()
