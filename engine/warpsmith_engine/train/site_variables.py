"""Chooses the ranks' NCCL and gloo variables, without overriding a site's own settings."""

import contextlib
import re
from collections.abc import Iterable, Mapping
from pathlib import Path

_NCCL_INTERFACE, _GLOO_INTERFACE = "NCCL_SOCKET_IFNAME", "GLOO_SOCKET_IFNAME"
# NCCL_HOSTID identifies one host, so two hosts must never share its value.
_FORWARDED = re.compile(r"(?!NCCL_HOSTID$)(TORCH_)?NCCL_\w+")
SYSTEM_FILE = Path("/etc/nccl.conf")


def forwarded(environment: Mapping[str, str]) -> list[str]:
    """Returns the assignments for the other hosts, because ssh does not pass variables on."""
    return [f"{name}={value}" for name, value in environment.items() if _FORWARDED.fullmatch(name)]


def for_ranks(
    environment: Mapping[str, str], from_launcher: Iterable[str], interface: str, one_host: bool
) -> dict[str, str]:
    """Returns the variables to add to a host's `environment`.

    The host's variables and NCCL's configuration files come first, and the launcher's assignments
    second. `interface`, through which the host reaches the launcher, is the last resort.
    """
    # Without the equals sign, NCCL takes the name as a prefix.
    defaults = {_NCCL_INTERFACE: f"={interface}", _GLOO_INTERFACE: interface}
    for assignment in from_launcher:
        name, _, value = assignment.partition("=")
        if _FORWARDED.fullmatch(name):
            defaults[name] = value
    # NCCL prefers a variable to its files, so a default would hide a setting in them.
    configured = _names_in_files({**defaults, **environment})
    added = {
        name: value
        for name, value in defaults.items()
        if not environment.get(name) and name not in configured
    }
    if one_host:
        # Gloo encrypts nothing, so it stays on loopback.
        added[_GLOO_INTERFACE] = interface
    return added


def _names_in_files(environment: Mapping[str, str]) -> set[str]:
    user_file = environment.get("NCCL_CONF_FILE") or f"{environment.get('HOME', '')}/.nccl.conf"
    names: set[str] = set()
    for path in (Path(user_file), SYSTEM_FILE):
        with contextlib.suppress(OSError):
            names.update(
                re.findall(r"^(NCCL_\w+)=", path.read_text(errors="replace"), re.MULTILINE)
            )
    return names
