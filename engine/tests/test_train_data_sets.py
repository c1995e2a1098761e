"""Public data sets: their row formats, their Parquet types and their splits."""

import json

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from test_train_conversations import write_lines
from test_train_support import Client

from warpsmith_engine.errors import InputError
from warpsmith_engine.train.conversation_files import ConversationFiles
from warpsmith_engine.train.conversation_formats import parse_conversation
from warpsmith_engine.train.data_splits import training_files


def turns(*pairs, keys=("role", "content")):
    return [dict(zip(keys, pair, strict=True)) for pair in pairs]


def sharegpt(*pairs):
    return turns(*pairs, keys=("from", "value"))


SYSTEM, ASK, ANSWER = turns(("system", "rules"), ("user", "task"), ("assistant", "kernel"))
CONTEXT = {"weight": 0}
FUNCTION = {"name": "verify", "arguments": {"source": "k"}}
TOOL = {"name": "verify", "parameters": {"type": "object"}}
CALLS = {"role": "assistant", "tool_calls": [{"type": "function", "function": FUNCTION}]}
FORMATS = [
    (
        {"conversations": sharegpt(("system", "rules"), ("human", "task"), ("gpt", "kernel"))},
        {"messages": [SYSTEM, ASK, ANSWER]},
    ),
    ({"conversations": [ASK, ANSWER], "system": "rules"}, {"messages": [SYSTEM, ASK, ANSWER]}),
    ({"messages": sharegpt(("human", "task"), ("gpt", "kernel"))}, {"messages": [ASK, ANSWER]}),
    (
        {
            "conversations": sharegpt(
                ("human", "task"), ("function_call", json.dumps(FUNCTION)), ("observation", "ok")
            ),
            "tools": json.dumps([TOOL]),
        },
        {
            "messages": [ASK, CALLS, {"role": "tool", "content": "ok"}],
            "tools": [{"type": "function", "function": TOOL}],
        },
    ),
    ({"prompt": "task", "completion": "kernel"}, {"messages": [ASK | CONTEXT, ANSWER]}),
    (
        {"prompt": [ASK, ANSWER, ASK], "completion": [ANSWER]},
        {"messages": [ASK | CONTEXT, ANSWER | CONTEXT, ASK | CONTEXT, ANSWER]},
    ),
    ({"instruction": "task", "input": "", "output": "kernel"}, {"messages": [ASK, ANSWER]}),
    (
        {"instruction": "a", "input": "b", "output": "kernel", "history": [["task", "kernel"]]},
        {"messages": [ASK, ANSWER, ASK | {"content": "a\nb"}, ANSWER]},
    ),
    (
        {"messages": [ASK, ANSWER], "prompt": "a", "completion": "b", "system": "c"},
        {"messages": [ASK, ANSWER]},
    ),
]


@pytest.mark.parametrize(("row", "same"), FORMATS)
def test_other_formats_equal_openais(tmp_path, row, same):
    pq.write_table(pa.Table.from_pylist([row]), tmp_path / "rows.parquet")
    write_lines(tmp_path / "rows.jsonl", [row])
    rows = ConversationFiles(tmp_path, 1).read(0, 2)
    expected = parse_conversation(same, {})
    assert [parse_conversation(each.parse(), {}) for each in rows] == [expected] * 2


@pytest.mark.parametrize(
    ("row", "problem"),
    [
        ({"conversations": [{"from": "gpt"}]}, "text as its `value`"),
        ({"conversations": sharegpt(("robot", "a"))}, "a `role` is 'robot'"),
        ({"conversations": sharegpt(("function_call", "{"))}, "not JSON"),
        ({"conversations": [7], "system": "rules"}, "object with a `role`"),
        ({"messages": [ASK, {"role": "assistant", "text": "kernel"}]}, "has no `content`"),
        ({"messages": [{"role": "user", "content": None}, ANSWER]}, "has no `content`"),
        ({"messages": [ASK, ANSWER | {"content": " "}]}, "empty `content`"),
        ({"messages": [ASK, ANSWER | {"function_call": {"name": "f"}}]}, "as `tool_calls`"),
        ({"prompt": 7, "completion": "kernel"}, "text only"),
        ({"prompt": "task", "completion": ""}, "no `messages`"),
        ({"instruction": ["task"], "output": "kernel"}, "must be strings"),
        ({"instruction": "task", "output": "kernel", "history": ["a"]}, "list of pairs"),
    ],
)
def test_malformed_rows_are_input_errors(row, problem):
    with pytest.raises(InputError, match=problem):
        parse_conversation(row, {})


def test_parquets_json_type_is_decoded_at_any_depth(tmp_path):
    contents = [[{"type": "text", "text": "task"}], 'a "/" b']
    encoded = pa.array([json.dumps(each) for each in contents], pa.json_())
    messages = pa.StructArray.from_arrays([pa.array(["user", "assistant"]), encoded], list(ASK))
    columns = {
        "messages": pa.ListArray.from_arrays([0, 2], messages),
        "chat_template_kwargs": pa.array(['{"effort": null}'], pa.json_()),
    }
    pq.write_table(pa.table(columns), tmp_path / "rows.parquet")
    [row] = ConversationFiles(tmp_path, 1).read(0, 1)
    parsed = parse_conversation(row.parse(), {})
    assert parsed.messages == [ASK, ANSWER | {"content": 'a "/" b'}]
    assert parsed.template_kwargs == {"effort": None}


def card(configs):
    return f"---\nconfigs: {json.dumps(configs)}\n---\n# A data set\n"


