"""Sends requests to the gateway from a pod until the file /tmp/stop exists, and never retries one.

The argument is the number of a run. The output counts each kind of request by its HTTP status, or
by the error that took the place of a response.
"""

import collections
import http.client
import json
import os
import ssl
import sys
import threading
import time
import urllib.parse
from pathlib import Path

_STARTED, _STOP = Path("/tmp/started"), Path("/tmp/stop")
_HOST = urllib.parse.urlsplit(os.environ["WARPSMITH_URL"]).netloc
_TOKEN = Path(os.environ["WARPSMITH_TOKEN_FILE"]).read_text().strip()
_HEADERS = {"Authorization": f"Bearer {_TOKEN}", "Content-Type": "application/json"}


def connect() -> http.client.HTTPSConnection:
    return http.client.HTTPSConnection(_HOST, timeout=120, context=ssl.create_default_context())


def call(method: str, path: str, body: object = None) -> dict[str, str]:
    connection = connect()
    connection.request(method, path, json.dumps(body) if body else None, _HEADERS)
    reply: dict[str, str] = json.load(connection.getresponse())
    connection.close()
    return reply


def repeat(path: str, headers: dict[str, str], counts: collections.Counter[str]) -> None:
    connection = connect()  # It reconnects for the next request once it is closed.
    while not _STOP.exists():
        try:
            connection.request("GET", path, headers=_HEADERS | headers)
            response = connection.getresponse()
            response.read()
            counts[str(response.status)] += 1
        except (OSError, http.client.HTTPException) as error:
            counts[type(error).__name__] += 1
            connection.close()
        _STARTED.touch()
        time.sleep(0.1)


def main() -> None:
    # The tenant `held` may run no job, so each wait for this evaluation takes its full time.
    request = {"task": "starter/softmax_rows", "candidates": ["not a kernel"], "tenant": "held"}
    evaluation = "/v1/evaluations/" + call("POST", "/v1/evaluations", request)["id"]
    run = f"/v1/runs/{sys.argv[1]}"
    kinds = {
        "new connection": (run, {"Connection": "close"}),
        "kept connection": (run, {}),
        "long wait": (evaluation, {"Prefer": "wait=20"}),
    }
    counts = {kind: collections.Counter[str]() for kind in kinds}
    threads = [threading.Thread(target=repeat, args=(*kinds[one], counts[one])) for one in kinds]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    call("DELETE", evaluation)
    print(json.dumps(counts))


if __name__ == "__main__":
    main()
