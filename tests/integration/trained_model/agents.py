"""The agents through which the tiny models train."""

import os

from agent_machine import INSTALLED

MARK = f"training-{os.getpid()}"
# The second call extends the conversation, and the third starts a new one.
_SCRIPT = """
import json, pathlib, subprocess, sys, urllib.request
def ask(messages, **more):
    body = json.dumps({"messages": messages, **more}).encode()
    reply = json.load(urllib.request.urlopen("{url}/v1/chat/completions", body))
    return reply["choices"][0]["message"]
task = [{"role": "user", "content": sys.argv[1]}]
first = ask(task)
pathlib.Path("kernel.cu").write_text(first["content"] + " ")
subprocess.run("./measure")
ask([*task, first, {"role": "user", "content": "correct"}], max_tokens=4, temperature=0)
ask(task, max_tokens=4)
"""
AGENTS = {
    "script": {"command": ["/usr/bin/python3", "-c", _SCRIPT, "{prompt}"]},
    "mini": {
        "agent": "mini-swe-agent",
        "program": str(INSTALLED / "mini"),
        "env": {"MARK": MARK},
        "arguments": [
            "--model-class=litellm_textbased",
            "--config=model.action_regex=```bash\\n(.*?)\\n```",
            "--config=agent.system_template=",
            "--config=agent.instance_template={{task}}",
        ],
    },
}
