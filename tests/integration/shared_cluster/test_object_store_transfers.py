"""Transfers to a real S3 server under providers' rules, failed requests and restarts."""

import random
import re
import shutil
import subprocess
import threading
import time

import pytest
from lab import BIN, Lab
from s3_proxy import DROP, S3Proxy

from processes import await_

PART = 8 << 20
WEIGHTS = random.Random(0).randbytes(2 * PART + 1000)


@pytest.fixture
def proxy(server, monkeypatch, tmp_path):
    with S3Proxy(server.endpoint) as started:
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{started.server_port}")
        monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "aws-config"))
        monkeypatch.setenv("TMPDIR", str(tmp_path))
        monkeypatch.chdir(tmp_path)
        yield started
        started.shutdown()


def objects(*words, status=0):
    command = [BIN / "warpsmith-objects", "s3://kernels", *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == status, done.stderr
    return done.stdout


def stored(server, name):
    with server.files.open_input_stream(f"kernels/{name}") as stream:
        return stream.read()


def is_last_part(request):
    return request.query.get("partNumber") == "3" or request.span.startswith(f"bytes={2 * PART}-")


def test_the_configuration_file_moves_the_bucket_into_the_host_name(proxy, monkeypatch, tmp_path):
    # libcurl takes every name below localhost for the loopback interface.
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://localhost:{proxy.server_port}")
    (tmp_path / "aws-config").write_text("[default]\ns3 =\n  addressing_style = virtual\n")
    proxy.refuse = lambda request: None if request.host.startswith("kernels.") else 400
    (tmp_path / "file").write_bytes(WEIGHTS)
    objects("put", "hosted/file", "file")
    objects("get", "hosted", "copy")
    assert (tmp_path / "copy/file").read_bytes() == WEIGHTS
    objects("remove", "hosted/file")
    assert objects("list", "hosted") == ""


def test_one_write_per_second_to_a_name_fails_no_deletion_and_no_upload(proxy, tmp_path):
    names = [f"limited/shard-{number}" for number in range(24)]
    (tmp_path / "limited").mkdir()
    for name in names:
        (tmp_path / name).write_text(name)
    objects("put", "limited", "limited")
    proxy.reset()
    written = {}

    def limit(request):
        if request.method in ("PUT", "DELETE"):
            if time.monotonic() < written.get(request.path, -1) + 1:
                return 429
            written[request.path] = time.monotonic()
        return None

    proxy.refuse = limit
    objects("remove", *names)
    assert [request.method for request in proxy.requests] == ["DELETE"] * len(names)
    objects("put", names[-1], "/dev/null")
    assert objects("list", "limited") == "shard-23\n"


def test_parts_travel_together_and_a_transient_failure_repeats_one_request(server, proxy, tmp_path):
    failures = {"PUT": [503, DROP, 503], "POST": [200], "GET": [500, DROP]}
    together = threading.Barrier(2, timeout=60)

    def hiccup(request):
        if is_last_part(request) or (request.method == "POST" and "uploadId" in request.query):
            return failures[request.method].pop() if failures[request.method] else None
        if "partNumber" in request.query or request.span:
            together.wait()
        return None

    proxy.refuse = hiccup
    (tmp_path / "file").write_bytes(WEIGHTS)
    objects("put", "hiccup", "file")
    objects("get", "hiccup", "copy")
    assert not any(failures.values())
    assert sum(request.size for request in proxy.forwarded("PUT")) == len(WEIGHTS)
    assert len([request for request in proxy.forwarded("GET") if request.span]) == 3
    assert stored(server, "hiccup") == (tmp_path / "copy").read_bytes() == WEIGHTS


def test_another_process_uploads_only_the_missing_and_the_changed_parts(server, proxy, tmp_path):
    (tmp_path / "shards").mkdir()
    shards = {"small": WEIGHTS[: 1 << 20], "finished": WEIGHTS[: PART + 1], "large": WEIGHTS}
    for name, content in shards.items():
        (tmp_path / "shards" / name).write_bytes(content)
    proxy.refuse = lambda request: DROP if is_last_part(request) else None
    with subprocess.Popen([BIN / "warpsmith-objects", "s3://kernels", "put", "s", "shards"]) as put:
        await_("five uploads", lambda: len(proxy.forwarded("PUT")) == 5)
        await_("two objects", lambda: objects("list", "s").split() == ["finished", "small"])
        put.kill()
    proxy.reset()
    shards["large"] = b"changed" + WEIGHTS[7:]
    (tmp_path / "shards/large").write_bytes(shards["large"])
    objects("put", "s", "shards")
    sent = [(request.path, request.query.get("partNumber")) for request in proxy.forwarded("PUT")]
    assert sorted(sent) == [("/kernels/s/large", "1"), ("/kernels/s/large", "3")]
    assert {name: stored(server, f"s/{name}") for name in shards} == shards

    (tmp_path / "shards/large").write_bytes(WEIGHTS)  # The object has the same size.
    objects("put", "s", "shards")
    assert stored(server, "s/large") == WEIGHTS


def test_a_key_that_may_only_write_still_uploads(server, proxy, tmp_path):
    proxy.refuse = lambda request: 403 if request.method in ("GET", "HEAD") else None
    (tmp_path / "file").write_bytes(WEIGHTS)
    objects("put", "write-only", "file")
    assert stored(server, "write-only") == WEIGHTS


def test_another_process_downloads_only_the_missing_and_the_damaged_parts(server, proxy, tmp_path):
    def interrupt():
        def refuse(request):
            if not is_last_part(request):
                return None
            await_("two parts", lambda: len(proxy.forwarded("GET")) == 2)
            return 403

        proxy.reset()
        proxy.refuse = refuse
        objects("get", "download", "copy", status=1)
        proxy.reset()

    with server.files.open_output_stream("kernels/download") as stream:
        stream.write(WEIGHTS)
    interrupt()
    with (tmp_path / "copy").open("r+b") as copy:
        copy.write(b"damaged")
    objects("get", "download", "copy")
    starts = [int(re.findall(r"\d+", request.span)[0]) for request in proxy.forwarded("GET")]
    assert sorted(starts) == [0, 2 * PART]
    assert (tmp_path / "copy").read_bytes() == WEIGHTS

    interrupt()
    with server.files.open_output_stream("kernels/download") as stream:
        stream.write(WEIGHTS[-PART:])
    objects("get", "download", "copy")
    assert (tmp_path / "copy").read_bytes() == WEIGHTS[-PART:]


@pytest.mark.usefixtures("server")
def test_any_name_is_signed_and_a_listing_has_all_pages(tmp_path):
    odd = ["a b+c", "50%2F", "x=1&y?#", "<é>'~*", "deep/er/file"]
    (tmp_path / "many/deep/er").mkdir(parents=True)
    names = sorted([*odd, *map(str, range(1000))])
    for name in names:
        (tmp_path / "many" / name).write_text(name if name in odd else "")
    objects("put", "m + é=", tmp_path / "many")
    assert sorted(objects("list", "m + é=").splitlines()) == names
    for name in odd:
        objects("get", f"m + é=/{name}", tmp_path / "copy")
        assert (tmp_path / "copy").read_text() == name
    objects("get", "m + é=/absent", tmp_path / "copy", status=3)


def test_a_restarted_learner_continues_its_upload_and_its_download(proxy, tmp_path):
    def refused():
        return [each.path for each in proxy.requests if proxy.refuse(each)]

    def refuse_weights(method):
        proxy.reset()
        proxy.refuse = lambda r: 403 if r.method == method and ".safetensors" in r.path else None

    with Lab(tmp_path, learner="object_store = 's3://kernels/continued'\n") as lab:
        refuse_weights("PUT")
        lab.start_all()
        lab.submit(10**6)
        await_("a refused upload", refused)
        begun = refused()[0].rpartition("/")[2]
        await_("its replacement", lambda: not (tmp_path / "learner/run-1" / begun).exists())
        lab.kill("worker")
        lab.kill("learner")
        proxy.reset()
        lab.start_all("learner")
        await_("two uploads", lambda: lab.log("learner").count("checkpoint_uploaded") > 1)
        assert proxy.forwarded("PUT")[0].path.endswith(begun)

        lab.kill("learner")
        shutil.rmtree(tmp_path / "learner")
        refuse_weights("GET")
        lab.start_all("learner")
        await_("a refused download", refused)
        lab.kill("learner")
        proxy.reset()
        lab.start_all("learner")
        await_("the download", lambda: "folder_downloaded" in lab.log("learner"))
        (fetched,) = (request.path for request in proxy.forwarded("GET") if request.span)
        assert fetched.endswith(".safetensors")


def test_a_restarted_coordinator_continues_its_backup_and_so_does_a_restore(proxy, tmp_path):
    def backups():
        return [each.path for each in proxy.requests if each.path.endswith(".sqlite")]

    proxy.refuse = lambda request: 403 if request.path.endswith(".sqlite") else None
    with Lab(tmp_path, coordinator="object_store = 's3://kernels/backed'\n") as lab:
        lab.start_all("coordinator")
        await_("a refused backup", backups)
        lab.kill("coordinator")
        begun, second = backups()[0], int(time.time())
        await_("a time that names another backup", lambda: int(time.time()) > second)
        proxy.reset()
        lab.start_all("coordinator")
        await_("the backup", lambda: "backup_uploaded" in lab.log("coordinator"))
        await_("the copy's deletion", lambda: not any(tmp_path.glob("warpsmith-transfer-*")))
    assert set(backups()) == {begun}

    # SQLite ignores the bytes after a database's last page.
    objects("get", begun.removeprefix("/kernels/"), "backup")
    (tmp_path / "backup").write_bytes((tmp_path / "backup").read_bytes().ljust(3 * PART, b"\0"))
    objects("put", "long-backup", "backup")
    proxy.reset()

    def refuse(request):
        if not is_last_part(request):
            return None
        await_("two parts", lambda: len(proxy.forwarded("GET")) == 2)
        return 403

    proxy.refuse = refuse
    restore = [BIN / "warpsmith", "restore", "s3://kernels/long-backup", "--directory", "new"]
    assert subprocess.run(restore, check=False).returncode == 4
    proxy.reset()
    subprocess.run(restore, check=True)
    assert [is_last_part(request) for request in proxy.forwarded("GET")] == [True]