SPLIT_FILES = [{"split": "train", "path": ["b/*", "c.jsonl"]}, {"split": "test", "path": "a/*"}]
# `datasets` 5.2 puts the files that start with + into the training split of these folders.
LAYOUTS = [
    ("+a.jsonl +b.jsonl .c.jsonl", None),
    ("+train.jsonl +my_training2.jsonl test.jsonl dev.jsonl other.jsonl", None),
    ("+contest.jsonl +trainer.jsonl +Test.jsonl", None),
    ("+train-00000-of-00002.jsonl +train-00001-of-00002.jsonl test-00000-of-00001.jsonl", None),
    ("+data/train-00000-of-00001.jsonl data/train_gen-00000-of-00001.jsonl", None),
    ("+x/train/a.jsonl +train_2/test.jsonl x/val/train.jsonl __x/train/a.jsonl", None),
    ("+x/a.jsonl +y/z/b.jsonl .git/c.jsonl", None),
    ("a/train.jsonl +b/test.jsonl +c.jsonl", [{"config_name": "x", "data_files": SPLIT_FILES}]),
    (
        "a/train.jsonl +b/train.jsonl b/test.jsonl",
        [{"config_name": "a", "data_dir": "a"}, {"config_name": "default", "data_dir": "b"}],
    ),
    (
        "a/x.jsonl +b/y/test.jsonl",
        [
            {"config_name": "a", "data_files": "a/*"},
            {"config_name": "b", "data_files": "b/**", "default": True},
        ],
    ),
]


def make_folder(folder, layout, configs):
    for name in layout.replace("+", "").split():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        write_lines(folder / name, [{"file": name}])
    (folder / "README.md").write_text(card(configs) if configs else "# A data set\n")
    return folder


@pytest.mark.parametrize(("layout", "configs"), LAYOUTS)
def test_only_the_training_split_is_read(tmp_path, layout, configs):
    expected = sorted(tmp_path / name[1:] for name in layout.split() if name.startswith("+"))
    assert training_files(make_folder(tmp_path, layout, configs)) == expected


@pytest.mark.parametrize(
    ("layout", "configs", "problem"),
    [
        ("test.jsonl a.jsonl", None, "splits test, but none called train.*test.jsonl"),
        ("a.jsonl more/b.jsonl", None, "both of its own and in a subfolder.*more/b.jsonl"),
        ("data/train_sft-00000-of-00001.jsonl", None, "splits train_sft, but none"),
        ("a/x.jsonl", [{"config_name": "a"}, {"config_name": "b"}], "subsets a, b and no default"),
        ("a.jsonl", ["text"], "cannot read its `configs`"),
        ("a.jsonl", [{"config_name": "a", "data_files": "/a"}], "cannot read its `configs`"),
    ],
)
def test_a_folder_without_a_clear_training_split_is_refused(tmp_path, layout, configs, problem):
    with pytest.raises(InputError, match=problem):
        ConversationFiles(make_folder(tmp_path, layout, configs), 1)


@pytest.mark.parametrize(
    ("reply", "problem"),
    [({"reasoning": "hm"}, "drops the reasoning"), ({"content": "c" * 999}, "context_tokens")],
)
def test_a_run_that_would_skip_most_rows_fails_at_once(tiny_base, tmp_path, reply, problem):
    rows = [{"messages": [ASK, ANSWER]}] + [{"messages": [ASK, ANSWER | reply]}] * 7
    path = write_lines(tmp_path / "rows.jsonl", rows)
    client = Client(tiny_base, tmp_path)
    client.load()
    request = {"path": str(path), "seed": 1, "first": 0, "count": 1, "template_kwargs": ""}
    error = client.post("/conversations", 400, **request)["error"]
    assert all(part in error for part in ("7 of 8", f"{path}:", problem))
    # A run of an earlier release may be past its first step, and must go on.
    assert client.post("/conversations", **request | {"first": 8, "count": 8})["conversations"]


@pytest.mark.parametrize(
    "mark",
    [
        {"step_loss_mask": 0},
        {"loss": False},
        {"train": False},
        {"training": False},
        {"masked": True},
    ],
)
def test_other_trainers_marks_make_a_reply_only_context(mark):
    opposite = {key: not value for key, value in mark.items()}
    row = {"messages": [ASK, ANSWER | mark, ASK, ANSWER | opposite]}
    weights = [each.get("weight") for each in parse_conversation(row, {}).messages]
    assert weights == [None, 0, None, None]
    with pytest.raises(InputError, match=f"`{min(mark)}` must be a number"):
        parse_conversation({"messages": [ASK, ANSWER | dict.fromkeys(mark, [0, 1])]}, {})


def test_a_folders_validation_split_is_read_once_and_a_test_split_never(tiny_base, tmp_path):
    client, folder = Client(tiny_base, tmp_path), tmp_path / "data"
    client.load()
    folder.mkdir()

    def rows_of(split):
        fields = {"path": folder, "seed": 1, "first": 0, "count": 99, "template_kwargs": ""}
        return len(
            client.post("/conversations", split=split, one_pass=True, **fields)["conversations"]
        )

    line = json.dumps({"messages": [ASK, ANSWER]}) + "\n"
    (folder / "train.jsonl").write_text(5 * line)
    (folder / "test.jsonl").write_text(2 * line)
    assert (rows_of("train"), rows_of("validation")) == (5, 0)
    (folder / "dev.jsonl").write_text(3 * line)
    assert rows_of("validation") == 3
