"""Chat demonstrations: their files, and their token ids under real chat templates."""

import json
import random
import re
import shutil
import tracemalloc
from collections import Counter
from functools import partial
from importlib.metadata import distribution
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from test_train_support import Client
from transformers import AutoTokenizer

from warpsmith_engine.chat_format import ChatFormat, Conversation
from warpsmith_engine.errors import InputError
from warpsmith_engine.train import conversation_files
from warpsmith_engine.train.chat import ChatEncoder
from warpsmith_engine.train.conversation_files import ConversationFiles
from warpsmith_engine.train.conversation_formats import parse_conversation
from warpsmith_engine.train.dropped_parts import MarkedConversation

PARAMETERS = {"type": "object", "properties": {"source": {"type": "string", "description": "."}}}
TOOL = {"name": "verify", "description": "Checks a kernel.", "parameters": PARAMETERS}
CALL = {"name": "verify", "arguments": '{"source": "KERNEL"}'}
AGENT = {
    "tools": [{"type": "function", "function": TOOL}],
    "messages": [
        {"role": "system", "content": "GIVEN rules"},
        {"role": "user", "content": [{"type": "text", "text": "GIVEN task"}]},
        {
            "role": "assistant",
            "content": None,
            "reasoning_content": "THOUGHT one",
            "tool_calls": [{"id": "call-1", "type": "function", "function": CALL}],
        },
        {"role": "tool", "tool_call_id": "call-1", "content": "GIVEN verdict"},
        {"role": "assistant", "reasoning": "THOUGHT two", "content": "ANSWER two"},
        {"role": "user", "content": "GIVEN feedback"},
        {"role": "assistant", "thinking": "THOUGHT three", "content": "ANSWER three"},
    ],
}


def with_real_template(tiny_base, folder, name):
    """Returns a copy of the model with a published chat template, which TRL's wheel has."""
    template = distribution("trl").locate_file(f"trl/chat_templates/{name}.jinja").read_text()
    tokenizer = AutoTokenizer.from_pretrained(tiny_base)
    tokenizer.add_tokens(sorted(set(re.findall(r"<\|\w+\|>", template))), special_tokens=True)
    tokenizer.add_tokens(["<think>", "</think>", "<tool_call>", "</tool_call>"])
    tokenizer.chat_template = template
    tokenizer.save_pretrained(shutil.copytree(tiny_base, folder / name))
    return ChatEncoder(str(folder / name)), tokenizer


def replies_of(chat, tokenizer, row, context=10**6):
    """Returns the text of each trained reply, by sequence."""
    encoded = chat.conversation(parse_conversation(row, {}), context)
    return [
        [tokenizer.decode(one.ids[start : start + length]) for start, length in one.replies]
        for one in encoded.sequences
    ]


def write_lines(path, rows):
    path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    return path


def numbered(count, first=0, padding=""):
    return [
        {"messages": [{"role": "user", "content": f"{number} {padding}"}]}
        for number in range(first, first + count)
    ]


def numbers(rows):
    return [int(row.parse()["messages"][0]["content"].split()[0]) for row in rows]


@pytest.mark.parametrize(
    ("name", "ends"),
    [
        ("qwen3", ["<|im_end|>"] * 3),
        ("qwen3_5_think", ["<|im_end|>"] * 3),
        ("glm4moe", ["<|observation|>", "<|user|>", "<|user|>"]),
        ("gptoss", ["<|call|>", "<|return|>", "<|return|>"]),
    ],
)
def test_only_replies_are_trained_each_after_its_serving_prompt(tiny_base, tmp_path, name, ends):
    chat, tokenizer = with_real_template(tiny_base, tmp_path, name)
    # These templates remove earlier reasoning after a user's message, which starts a sequence.
    (call, second), (third,) = replies_of(chat, tokenizer, AGENT)
    wanted = [
        ("THOUGHT one", "verify", "KERNEL"),
        ("THOUGHT two", "ANSWER two"),
        ("THOUGHT three",),
    ]
    for reply, parts, end in zip((call, second, third), wanted, ends, strict=True):
        assert all(part in reply for part in parts)
        assert reply.endswith(end)
        assert "GIVEN" not in reply
        assert reply.count("THOUGHT") == 1

    parsed = parse_conversation(AGENT, {})
    sequences = chat.conversation(parsed, 10**6).sequences
    prompts = [one.ids[:start] for one in sequences for start, _ in one.replies]
    assert prompts == [
        tokenizer.apply_chat_template(
            parsed.messages[:count], parsed.tools, add_generation_prompt=True, return_dict=False
        )
        for count in (2, 4, 6)
    ]
    assert "Checks a kernel." in tokenizer.decode(prompts[0])


