"""A private S3 server on loopback ports."""

import json
import os
import subprocess
from pathlib import Path

import pyarrow.fs

from processes import await_, die_with_parent, free_port
from services import installed


class SeaweedFs:
    """An S3 server with the bucket `kernels`. `variables` let a client use it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._ports = {
            f"{part}.port{kind}": free_port()
            for part in ("master", "volume", "filer", "s3")
            for kind in ("", ".grpc")
        }
        self.endpoint = f"http://127.0.0.1:{self._ports['s3.port']}"
        self.variables = {
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_ACCESS_KEY_ID": "tester",
            "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-tester",
            "AWS_DEFAULT_REGION": "us-east-1",
        }
        os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
        self.files = pyarrow.fs.S3FileSystem(
            access_key="tester",
            secret_key=self.variables["AWS_SECRET_ACCESS_KEY"],
            endpoint_override=self.endpoint,
            region="us-east-1",
            allow_bucket_creation=True,
            retry_strategy=pyarrow.fs.AwsStandardS3RetryStrategy(1),
        )
        keys = {"accessKey": "tester", "secretKey": self.variables["AWS_SECRET_ACCESS_KEY"]}
        identity = {"name": "tester", "credentials": [keys], "actions": ["Admin"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        self.start()

    def start(self) -> None:
        words = [
            installed("weed"),
            "server",
            "-s3",
            "-s3.config=s3.json",
            "-dir=.",
            "-ip=127.0.0.1",
        ]
        words += ["-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3.port.iceberg=0"]
        words += ["-master.electionTimeout=200ms", "-master.heartbeatInterval=50ms"]
        words += ["-s3.domainName=localhost"]
        words += [f"-{name}={port}" for name, port in self._ports.items()]
        with (self._folder / "log").open("a") as log:
            self._server = subprocess.Popen(
                words, cwd=self._folder, stdout=log, stderr=log, preexec_fn=die_with_parent
            )
        await_("SeaweedFS", self._make_bucket)

    def _make_bucket(self) -> bool:
        if self._server.poll() is not None:
            raise RuntimeError((self._folder / "log").read_text())
        try:
            self.files.create_dir("kernels")
        except OSError:
            return False
        return True

    def download(self, prefix: str, folder: Path) -> list[Path]:
        folder.mkdir()
        pyarrow.fs.copy_files(f"kernels/{prefix}", str(folder), source_filesystem=self.files)
        return sorted(folder.iterdir())

    def kill(self) -> None:
        self._server.kill()
        self._server.wait()
