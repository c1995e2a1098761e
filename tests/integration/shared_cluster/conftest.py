import pytest

from s3_server import SeaweedFs


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    started = SeaweedFs(tmp_path_factory.mktemp("s3"))
    with pytest.MonkeyPatch.context() as patch:
        for name, value in started.variables.items():
            patch.setenv(name, value)
        yield started
    started.kill()
