"""PostgreSQL and an S3 server as pods. Each one's Service maps its port to another."""

import base64
import json
import re
import subprocess
import tempfile
from pathlib import Path

from helm_release import SMALL, TIMEOUT_S, Release
from rendering import Object

from processes import await_

BUCKET, PREFIX = "kernels", "lab"
PASSWORD = "the-password-of-the-database"
HTTP_PORT, HTTPS_PORT = 8333, 8334
_DATABASE_PORT = 6432
_KEY, _SECRET = "tester", "the-secret-of-the-tester"
_POSTGRES = f"""
initdb -D /tmp/data --username=warpsmith --auth=trust --pwfile=<(echo {PASSWORD}) --no-sync -E UTF8
echo 'host all all all scram-sha-256' >>/tmp/data/pg_hba.conf
echo 'CREATE DATABASE warpsmith' | postgres --single -D /tmp/data postgres
exec postgres -D /tmp/data -h '*' -p {_DATABASE_PORT} -k /tmp -F
"""
_WEED = f"""
weed server -dir=/tmp -ip=127.0.0.1 -master.volumeSizeLimitMB=64 -volume.max=100
-s3 -s3.config=/secret/s3.json -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0 -s3.port={HTTP_PORT}
-s3.port.https={HTTPS_PORT} -s3.cert.file=/secret/tls.crt -s3.key.file=/secret/tls.key
"""


def manifest(kind: str, name: str, **fields: object) -> Object:
    metadata = {"name": name, "labels": {"app": name}}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, **fields}


def start_pod(namespace: Release, name: str, container: Object, **spec: object) -> None:
    containers = [{"name": name, **SMALL, **container}]
    spec |= {"containers": containers, "terminationGracePeriodSeconds": 1}
    namespace.apply(manifest("Pod", name, spec=spec | {"enableServiceLinks": False}))
    namespace.kubectl("wait", "--for=condition=Ready", f"pod/{name}", f"--timeout={TIMEOUT_S}s")


def _serve(namespace: Release, name: str, ports: dict[int, int], selects: bool = True) -> None:
    mapped = [{"name": f"port-{a}", "port": a, "targetPort": b} for a, b in ports.items()]
    selector = {"selector": {"app": name}} if selects else {}
    namespace.apply(manifest("Service", name, spec={"ports": mapped, **selector}))


def _listens(port: int) -> Object:
    return {"readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 2}}


class Database:
    """The server lies in the release's namespace, and loses its data with it."""

    def __init__(self, namespace: Release) -> None:
        self._namespace = namespace

    def start(self, image: str) -> None:
        self._namespace.apply(manifest("Secret", "database", stringData={"password": PASSWORD}))
        _serve(self._namespace, "database", {5432: _DATABASE_PORT})
        container = {"image": image, "args": ["bash", "-ec", _POSTGRES], **_listens(_DATABASE_PORT)}
        start_pod(self._namespace, "database", container)

    def _execute(self, database: str, sql: str) -> str:
        command = f"psql -h /tmp -p {_DATABASE_PORT} -At -v ON_ERROR_STOP=1 {database}"
        return self._namespace.shell("database", command, sql.encode()).decode()

    def tables(self) -> list[str]:
        query = "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"
        return self._execute("warpsmith", query).split()

    def recreate(self) -> None:
        script = "DROP DATABASE warpsmith WITH (FORCE); CREATE DATABASE warpsmith;"
        self._execute("postgres", script)


class Bucket:
    """The server has a namespace of its own, so that it outlives the release's."""

    def __init__(self, namespace: Release) -> None:
        self._namespace, self.host = namespace, f"seaweedfs.{namespace.namespace}"

    def start(self, image: str) -> None:
        keys = {"accessKey": _KEY, "secretKey": _SECRET}
        identity = {"name": _KEY, "credentials": [keys], "actions": ["Admin"]}
        files = {"s3.json": json.dumps({"identities": [identity]}), **self._certificate()}
        self._namespace.apply(manifest("Secret", "seaweedfs", stringData=files))
        _serve(self._namespace, "seaweedfs", {80: HTTP_PORT, 443: HTTPS_PORT})
        container = {"image": image, "args": _WEED.split(), **_listens(HTTP_PORT)}
        container["volumeMounts"] = [{"name": "secret", "mountPath": "/secret"}]
        volumes = [{"name": "secret", "secret": {"secretName": "seaweedfs"}}]
        start_pod(self._namespace, "seaweedfs", container, volumes=volumes)
        await_("the bucket", lambda: "made" in self._request("", "-X PUT && echo made || sleep 1"))

    def _certificate(self) -> dict[str, str]:
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"
        command += " -keyout tls.key -out tls.crt -subj /CN=seaweedfs"
        command += f" -addext subjectAltName=DNS:{self.host}"
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
            return {file.name: file.read_text() for file in Path(folder).iterdir()}

    def offer_to(self, release: Release) -> None:
        """Gives a namespace the Secret `storage`, and the server as its own Service `seaweedfs`."""
        authority = base64.b64decode(self._namespace.get("secret/seaweedfs")["data"]["tls.crt"])
        files = {"AWS_ACCESS_KEY_ID": _KEY, "AWS_SECRET_ACCESS_KEY": _SECRET}
        files["ca.crt"] = authority.decode()
        release.apply(manifest("Secret", "storage", stringData=files))
        _serve(release, "seaweedfs", {80: HTTP_PORT}, selects=False)
        address = self._namespace.get("pod/seaweedfs")["status"]["podIP"]
        labels = {"kubernetes.io/service-name": "seaweedfs"}
        release.apply(
            {
                "apiVersion": "discovery.k8s.io/v1",
                "kind": "EndpointSlice",
                "metadata": {"name": "seaweedfs", "labels": labels},
                "addressType": "IPv4",
                "ports": [{"name": "port-80", "port": HTTP_PORT}],
                "endpoints": [{"addresses": [address]}],
            }
        )

    def _request(self, query: str, rest: str = "") -> str:
        command = f"curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user {_KEY}:{_SECRET}"
        command += " -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'"
        command += f" 'http://127.0.0.1:{HTTP_PORT}/{BUCKET}{query}' {rest}"
        return self._namespace.shell("seaweedfs", command).decode()

    def read(self, name: str) -> str:
        return self._request(f"/{PREFIX}/{name}")

    def objects(self, folder: str) -> set[str]:
        """Returns the names below one folder of the cluster's prefix."""
        listing = self._request("?list-type=2")
        assert "<IsTruncated>false" in listing, listing
        return set(re.findall(f"<Key>{PREFIX}/{folder}/([^<]+)</Key>", listing))
