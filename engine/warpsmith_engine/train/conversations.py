"""The route /conversations, which turns rows of chat demonstrations into token sequences."""

from collections import Counter
from collections.abc import Callable
from pathlib import Path

from warpsmith_engine.errors import InputError
from warpsmith_engine.train.chat import ChatEncoder, EncodedConversation
from warpsmith_engine.train.conversation_files import ConversationFiles, Row
from warpsmith_engine.train.conversation_formats import column, parse_conversation
from warpsmith_engine.train.protocol import Fields

_CHECKED_ROWS = 128
# The keys are words of SetAsideReason in schema/trajectory.capnp.
_ROW_NAMES = {
    "malformed_row": "malformed",
    "row_rejected_by_template": "not fitting the chat template",
    "row_too_long": "too long",
}


class ConversationReader:
    """Keeps the files open between steps, so that consecutive steps read each row once."""

    def __init__(self) -> None:
        self._files: ConversationFiles | None = None

    def answer(self, fields: Fields, chat: ChatEncoder, context_tokens: int) -> dict[str, object]:
        """Returns the route's reply. A bad row is skipped and described in `skipped`.

        The first step raises InputError if most rows of a sample are unusable.
        """
        path, seed = Path(fields.text("path")), fields.integer("seed")
        kwargs = column({"kwargs": fields.text("template_kwargs", True)}, "kwargs", dict)
        if self._files is None or (self._files.path, self._files.seed) != (path, seed):
            self._files = ConversationFiles(path, seed)

        def encode(row: Row) -> EncodedConversation:
            return chat.conversation(parse_conversation(row.parse(), kwargs), context_tokens)

        first, count = fields.integer("first"), fields.integer("count", 1)
        if fields.has("split") and fields.text("split") == "validation":
            rows = _validation_rows(path, count)
        else:
            if first == 0:
                _check_sample(self._files, encode, context_tokens)
            one_pass = fields.has("one_pass") and fields.flag("one_pass")
            rows = self._files.read(first, min(count, self._files.rows) if one_pass else count)
        conversations, skipped, too_long = [], [], 0
        counts, examples = Counter[str](), dict[str, str]()

        def set_aside(reason: str, row: Row, why: object, count: int = 1) -> None:
            counts[reason] += count
            examples.setdefault(reason, f"{row.place}: {why}".encode(errors="replace").decode())

        for row in rows:
            reason = "malformed_row"
            try:
                parsed = parse_conversation(row.parse(), kwargs)
                reason = "row_rejected_by_template"
                encoded = chat.conversation(parsed, context_tokens)
            except InputError as error:
                skipped.append(f"{row.place}: {error}")
                set_aside(reason, row, error)
                continue
            conversations.append([vars(sequence) for sequence in encoded.sequences])
            too_long += encoded.replies_too_long
            if not encoded.sequences:
                set_aside("row_too_long", row, f"no reply fits in {context_tokens} tokens")
            elif encoded.replies_too_long:
                why = f"a reply ends beyond {context_tokens} tokens"
                set_aside("too_long_to_train", row, why, encoded.replies_too_long)
        return {
            "conversations": conversations,
            "skipped": skipped,
            "skipped_rows": {name: counts[key] for key, name in _ROW_NAMES.items() if counts[key]},
            "set_aside": [
                {"reason": key, "count": count, "example": examples[key]}
                for key, count in counts.items()
            ],
            "replies_too_long": too_long,
        }


def _validation_rows(path: Path, count: int) -> list[Row]:
    """Returns the same rows for every seed. Training does not need them, so it goes on without."""
    try:
        files = ConversationFiles(path, 0, validation=True)
        return files.read(0, min(count, files.rows))
    except InputError:
        return []


def _check_sample(
    files: ConversationFiles, encode: Callable[[Row], EncodedConversation], context_tokens: int
) -> None:
    rows, problems = files.read(0, min(files.rows, _CHECKED_ROWS)), []
    too_long = f"no reply fits in {context_tokens} tokens; raise policy.context_tokens"
    for row in rows:
        try:
            if not encode(row).sequences:
                problems.append(f"{row.place}: {too_long}")
        except InputError as error:
            problems.append(f"{row.place}: {error}")
    if 2 * len(problems) > len(rows):
        raise InputError(
            f"training would skip most rows: {len(problems)} of {len(rows)} checked rows are "
            f"unusable, such as {problems[0]}"
        )