def test_parquet_gives_the_same_tokens_as_json_lines(tiny_base, tmp_path):
    chat, _ = with_real_template(tiny_base, tmp_path, "qwen3")
    plain = json.loads(json.dumps(AGENT))
    plain["messages"][1]["content"] = "GIVEN task"  # A Parquet column has one type.
    other_tool = {"type": "function", "function": {"name": "look", "strict": True}}
    rows = [plain, plain | {"tools": [other_tool]}]
    pq.write_table(pa.Table.from_pylist(rows), tmp_path / "structs")
    texts = [{key: json.dumps(value) for key, value in row.items()} for row in rows]
    pq.write_table(pa.Table.from_pylist(texts), tmp_path / "strings")
    write_lines(tmp_path / "lines", rows)
    structs, strings, lines = (
        [
            chat.conversation(parse_conversation(row.parse(), {}), 10**6)
            for row in ConversationFiles(tmp_path / name, 1).read(0, 2)
        ]
        for name in ("structs", "strings", "lines")
    )
    assert structs == strings == lines
    assert lines[0] != lines[1]


def test_rows_in_the_format_of_dr_kernels_cold_start(tiny_base, tmp_path):
    chat, tokenizer = with_real_template(tiny_base, tmp_path, "qwen3")
    answers = [f"Step {turn}.\n```python\nclass ModelNew: ...\n```" for turn in range(5)]
    messages = [
        {"content": text, "role": role}
        for answer in answers
        for role, text in (("user", "Server feedback"), ("assistant", answer))
    ]
    row = {"messages": messages, "uuid": 7, "entry_point": "Model", "final_speedup": 1.3}
    row |= {"original_python_code": "class Model: ...", "enable_thinking": False}
    pq.write_table(pa.Table.from_pylist([row]), tmp_path / "coldstart.parquet")
    [read] = ConversationFiles(tmp_path, 1).read(0, 1)
    replies = [one for own in replies_of(chat, tokenizer, read.parse()) for one in own]
    assert replies == [answer + "<|im_end|>" for answer in answers]


def test_weights_and_the_context_limit_leave_out_single_replies(tiny_base):
    chat, tokenizer = ChatEncoder(str(tiny_base)), AutoTokenizer.from_pretrained(tiny_base)
    texts = [{"content": "a", "weight": 0}, {"content": "b"}, {"content": "c" * 200}]
    ask = {"role": "user", "content": "?"}
    row = {"messages": [one for text in texts for one in (ask, {"role": "assistant", **text})]}
    assert replies_of(chat, tokenizer, row) == [["b<|end|>", "c" * 200 + "<|end|>"]]
    assert replies_of(chat, tokenizer, row, 100) == [["b<|end|>"]]
    assert chat.conversation(parse_conversation(row, {}), 100).replies_too_long == 1


