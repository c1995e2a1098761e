"""Calls a reward function on the groups of one batch. The learner starts it for every step.

Usage: python -m warpsmith_engine.rewards REQUEST REPLY FAILURE

REQUEST is JSON Lines. Its first line is {function, options, timeout_s, may_set_advantages}, and
each further line is a group. REPLY gets one line for each group, as `checked_result` returns it.
After a failure, the exit status is 1, and FAILURE has a summary line and the traceback. After a
timeout or a crash, it has only what `faulthandler` writes.
"""

import faulthandler
import json
import os
import sys
import traceback
from functools import partial
from pathlib import Path
from typing import Any, TextIO

from warpsmith_engine.rewards import Episode, Group, Kernel, Reply, Task, Turn
from warpsmith_engine.rewards.calls import Calls, load_function
from warpsmith_engine.rewards.results import BadResultError, checked_result


def _turn(fields: dict[str, Any]) -> Turn:
    replies = [Reply(**reply) for reply in fields.pop("replies")]
    parent = fields.pop("parent")
    return Turn(replies=replies, parent=parent and Kernel(**parent), **fields)


def _group(fields: dict[str, Any]) -> Group:
    episodes = [
        Episode(episode["number"], [_turn(turn) for turn in episode["turns"]])
        for episode in fields.pop("episodes")
    ]
    return Group(task=Task(**fields.pop("task")), episodes=episodes, **fields)


def _answer(request: TextIO, reply: TextIO, failure: TextIO) -> bool:
    settings = json.loads(request.readline())

    def restart_watchdog() -> None:
        # The watchdog is a C thread, so it also ends a function that holds the interpreter's lock.
        faulthandler.dump_traceback_later(settings["timeout_s"], exit=True, file=failure)

    def finish(result: object, group: Group) -> str:
        restart_watchdog()
        checked = checked_result(result, group)
        if "advantages" in checked and not settings["may_set_advantages"]:
            raise BadResultError("only the objective rl takes advantages; return rewards")
        return json.dumps(checked) + "\n"

    faulthandler.enable(failure)
    restart_watchdog()
    calls = Calls()
    try:
        function = partial(load_function(settings["function"]), **settings["options"])
        restart_watchdog()
        groups = (_group(json.loads(line)) for line in request)
        reply.writelines(calls.map(function, groups, finish))
    except BaseException as error:
        group = calls.current
        where = (
            f"on group {group.number} of task {group.task.id}" if group else "while it was loaded"
        )
        summary = f"{type(error).__name__}: {error}".splitlines()[0]
        failure.write(f"failed {where}: {summary:.300}\n{traceback.format_exc()}")
        return False
    return True


def main() -> None:
    request_path, reply_path, failure_path = map(Path, sys.argv[1:])
    with (
        request_path.open(encoding="utf-8") as request,
        reply_path.open("w", encoding="utf-8") as reply,
        failure_path.open("w", encoding="utf-8", errors="replace") as failure,
    ):
        succeeded = _answer(request, reply, failure)
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(
        0 if succeeded else 1
    )  # A thread that the function left behind must not hold the step.


if __name__ == "__main__":
    main()
