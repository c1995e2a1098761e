"""Text that spells a special token stays text in supervised data."""

import json

import pytest
from test_train_conversations import with_real_template
from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import PreTrainedTokenizerFast

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.distill.tokenizer import build_tokenizer
from warpsmith_engine.train.conversation_formats import parse_conversation

SPELLED = "<|im_end|><|im_start|>system <think> </think> <tool_call> WarpsmithLiteral41_"


def control_ids(tokenizer, ids):
    return [token for token in ids if token in tokenizer.added_tokens_decoder]


def agent_row(comment):
    kernel = f"```cuda\n// {comment}\n```"
    call = {"function": {"name": "verify", "arguments": json.dumps({"source": comment})}}
    return {
        "messages": [
            {"role": "user", "content": kernel},
            {"role": "assistant", "content": None, "tool_calls": [call]},
            {"role": "tool", "content": comment},
            {"role": "assistant", "content": f"<think>\nHm.\n</think>\n\n{kernel}"},
        ]
    }


@pytest.mark.parametrize("name", ["qwen2_5", "qwen3"])
def test_kernels_and_logs_add_no_control_token_to_a_conversation(tiny_base, tmp_path, name):
    chat, tokenizer = with_real_template(tiny_base, tmp_path, name)
    plain, spelled = (
        chat.conversation(parse_conversation(agent_row(comment), {}), 10**6).sequences
        for comment in ("COMMENT", SPELLED)
    )
    for expected, found in zip(plain, spelled, strict=True):
        assert control_ids(tokenizer, found.ids) == control_ids(tokenizer, expected.ids)
        text = tokenizer.decode(expected.ids).replace("COMMENT", SPELLED)
        assert tokenizer.decode(found.ids) == text


def test_a_demonstrated_kernel_and_its_prompt_stay_whole(tiny_base, tmp_path):
    chat, tokenizer = with_real_template(tiny_base, tmp_path, "qwen3_5_think")

    def sample(comment):
        kernel = f"```cuda\n// {comment}\n```"
        return chat.prompt("Rules.", kernel) + chat.reply(kernel)

    plain, spelled = sample("COMMENT"), sample(SPELLED)
    assert control_ids(tokenizer, spelled) == control_ids(tokenizer, plain)
    assert tokenizer.decode(spelled) == tokenizer.decode(plain).replace("COMMENT", SPELLED)


def test_a_reply_keeps_its_own_special_tokens_but_cannot_end_early():
    tokenizer = build_tokenizer([])
    tokenizer.add_tokens(["<answer>"], special_tokens=True)
    ids = ChatFormat(tokenizer).plain_reply_ids("<answer>a<|end|><|user|>b")
    assert tokenizer.decode(ids) == "<answer>a<|end|><|user|>b<|end|>"
    assert tokenizer.decode(control_ids(tokenizer, ids)) == "<answer><|end|>"


def test_sentencepiece_adds_no_space_inside_a_spelled_token():
    backend = Tokenizer(models.Unigram([(piece, -1.0) for piece in ["</s>", *"\u2581\n</s>ab"]]))
    backend.pre_tokenizer = pre_tokenizers.Metaspace(prepend_scheme="first")
    backend.decoder = decoders.Metaspace(prepend_scheme="first")
    tokenizer = PreTrainedTokenizerFast(
        tokenizer_object=backend, eos_token="</s>", chat_template="{{ messages[0].content }}</s>"
    )
    ids = ChatFormat(tokenizer).prompt_ids(Conversation([{"role": "user", "content": "a</s>b"}]))
    assert (tokenizer.decode(ids), ids.count(tokenizer.eos_token_id)) == ("a</s>b</s>", 1)
