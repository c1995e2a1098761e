"""A hosted model on loopback, which streams the three APIs in the form that their clients read.

Each model name has a script. A step is a shell command, or a tuple:

    ("image", PATH)          the model looks at the file
    ("fail", STATUS, N)      the next N requests fail
    ("think", SECONDS)       the next reply is silent for this long
    ("cut",)                 every further reply ends at its token limit

The model ends its work after the last step. It counts tokens by the tool results in the history.
"""

import http.server
import json
import re
import threading
import time
from dataclasses import dataclass, field

CONTEXT_TOKENS = 100_000
RESULT_TOKENS = 9_000
CACHED_SHARE = 0.9
_RESULT = re.compile(r'"(tool_result|function_call_output|custom_tool_call_output|tool_call_id)"')
_FINISH = "echo COMPLETE_TASK_AND_SUBMIT_FINAL_OUTPUT"
# Codex's code mode runs this script, which waits for a command to end.
_SCRIPT = """let result = await tools.exec_command({cmd: %s, yield_time_ms: 30000});
while (result.exit_code === undefined)
  result = await tools.write_stdin({session_id: result.session_id, yield_time_ms: 30000});
text(result.output);"""


@dataclass
class Model:
    steps: list
    reads_images: bool = True
    requests: list = field(default_factory=list)
    summaries: int = 0
    overflows: int = 0
    tokens: int = 0


