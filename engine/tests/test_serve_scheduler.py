"""Tests continuous batching against teacher-forced forward passes of transformers and PEFT."""

import copy
import json
import random
import weakref
from pathlib import Path
from typing import Any

import pytest
import torch
from peft import LoraConfig, PeftModel, get_peft_model
from safetensors.torch import load_file, save_file
from transformers import AutoConfig, AutoModelForCausalLM, PreTrainedModel

from warpsmith_engine.errors import InputError
from warpsmith_engine.models import load_model
from warpsmith_engine.serve.protocol import SamplingParams
from warpsmith_engine.serve.scheduler import Scheduler, Sequence

CPU = torch.device("cpu")


@pytest.fixture
def model(tiny_base: Path) -> PreTrainedModel:
    return load_model(str(tiny_base), "float32", CPU)


def random_model(kind: str, **settings: Any) -> PreTrainedModel:
    torch.manual_seed(0)
    sizes = {"hidden_size": 32, "num_hidden_layers": 2, "num_attention_heads": 4}
    ids = {"bos_token_id": 0, "eos_token_id": 0, "pad_token_id": 0}
    config = AutoConfig.for_model(
        kind, vocab_size=300, initializer_range=0.2, **sizes, **ids, **settings
    )
    return AutoModelForCausalLM.from_config(config).eval()


def save_adapter(model: PreTrainedModel, folder: Path, **settings: Any) -> PeftModel:
    """Saves a random adapter for a copy of `model`, and returns that copy."""
    settings = {"r": 4, "lora_alpha": 6, "target_modules": "all-linear", **settings}
    peft = get_peft_model(copy.deepcopy(model), LoraConfig(init_lora_weights=False, **settings))
    peft.save_pretrained(str(folder), save_embedding_layers=False)
    return peft.eval()


def teacher_forced(model: torch.nn.Module, sequence: Sequence) -> list[float]:
    ids = torch.tensor([sequence.prompt + sequence.token_ids], device=model.device)
    with torch.no_grad():
        logits = model(input_ids=ids).logits.cpu()
    logprobs = logits[0, len(sequence.prompt) - 1 : -1].float().log_softmax(-1)
    return logprobs.gather(1, torch.tensor(sequence.token_ids)[:, None])[:, 0].tolist()


def random_sequence(seed: int, longest_prompt: int = 30) -> Sequence:
    draw = random.Random(seed)
    prompt = [draw.randrange(1, 300) for _ in range(draw.randint(1, longest_prompt))]
    return Sequence(prompt, draw.randint(1, 20), SamplingParams(seed=seed))


def run_staggered(scheduler: Scheduler, sequences: list[Sequence]) -> None:
    """Adds one sequence before each step, and runs until all have finished."""
    finished = []
    for sequence in sequences:
        scheduler.add(sequence)
        finished += scheduler.step()
    while scheduler.busy:
        finished += scheduler.step()
    assert sorted(map(id, finished)) == sorted(map(id, sequences))


def assert_matches_peft(model: PreTrainedModel, folder: Path, longest_prompt: int) -> None:
    torch.manual_seed(1)
    references = [
        copy.deepcopy(model),
        save_adapter(model, folder / "a"),
        save_adapter(model, folder / "b", r=2, use_rslora=True),
    ]
    scheduler = Scheduler(model, max_batch=6)
    adapters = [None, *(scheduler.runner.load_adapter(str(folder / name)) for name in "ab")]
    sequences = [random_sequence(seed, longest_prompt) for seed in range(15)]
    for index, sequence in enumerate(sequences):
        sequence.adapter = adapters[index % 3]
    run_staggered(scheduler, sequences)
    for index, sequence in enumerate(sequences):
        assert len(sequence.token_ids) == sequence.max_tokens
        expected = teacher_forced(references[index % 3], sequence)
        assert sequence.logprobs == pytest.approx(expected, abs=1e-4)


def test_logprobs_match_peft_when_requests_join_mid_batch(
    model: PreTrainedModel, tmp_path: Path
) -> None:
    assert_matches_peft(model, tmp_path, longest_prompt=300)


GQA = {"intermediate_size": 64, "num_key_value_heads": 2}


@pytest.mark.filterwarnings("ignore:fan_in_fan_out")
@pytest.mark.parametrize(
    ("kind", "settings"),
    [
        ("gpt2", {}),
        ("gpt_neox", {"intermediate_size": 64}),
        ("qwen2", GQA),
        ("qwen3", {**GQA, "head_dim": 16}),
        ("phi3", GQA),
        ("mistral", {**GQA, "sliding_window": 5}),
        ("gemma2", {**GQA, "head_dim": 8, "sliding_window": 5}),
    ],
)
def test_other_architectures_match_peft(
    kind: str, settings: dict[str, int], tmp_path: Path
) -> None:
    assert_matches_peft(random_model(kind, **settings), tmp_path, longest_prompt=30)