def test_bad_rows_are_skipped_with_their_place_and_problem(tiny_base, tmp_path):
    ask, answer = {"role": "user", "content": "?"}, {"role": "assistant", "content": "!"}
    call = {"function": CALL}
    nested = {"function": {"name": "verify", "arguments": "[" * 100_000}}
    bad = {
        "not a JSON object": [],
        "no `messages`": {"prompt": "?"},
        "must be a list": {"messages": {"role": "user"}},
        "no assistant message": {"messages": [ask]},
        "a `role` is 'gpt'": {"messages": [ask, answer | {"role": "gpt"}]},
        "text only": {"messages": [ask | {"content": [{"type": "image"}]}, answer]},
        "surrogates": {"messages": [ask, answer | {"content": "\ud800"}]},
        "drops the reasoning": {"messages": [ask, answer | {"reasoning": "hm"}]},
        "drops a tool call": {"messages": [ask, answer | {"tool_calls": [call]}]},
        "must have a `function`": {"messages": [ask, answer | {"tool_calls": [1]}]},
        "a string of JSON": {"messages": [ask, answer | {"tool_calls": [nested]}]},
        "not a template variable": {
            "messages": [ask, answer],
            "chat_template_kwargs": {"chat_template": "x"},
        },
    }
    path = write_lines(
        tmp_path / "rows.jsonl", [*bad.values(), *[{"messages": [ask, answer]}] * 13]
    )
    path.write_bytes(path.read_bytes() + b'{"messages": [\xff')
    client = Client(tiny_base, tmp_path)
    client.load()
    request = {"path": str(path), "seed": 1, "first": 0, "count": 26, "template_kwargs": ""}
    reply = client.post("/conversations", **request)
    assert len(reply["conversations"]) == 13
    problems = dict(each.split(": ", 1) for each in reply["skipped"])
    assert "not valid JSON" in problems[f"{path}:26"]
    counts = {each["reason"]: each["count"] for each in reply["set_aside"]}
    assert counts.keys() == {"malformed_row", "row_rejected_by_template"}
    assert sum(counts.values()) == 13
    assert all(each["example"] in reply["skipped"] for each in reply["set_aside"])
    for number, problem in enumerate(bad, 1):
        assert problem in problems[f"{path}:{number}"]
    error = client.post("/conversations", 400, **request | {"path": str(tmp_path / "absent")})
    assert "on the learner's machine" in error["error"]


def test_a_row_that_cannot_be_read_costs_only_itself(tmp_path, monkeypatch):
    monkeypatch.setattr(conversation_files, "MAX_JSON_BYTES", 200)
    write_lines(tmp_path / "a.jsonl", [*numbered(9), {"text": "x" * 999}, *numbered(9, 9)])
    texts = pa.array([b"good", b"\xff"]).view(pa.string())
    pq.write_table(pa.table({"prompt": texts, "completion": texts}), tmp_path / "b.parquet")
    rows = ConversationFiles(tmp_path, 1).read(0, 21)
    problems = {row.place.removeprefix(f"{tmp_path}/"): row.problem for row in rows if row.problem}
    assert problems.keys() == {"a.jsonl:10", "b.parquet: row 2"}
    assert "the line exceeds" in problems["a.jsonl:10"]
    assert len([row.parse() for row in rows if not row.problem]) == 19


def test_each_pass_has_every_row_once_and_resumes_anywhere(tmp_path, monkeypatch):
    monkeypatch.setattr(conversation_files, "WINDOW_ROWS", 16)
    lines = write_lines(tmp_path / "a.jsonl", numbered(45))
    lines.write_bytes(b"\xef\xbb\xbf" + lines.read_bytes().replace(b"\n", b"\r\n\r\n").rstrip())
    pq.write_table(pa.Table.from_pylist(numbered(55, 45)), tmp_path / "b.parquet", 20)
    (tmp_path / "empty.jsonl").touch()
    (tmp_path / "README.md").write_text("A data set.")
    order = numbers(ConversationFiles(tmp_path, 1).read(0, 300))
    passes = [order[first : first + 100] for first in (0, 100, 200)]
    assert all(sorted(one) == list(range(100)) != one for one in passes)
    assert passes[0] != passes[1]
    assert numbers(ConversationFiles(tmp_path, 2).read(0, 100)) != passes[0]
    files, rng, first = ConversationFiles(tmp_path, 1), random.Random(47), 0
    for _ in range(100):
        first, count = rng.choice([first % 250, rng.randrange(250)]), rng.randint(1, 50)
        assert numbers(files.read(first, count)) == order[first : first + count]
        first += count