def _halves(text):
    return text[: len(text) // 2], text[len(text) // 2 :]


def _responses_events(request, step, tokens, number):
    item = {"type": "message", "id": f"msg_{number}", "role": "assistant", "status": "completed"}
    item["content"] = [{"type": "output_text", "text": "Done.", "annotations": []}]
    call = {"id": f"fc_{number}", "call_id": f"call_{number}", "status": "completed"}
    code_mode = request["input"][0].get("type") == "additional_tools"
    if step and step[0] == "image":
        view = {"path": step[1]}
        script = f"image((await tools.view_image({json.dumps(view)})).image_url);"
        name, arguments = "view_image", view
    elif step:
        script = _SCRIPT % json.dumps(step)
        name, arguments = "exec_command", {"cmd": step, "yield_time_ms": 30000}
    if step and code_mode:
        item = call | {"type": "custom_tool_call", "name": "exec", "input": script}
    elif step:
        item = call | {"type": "function_call", "name": name, "arguments": json.dumps(arguments)}
    usage = {"input_tokens": tokens, "output_tokens": 10, "total_tokens": tokens + 10}
    usage["input_tokens_details"] = {"cached_tokens": int(CACHED_SHARE * tokens)}
    response = {"id": f"resp_{number}", "object": "response", "output": []}
    yield {"type": "response.created", "response": response | {"status": "in_progress"}}
    if step == ("cut",):
        ending = {"status": "incomplete", "incomplete_details": {"reason": "max_output_tokens"}}
        yield {"type": "response.incomplete", "response": response | ending | {"usage": usage}}
        return
    yield {"type": "response.output_item.added", "output_index": 0, "item": item}
    yield {"type": "response.output_item.done", "output_index": 0, "item": item}
    ending = {"status": "completed", "output": [item], "usage": usage}
    yield {"type": "response.completed", "response": response | ending}


def _messages_events(request, step, tokens, number):
    cached = int(CACHED_SHARE * tokens)
    usage = {"input_tokens": tokens - cached, "cache_read_input_tokens": cached, "output_tokens": 1}
    message = {"id": f"msg_{number}", "type": "message", "role": "assistant", "content": []}
    yield {
        "type": "message_start",
        "message": message | {"model": request["model"], "usage": usage},
    }
    yield {"type": "ping"}
    block = {"type": "text", "text": ""}
    deltas = [{"type": "text_delta", "text": one} for one in _halves("<summary>Done.</summary>")]
    if step:
        name, given = (
            ("Read", {"file_path": step[1]}) if step[0] == "image" else ("Bash", {"command": step})
        )
        block = {"type": "tool_use", "id": f"toolu_{number}", "name": name, "input": {}}
        deltas = [
            {"type": "input_json_delta", "partial_json": one} for one in _halves(json.dumps(given))
        ]
    yield {"type": "content_block_start", "index": 0, "content_block": block}
    for delta in deltas:
        yield {"type": "content_block_delta", "index": 0, "delta": delta}
    yield {"type": "content_block_stop", "index": 0}
    ending = {"stop_reason": "tool_use" if step else "end_turn", "stop_sequence": None}
    yield {"type": "message_delta", "delta": ending, "usage": {"output_tokens": 10}}
    yield {"type": "message_stop"}


def _chat_events(request, step, tokens, number):
    text = f"file {step[1]}" if step and step[0] == "image" else step or _FINISH
    function = {"name": "bash", "arguments": json.dumps({"command": text})}
    call = {"index": 0, "id": f"call_{number}", "type": "function", "function": function}
    message = {"role": "assistant", "content": "Next.", "tool_calls": [call]}
    usage = {"prompt_tokens": tokens, "completion_tokens": 10, "total_tokens": tokens + 10}
    usage["prompt_tokens_details"] = {"cached_tokens": int(CACHED_SHARE * tokens)}
    chunk = {"id": f"chat_{number}", "object": "chat.completion.chunk"}
    yield chunk | {"choices": [{"index": 0, "delta": message, "finish_reason": "tool_calls"}]}
    if request.get("stream_options", {}).get("include_usage"):
        yield chunk | {"choices": [], "usage": usage}


class Provider(http.server.ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.models = {}
        self.url = f"http://127.0.0.1:{self.server_port}/v1"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class _Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def send(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def refuse(self, status, message):
        self.send(status, {"type": "error", "error": {"type": "error", "message": message}})

    def do_GET(self):
        self.send(200, {"data": []})

    def problem(self, model, request, text, tokens):
        is_lite = "x-openai-internal-codex-responses-lite" in self.headers
        if '"additional_tools"' in text and not is_lite:
            return "Invalid value: 'additional_tools'."
        if "messages" in self.path and "anthropic-version" not in self.headers:
            return "anthropic-version: header is required"
        if "chat" in self.path and "max_tokens" in request:
            return "Unsupported parameter: 'max_tokens'. Use 'max_completion_tokens' instead."
        if not model.reads_images and re.search(r'"(input_image|image)"', text):
            return "This model does not support image input."
        if tokens > CONTEXT_TOKENS:
            model.overflows += 1
            return f"This model's maximum context length is {CONTEXT_TOKENS} tokens."
        return None

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        model = self.server.models[request["model"]]
        model.requests.append(request)
        history = request.get("messages") or request["input"]
        text = json.dumps(history)
        tokens = 1000 + RESULT_TOKENS * len(_RESULT.findall(text))
        if problem := self.problem(model, request, text, tokens):
            return self.refuse(400, problem)
        steps = model.steps
        if steps and steps[0][0] == "fail":
            _, status, count = steps.pop(0)
            steps[:0] = [("fail", status, count - 1)] * (count > 1)
            return self.refuse(status, "Try again later.")
        if steps and steps[0][0] == "think":
            time.sleep(steps.pop(0)[1])
        last = json.dumps(history[-1])
        summarizes = "CONTEXT CHECKPOINT" in last or "Respond with TEXT ONLY" in last
        model.summaries += summarizes
        model.tokens += tokens
        step = (
            None if summarizes or not steps else steps[0] if steps[0] == ("cut",) else steps.pop(0)
        )
        return self.reply(request, step, tokens, len(model.requests))

    def reply(self, request, step, tokens, number):
        if not request["stream"]:
            return self.refuse(400, "Streaming is required for requests that may take long.")
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream; charset=utf-8")
        self.end_headers()
        events = _messages_events if "messages" in self.path else _responses_events
        for event in (_chat_events if "chat" in self.path else events)(
            request, step, tokens, number
        ):
            name = f"event: {event['type']}\n" if "type" in event else ""
            self.wfile.write(f"{name}data: {json.dumps(event)}\n\n".encode())
        return None
