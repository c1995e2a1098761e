"""Builds a tokenizer in which each piece of a kernel, and each part of a prompt, is one token."""

import re
from collections.abc import Iterable

from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import PreTrainedTokenizerFast

_END = "<|end|>"
_SPECIAL_TOKENS = [_END, "<|system|>", "<|user|>", "<|assistant|>"]
_CHAT_TEMPLATE = (
    "{% for message in messages if message.content %}"
    "<|{{ message.role }}|>{{ message.content }}<|end|>"
    "{% endfor %}"
    "{% if add_generation_prompt %}<|assistant|>{% endif %}"
)
# BPE would merge frequent neighbors, and the model would then learn pairs of operators instead of
# single ones. The alternatives are a size, a shape or a list, a statement's target, a call, an
# operator, a constant, a name, a phrase, and punctuation.
_PROMPT_PART = re.compile(
    r"\w+=\d+\n|\[[^\[\]\n]*\]\n?|t\d+ = |\w+\(| [-+*/] |-?\d+\.\d+"
    r"|\w+\d|[A-Za-z_][A-Za-z_ -]+[a-z]|\w+|[^\w\[-]+|\W"
)


def prompt_pieces(text: str) -> list[str]:
    return _PROMPT_PART.findall(text)


def build_tokenizer(pieces: Iterable[str]) -> PreTrainedTokenizerFast:
    """Returns a tokenizer with a chat template. All 256 bytes are tokens, so it takes any text."""
    as_bytes = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)
    vocabulary = set(pre_tokenizers.ByteLevel.alphabet())
    vocabulary.update(text for piece in set(pieces) for text, _ in as_bytes.pre_tokenize_str(piece))
    # With equal scores, a unigram model finds the segmentation with the fewest tokens.
    scores = [(token, -1.0) for token in [*_SPECIAL_TOKENS, *sorted(vocabulary)]]
    tokenizer = Tokenizer(models.Unigram(scores))
    tokenizer.pre_tokenizer = as_bytes
    tokenizer.decoder = decoders.ByteLevel()
    tokenizer.add_special_tokens(_SPECIAL_TOKENS)
    return PreTrainedTokenizerFast(
        tokenizer_object=tokenizer, eos_token=_END, chat_template=_CHAT_TEMPLATE
    )