@pytest.mark.parametrize(
    ("kind", "settings", "name"),
    [
        ("bloom", {}, "BloomForCausalLM"),
        ("lfm2", {**GQA, "layer_types": ["conv", "full_attention"]}, "Lfm2ForCausalLM"),
    ],
)
def test_rejects_unsupported_architecture_by_name(
    kind: str, settings: dict[str, Any], name: str
) -> None:
    with pytest.raises(InputError, match=f"does not support {name}"):
        Scheduler(random_model(kind, **settings), max_batch=1)


def test_rejects_model_that_mixes_tokens_outside_attention(model: PreTrainedModel) -> None:
    model.get_input_embeddings().register_forward_hook(lambda _, __, out: out.cumsum(1))
    with pytest.raises(InputError, match="packed decoding changes its log-probabilities"):
        Scheduler(model, max_batch=1)


def test_bfloat16_stays_close_to_float32(model: PreTrainedModel, tiny_base: Path) -> None:
    sequences = [random_sequence(seed) for seed in range(3)]
    run_staggered(Scheduler(load_model(str(tiny_base), "bfloat16", CPU), 4), sequences)
    for sequence in sequences:
        assert sequence.logprobs == pytest.approx(teacher_forced(model, sequence), abs=0.25)


def test_samples_do_not_depend_on_other_requests(model: PreTrainedModel) -> None:
    scheduler = Scheduler(model, max_batch=8)
    alone, batched, reseeded = (Sequence([5, 6], 30, SamplingParams(seed=s)) for s in (1, 1, 2))
    truncated = Sequence([7], 30, SamplingParams(temperature=0.5, top_k=5, top_p=0.9, min_p=0.1))
    run_staggered(scheduler, [alone])
    run_staggered(scheduler, [random_sequence(3), truncated, batched, reseeded])
    assert batched.token_ids == alone.token_ids
    assert reseeded.token_ids != alone.token_ids


def test_cancelled_requests_free_their_slots(model: PreTrainedModel) -> None:
    scheduler = Scheduler(model, max_batch=1)
    running, waiting, last = Sequence([1], 100), Sequence([2], 100), Sequence([3], 1)
    for sequence in (running, waiting, last):
        scheduler.add(sequence)
    assert scheduler.step() == []
    running.cancel()
    waiting.cancel()
    assert scheduler.step() + scheduler.step() == [running, waiting, last]
    assert (waiting.token_ids, last.finish_reason) == ([], "length")


def test_non_finite_logits_fail_only_their_own_request(model: PreTrainedModel) -> None:
    reference = copy.deepcopy(model)
    model.get_input_embeddings().weight.data[299] = torch.nan
    poisoned = Sequence([299] * 20, 5)
    healthy = [Sequence([1] * length, 5, SamplingParams(seed=0)) for length in (25, 2)]
    run_staggered(Scheduler(model, max_batch=4), [healthy[0], poisoned, healthy[1]])
    assert "not finite" in str(poisoned.error)
    for sequence in healthy:
        assert sequence.logprobs == pytest.approx(teacher_forced(reference, sequence), abs=1e-4)


def test_partial_adapter_shares_a_batch_and_is_freed_after_use(
    model: PreTrainedModel, tmp_path: Path
) -> None:
    references = {
        "full": save_adapter(model, tmp_path / "full"),
        "partial": save_adapter(model, tmp_path / "partial", target_modules=["v_proj"]),
    }
    scheduler = Scheduler(model, max_batch=2)
    load = scheduler.runner.load_adapter
    sequences = [Sequence([4, 5], 6, adapter=load(str(tmp_path / name))) for name in references]
    adapters = [weakref.ref(sequence.adapter) for sequence in sequences]
    run_staggered(scheduler, sequences)
    for reference in references.values():
        expected = teacher_forced(reference, sequences[0])
        assert sequences.pop(0).logprobs == pytest.approx(expected, abs=1e-4)
    assert [adapter() for adapter in adapters] == [None, None]


def test_rejects_unusable_adapters(model: PreTrainedModel, tmp_path: Path) -> None:
    save_adapter(model, tmp_path)
    runner = Scheduler(model, max_batch=1).runner
    config_path = tmp_path / "adapter_config.json"
    weights_path = tmp_path / "adapter_model.safetensors"
    config, weights = json.loads(config_path.read_text()), load_file(weights_path)
    first = min(weights)
    cases: list[tuple[dict[str, Any], dict[str, torch.Tensor], str]] = [
        ({"peft_type": "IA3"}, weights, "not LORA"),
        ({"use_dora": True}, weights, "use_dora"),
        ({"r": 8}, weights, "of shapes"),
        ({}, {**weights, "score.weight": torch.zeros(1)}, "score.weight belongs to no"),
        ({}, {**weights, first: weights[first] * torch.inf}, "not finite"),
        ({}, {}, "no tensors"),
    ]
    for changes, tensors, message in cases:
        config_path.write_text(json.dumps(config | changes))
        save_file(tensors, weights_path)
        with pytest.raises(InputError, match=message):
            runner.load_adapter(str(tmp_path))
    weights_path.write_bytes(b"truncated")
    with pytest.raises(InputError, match="cannot load the adapter"):
        runner.load_adapter(str(tmp_path))
