"""Each chat template that TRL ships trains correctly, or is refused with a remedy."""

import copy
import re
from importlib.metadata import distribution

import pytest
from transformers import AutoTokenizer

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.train.conversation_formats import parse_conversation

TEMPLATES = {
    path.stem: path
    for path in distribution("trl").locate_file("trl/chat_templates").glob("*.jinja")
}
# These templates accept only lists of parts as content.
FOR_IMAGES = re.compile(r"idefics|llava|smolvlm(?!_v2)")
SPECIAL = re.compile(r"<[|\uff5c][\w\u2581]+[|\uff5c]?>|<\w+\|>|<(?:start|end)_of_\w+>")
QUESTION = {"role": "user", "content": "GIVEN"}
FUNCTION = {"name": "verify", "arguments": {"source": "KERNEL"}}
CALL = {"id": "call00001", "type": "function", "function": FUNCTION}


@pytest.fixture(scope="module")
def plain_tokenizer(tiny_base):
    return AutoTokenizer.from_pretrained(tiny_base)


def format_of(plain_tokenizer, name):
    """Returns the template with a base model's tokenizer, whose eos token ends no turn."""
    tokenizer = copy.deepcopy(plain_tokenizer)
    tokenizer.chat_template = TEMPLATES[name].read_text()
    tokenizer.add_special_tokens({"bos_token": "<bos>", "eos_token": "<eos>"})
    tokenizer.add_tokens(sorted(set(SPECIAL.findall(tokenizer.chat_template))), special_tokens=True)
    tokenizer.add_tokens(["<think>", "</think>"])
    return ChatFormat(tokenizer)


def trained(chat_format, demonstration=None, **reply):
    """Returns the generation prompt and the ids of the trained reply, or None for a refusal."""
    row = {"messages": [QUESTION, {"role": "assistant", **(reply or {"content": demonstration})}]}
    messages = parse_conversation(row, {}).messages
    try:
        chat = Conversation([chat_format.normalized(each) for each in messages])
        prompt = chat_format.render(chat, 1, generation_prompt=True)
        if demonstration:
            return prompt, chat_format.plain_reply_ids(demonstration)
        return prompt, chat_format.reply_ids(chat, 1, prompt)
    except InputError as error:
        message = str(error)
    assert "give the model a template that" in message
    return None


def assert_reasoning_is_closed_once(text):
    turn = text.rpartition("GIVEN")[2]
    assert turn.count("<think>") <= turn.count("</think>") <= 1
    assert "</think>" not in turn.partition("ANSWER")[2]


@pytest.mark.parametrize("name", sorted(TEMPLATES))
def test_replies_have_one_reasoning_and_end_where_servers_stop(plain_tokenizer, name):
    chat_format = format_of(plain_tokenizer, name)
    stop_ids = chat_format.stop_ids()
    field = trained(chat_format, content="ANSWER", reasoning_content="THOUGHT")
    inline = trained(chat_format, content="<think>\nTHOUGHT\n</think>\n\nANSWER")
    assert field is None or inline == field
    cases = [
        (trained(chat_format, content="ANSWER"), ["ANSWER"]),
        (inline, ["THOUGHT", "ANSWER"]),
        (trained(chat_format, tool_calls=[CALL]), ["KERNEL"]),
        (trained(chat_format, "ANSWER\n"), ["ANSWER\n"]),
        (trained(chat_format, "<think>THOUGHT</think>ANSWER"), ["THOUGHT", "ANSWER"]),
    ]
    assert any(found for found, _ in cases) != bool(FOR_IMAGES.match(name))
    for found, parts in cases:
        if found:
            prompt, ids = found
            reply = chat_format.decode(ids)
            assert [reply.count(part) for part in ["GIVEN", *parts]] == [0] + [1] * len(parts)
            assert [token in stop_ids for token in ids] == [False] * (len(ids) - 1) + [True], reply
            assert_reasoning_is_closed_once(prompt + reply)


@pytest.mark.parametrize(
    ("name", "kernel", "stops"),
    [
        ("qwen2_5", "ANSWER<|im_end|>", ["<|im_end|>"]),
        ("qwen3_5_think", "\n</think>\n\nANSWER<|im_end|>", ["<|im_end|>"]),
        ("gptoss", "<|channel|>final<|message|>ANSWER<|return|>", ["<|call|>", "<|return|>"]),
    ],
)
def test_a_demonstrated_kernel_is_the_answer(plain_tokenizer, name, kernel, stops):
    chat_format = format_of(plain_tokenizer, name)
    assert chat_format.decode(chat_format.plain_reply_ids("ANSWER")) == kernel
    assert sorted(chat_format.decode([token]) for token in chat_format.stop_ids()) == stops


def test_a_closing_tag_alone_is_reasoning_only_after_a_prompt_that_opens_it(plain_tokenizer):
    message = {"role": "assistant", "content": "THOUGHT</think>ANSWER"}
    assert format_of(plain_tokenizer, "gptoss").normalized(message) == message
    moved = format_of(plain_tokenizer, "qwen3_5_think").normalized(message)
    assert (moved["reasoning"], moved["content"]) == ("THOUGHT", "ANSWER")