@pytest.mark.parametrize("name", ["rows.jsonl", "rows.parquet"])
def test_memory_holds_a_window_and_not_the_file(tmp_path, monkeypatch, name):
    monkeypatch.setattr(conversation_files, "WINDOW_ROWS", 16)
    rows = numbered(1000, padding="x" * 40_000)
    if name.endswith("jsonl"):
        write_lines(tmp_path / name, rows)
    else:
        options = {"compression": "none", "use_dictionary": False, "write_batch_size": 8}
        pq.write_table(pa.Table.from_pylist(rows), tmp_path / name, **options)  # one row group
    tracemalloc.start()
    files, arrow_bytes = ConversationFiles(tmp_path / name, 1), 0
    for first in range(0, 1000, 20):
        assert len(files.read(first, 20)) == 20
        arrow_bytes = max(arrow_bytes, pa.total_allocated_bytes())
    _, python_bytes = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert python_bytes + arrow_bytes < (tmp_path / name).stat().st_size / 4


def test_unusable_and_changed_files_are_errors(tmp_path: Path):
    pq.write_table(pa.table({"prompt": ["?"]}), tmp_path / "prompts")
    (tmp_path / "cut").write_bytes((tmp_path / "prompts").read_bytes()[:-9])
    problems = {"prompts": "no column `messages`", "cut": "cannot read", ".": "no conversation"}
    for name, problem in problems.items():
        with pytest.raises(InputError, match=problem):
            ConversationFiles(tmp_path / name, 1)
    files = ConversationFiles(write_lines(tmp_path / "rows", numbered(3)), 1)
    write_lines(tmp_path / "rows", numbered(4))
    with pytest.raises(InputError, match="changed during the run"):
        files.read(0, 1)


def rounds_with_reasoning(count, reasoning):
    """Returns rounds in which a tool call has this reasoning, and the answer after it has none."""
    _, _, call, verdict, answer, ask, _ = AGENT["messages"]
    messages = [ask, call | {"reasoning_content": reasoning}, verdict, answer]
    return parse_conversation({"messages": messages * count}, {})


@pytest.mark.parametrize("name", ["qwen3", "gptoss"])
def test_replies_fit_again_after_the_template_removes_long_reasoning(tiny_base, tmp_path, name):
    chat, _ = with_real_template(tiny_base, tmp_path, name)
    parsed = rounds_with_reasoning(5, "hm")
    parsed.messages[1] = rounds_with_reasoning(1, "hm " * 1000).messages[1]

    def samples(context):
        encoded = chat.conversation(parsed, context)
        ids = [one.ids[: sum(reply)] for one in encoded.sequences for reply in one.replies]
        assert len(ids) + encoded.replies_too_long == 10
        return ids

    unlimited = samples(10**6)
    for context in (len(unlimited[2]), len(unlimited[6]) - 1, len(unlimited[0])):
        assert samples(context) == [ids for ids in unlimited if len(ids) <= context] != []


def test_work_does_not_grow_with_what_lies_beyond_the_context(tiny_base, tmp_path, monkeypatch):
    chat, _ = with_real_template(tiny_base, tmp_path, "qwen3")
    encode, render, work = ChatFormat.encode, ChatFormat.render, Counter()

    def counted_encode(self, text):
        work["characters"] += len(text)
        return encode(self, text)

    def counted_render(self, conversation, count, generation_prompt=False):
        work["messages"] += count
        return render(self, conversation, count, generation_prompt)

    def work_of(parsed):
        work.clear()
        assert chat.conversation(parsed, 800).replies_too_long > 0
        return dict(work)

    def tool_loop(count):
        ask, *loop, _ = rounds_with_reasoning(1, "hm").messages
        return Conversation([ask, *loop * count])

    def long_message(role, count):
        messages = [{"role": own, "content": "?"} for own in ("user", "assistant")]
        messages[role]["content"] = "hm " * 1000 * count
        return Conversation(messages)

    monkeypatch.setattr(ChatFormat, "encode", counted_encode)
    monkeypatch.setattr(ChatFormat, "render", counted_render)
    for make in (
        partial(rounds_with_reasoning, reasoning="hm"),
        tool_loop,
        partial(long_message, 0),
        partial(long_message, 1),
    ):
        work_of(make(20))  # This fills the format's caches.
        assert work_of(make(20)) == work_of(make(200)) != {}


