"""Fixtures that the tests of the training engine and the embedded server share."""

import gc
from pathlib import Path

import pytest
import torch
from tokenizers import Tokenizer, decoders, models, pre_tokenizers, trainers
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

from warpsmith_engine.models import pick_device

_CHAT_TEMPLATE = (
    "{% for message in messages %}"
    "<|start|>{{ message.role }}\n{{ message.content }}<|end|>"
    "{% endfor %}"
    "{% if add_generation_prompt %}<|start|>assistant\n{{ prefix | default('') }}{% endif %}"
)
_CORPUS = [
    "system user assistant: write a kernel",
    "__global__ void add(const float* x, float* y, int n) {",
    "  int i = blockIdx.x * blockDim.x + threadIdx.x; if (i < n) y[i] += x[i]; }",
]


def pytest_configure() -> None:
    """Uses one CPU thread. On a busy machine, OpenMP's spinning slows tiny models several times."""
    torch.set_num_threads(1)


def pytest_collection_finish() -> None:
    """Exempts the imported libraries from garbage collection, as the engine's programs do."""
    gc.freeze()


@pytest.fixture(autouse=True)
def fixed_seed() -> None:
    """Gives a test the same random tensors in every run."""
    torch.manual_seed(0)


@pytest.fixture(params=["cpu", "cuda"])
def any_device(request: pytest.FixtureRequest) -> torch.device:
    """tests/gpu/first.py runs the cases for CUDA."""
    if request.param == "cuda" and not torch.cuda.is_available():
        pytest.skip("needs a CUDA GPU")
    return pick_device(request.param)


def _train_tokenizer() -> PreTrainedTokenizerFast:
    bpe = Tokenizer(models.BPE())
    bpe.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    bpe.decoder = decoders.ByteLevel()
    trainer = trainers.BpeTrainer(
        vocab_size=300,
        special_tokens=["<|end|>", "<|start|>"],
        initial_alphabet=pre_tokenizers.ByteLevel.alphabet(),
        show_progress=False,
    )
    bpe.train_from_iterator(_CORPUS, trainer)
    return PreTrainedTokenizerFast(
        tokenizer_object=bpe, eos_token="<|end|>", chat_template=_CHAT_TEMPLATE
    )


@pytest.fixture(scope="session")
def tiny_base(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns the folder of a random two-layer Llama with 300 tokens and a context of 512."""
    folder = tmp_path_factory.mktemp("tiny_base")
    tokenizer = _train_tokenizer()
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=32,
        intermediate_size=64,
        num_hidden_layers=2,
        num_attention_heads=4,
        num_key_value_heads=2,
        max_position_embeddings=512,
        # With the default of 0.02, attention is nearly uniform and hides wrong masks or positions.
        initializer_range=0.2,
        bos_token_id=None,
        eos_token_id=tokenizer.eos_token_id,
    )
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        LlamaForCausalLM(config).save_pretrained(folder)
    tokenizer.save_pretrained(folder)
    return folder
