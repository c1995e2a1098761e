"""A model that works through a shell tool, in each of the three APIs.

It chooses each command from the output of the previous one, so it gets to its fast kernel only if
the agent runs the commands and returns the evaluator's feedback.
"""

import json
import re

from scripted_server import calls, reply

from doubling_task import FAST, SLOW, WRONG


def save(kernel, then):
    return f"cat > kernel.cu <<'END'\n{kernel}END\n{then}"


def next_command(output):
    """Returns None when the work is done."""
    if "left a wrong kernel" in output:
        return None
    if "attempt 3" in output:
        return save(WRONG, "echo left a wrong kernel")
    if "attempt 2" in output:
        return save(FAST, "./measure")
    if "wrong_output" in output:
        return save(SLOW, "./measure")
    return save(WRONG, "./verify") if "return x * 2" in output else "cat AGENTS.md"


def _chat(request):
    command = next_command(json.dumps(request["messages"][-1]))
    return calls("bash", {"command": command or "echo COMPLETE_TASK_AND_SUBMIT_FINAL_OUTPUT"})


def _responses(request, number):
    outputs = [one for one in request["input"] if one.get("type") == "function_call_output"]
    output = json.dumps(outputs[-1:])
    item = {"type": "message", "id": f"msg_{number}", "role": "assistant", "status": "completed"}
    item["content"] = [{"type": "output_text", "text": "Done.", "annotations": []}]
    call = {"type": "function_call", "id": f"fc_{number}", "call_id": f"call_{number}"}
    if running := re.search(r"running with session ID (\d+)", output):
        arguments = {"session_id": int(running[1]), "yield_time_ms": 30000}
        item = call | {"name": "write_stdin", "arguments": json.dumps(arguments)}
    elif command := next_command(output):
        arguments = {"cmd": command, "yield_time_ms": 30000}
        item = call | {"name": "exec_command", "arguments": json.dumps(arguments)}
    usage = {"input_tokens": 10, "output_tokens": 5, "total_tokens": 15}
    head = {"id": f"resp_{number}", "object": "response", "status": "completed"}
    return "json", head | {"model": "scripted", "output": [item], "usage": usage}


def _messages(request, number):
    newest = [one for one in request["messages"] if one["role"] == "user"][-1]
    block, stop = {"type": "text", "text": "Done."}, "end_turn"
    if command := next_command(json.dumps(newest)):
        block, stop = {"type": "tool_use", "id": f"toolu_{number}", "name": "Bash"}, "tool_use"
        block["input"] = {"command": command}
    head = {"id": f"msg_{number}", "type": "message", "role": "assistant", "model": "scripted"}
    usage = {"input_tokens": 10, "output_tokens": 5}
    return "json", head | {"content": [block], "stop_reason": stop, "usage": usage}


def play(number, request):
    if request["path"] == "/v1/responses":
        return _responses(request, number)
    if request["path"] == "/v1/messages":
        return _messages(request, number)
    if request["path"] == "/v1/models":
        return "json", {"data": [{"id": "scripted"}]}
    return _chat(request) if "tools" in request else ("json", reply("Hello."))
