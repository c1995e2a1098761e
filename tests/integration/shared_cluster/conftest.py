import pytest

from s3_server import SeaweedFs


@pytest.fixture(scope="session")
def started_server(tmp_path_factory):
    """The modules share one server, because a new one delays some writes for 15 s."""
    started = SeaweedFs(tmp_path_factory.mktemp("s3"))
    yield started
    started.kill()


@pytest.fixture(scope="module")
def server(started_server):
    with pytest.MonkeyPatch.context() as patch:
        for name, value in started_server.variables.items():
            patch.setenv(name, value)
        yield started_server
