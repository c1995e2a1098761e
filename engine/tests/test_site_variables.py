"""A site's NCCL settings reach the ranks unchanged."""

import pytest

from warpsmith_engine.train import site_variables
from warpsmith_engine.train.site_variables import for_ranks, forwarded


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setattr(site_variables, "SYSTEM_FILE", tmp_path / "system.conf")
    return {"HOME": str(tmp_path)}


def test_the_route_to_the_launcher_is_the_default(home):
    assert for_ranks(home, [], "eth0", one_host=False) == {
        "NCCL_SOCKET_IFNAME": "=eth0",
        "GLOO_SOCKET_IFNAME": "eth0",
    }


def test_a_hosts_variables_are_kept(home):
    site = home | {"NCCL_SOCKET_IFNAME": "^docker", "GLOO_SOCKET_IFNAME": "ib0"}
    assert for_ranks(site, ["NCCL_SOCKET_IFNAME=ib1"], "eth0", one_host=False) == {}
    assert for_ranks(site, [], "lo", one_host=True) == {"GLOO_SOCKET_IFNAME": "lo"}


@pytest.mark.parametrize("name", [".nccl.conf", "system.conf", "named.conf"])
def test_configuration_files_are_not_hidden(home, tmp_path, name):
    (tmp_path / name).write_text("#NCCL_DEBUG=WARN\nNCCL_SOCKET_IFNAME=ib\n")
    if name == "named.conf":
        home["NCCL_CONF_FILE"] = str(tmp_path / name)
    assert for_ranks(home, ["NCCL_DEBUG=INFO"], "eth0", one_host=False) == {
        "NCCL_DEBUG": "INFO",
        "GLOO_SOCKET_IFNAME": "eth0",
    }


def test_other_hosts_get_only_the_launchers_nccl_variables(home):
    wanted = {"NCCL_SOCKET_IFNAME": "=ib0", "TORCH_NCCL_BLOCKING_WAIT": "1"}
    sent = forwarded(wanted | {"NCCL_HOSTID": "a", "HF_TOKEN": "secret"})
    assert sent == ["NCCL_SOCKET_IFNAME==ib0", "TORCH_NCCL_BLOCKING_WAIT=1"]
    added = for_ranks(home, [*sent, "PATH=/nowhere"], "eth0", one_host=False)
    assert added == wanted | {"GLOO_SOCKET_IFNAME": "eth0"}