def agent_row(**changes):
    """Returns a conversation with a tool call, without reasoning. `changes` replace its parts."""
    call = {"id": "call00001", "type": "function", "function": CALL}
    parts = {"role": "system", "beside": "", "calls": [call]} | changes
    messages = [
        {"role": parts["role"], "content": "PARTrules"},
        {"role": "user", "content": "PARTtask"},
        {"role": "assistant", "content": parts["beside"], "tool_calls": parts["calls"]},
        {"role": "tool", "tool_call_id": "call00001", "name": "verify", "content": "PARTverdict"},
        {"role": "assistant", "content": "PARTanswer"},
    ]
    return {"tools": AGENT["tools"], "messages": messages}


def call_with(source):
    function = {"name": "verify", "arguments": {"source": source}}
    return {"id": "call00001", "type": "function", "function": function}


@pytest.mark.parametrize(
    ("name", "changes", "dropped"),
    [
        ("gptoss", {"calls": [call_with("one"), call_with("two")]}, "tool call 2 of message 3"),
        ("llama3_1", {"beside": "I verify it."}, "the text of message 3"),
        ("smollm2", {"calls": None, "beside": "Go."}, "the definition of a tool"),
    ],
)
def test_a_row_is_refused_with_the_part_that_the_template_drops(
    tiny_base, tmp_path, name, changes, dropped
):
    chat, _ = with_real_template(tiny_base, tmp_path, name)
    with pytest.raises(InputError, match=f"drops {dropped}"):
        chat.conversation(parse_conversation(agent_row(**changes), {}), 10**6)


def test_a_developer_message_becomes_a_system_message_as_in_vllm(tiny_base, tmp_path):
    chat, _ = with_real_template(tiny_base, tmp_path, "qwen3")
    developer, system = (
        chat.conversation(parse_conversation(agent_row(role=role), {}), 10**6)
        for role in ("developer", "system")
    )
    assert developer == system


def test_published_templates_lose_exactly_the_rows_that_they_drop_a_part_of(
    tiny_base, tmp_path, monkeypatch
):
    chat, tokenizer = with_real_template(tiny_base, tmp_path, "qwen3")
    plain = [each for each in agent_row()["messages"] if each["content"] and each["role"] != "tool"]
    rows = [
        agent_row(role="developer"),
        agent_row(beside="PARTbeside"),
        agent_row(calls=[call_with("PARTone"), call_with("PARTtwo")]),
        {"messages": plain},
        {"messages": [*plain, {"role": "user", "content": "PARTagain"}, plain[-1]]},
    ]

    def text_of(row):
        try:
            encoded = chat.conversation(parse_conversation(row, {}), 10**6)
        except InputError:
            return None
        return "".join(tokenizer.decode(one.ids) for one in encoded.sequences)

    folder = Path(distribution("trl").locate_file("trl/chat_templates"))
    fates = Counter()
    for path in sorted(set(folder.glob("*.jinja")) - set(folder.glob("*_training.jinja"))):
        tokenizer.chat_template = path.read_text()
        chat._format = ChatFormat(tokenizer)
        for number, row in enumerate(rows):
            with monkeypatch.context() as patch:
                patch.setattr(MarkedConversation, "check_reply", lambda *_: None)
                if (unchecked := text_of(row)) is None:
                    continue
            parts = re.findall(r"PART[a-z]+|KERNEL|Checks a kernel", json.dumps(row))
            is_whole = all(part in unchecked for part in parts)
            assert (text_of(row) is not None) == is_whole, (path.name, number)
            fates[is_whole] += 1
    assert fates[True] > 200 and fates[False] > 0, fates
